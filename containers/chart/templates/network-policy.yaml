{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- if .Values.networkPolicy.enabled }}
{{- $labels := include "lockd.labels" . -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "lockd.name" . }}
  labels: {{ $labels }}
spec:
  podSelector: {matchLabels: {{ $labels }}}
  ingress:
    - from: [{podSelector: {matchLabels: {{ $labels }}}}]
    - ports: [{port: 7600}, {port: 7680}, {port: 7379}]
      {{- if .Values.networkPolicy.clients }}
      from: {{ toJson .Values.networkPolicy.clients }}
      {{- else if ne (include "lockd.tlsMode" .) "require" }}
      from: [{podSelector: {}}]
      {{- end }}
    {{- if (default dict .Values.backup).claim }}
    - ports: [{port: 7600}]
      from: [{podSelector: {matchLabels: {app.kubernetes.io/name: {{ include "lockd.backupName" . }}}}}]
    {{- end }}
    - ports: [{port: 7602}, {port: 7681}, {port: 7380}]
{{- end }}

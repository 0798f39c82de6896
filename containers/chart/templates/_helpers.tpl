{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- define "lockd.name" }}{{ .Release.Name }}{{ if not (contains "lockd" .Release.Name) }}-lockd{{ end }}{{ end }}

{{- /* The only label. It differs between releases, and equals that of the plain manifests for the release lockd. */}}
{{- define "lockd.labels" }}{app.kubernetes.io/name: {{ include "lockd.name" . }}}{{ end }}

{{- /* The headless Service. The kubelet expands the variable, so the plain manifests work in any namespace. */}}
{{- define "lockd.domain" }}{{ include "lockd.name" . }}.$(NAMESPACE).svc{{ end }}

{{- define "lockd.pod" -}}
automountServiceAccountToken: false
securityContext:
  runAsNonRoot: true
  {{- range $field, $id := .Values.ids }}
  {{ $field }}: {{ int64 $id }}
  {{- end }}
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- end }}

{{- /* The fields of every container. The caller can append entries to env. */}}
{{- define "lockd.container" -}}
image: {{ required "set `image` to the name of lockd's image in your registry" .Values.image | toYaml }}
securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
env:
  - {name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
  - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
{{- end }}

{{- /* The checks whose messages the schema cannot provide. */}}
{{- define "lockd.validate" }}
{{- $tls := .Values.tls }}
{{- $certificates := or $tls.node $tls.gatewayServer $tls.gatewayClient $tls.users $tls.crl }}
{{- if and $tls.setup (or $certificates .Values.usersSecret) }}
  {{- fail "tls.setup provides all certificates and users; remove usersSecret and the other values under tls" }}
{{- else if and $certificates (not (and $tls.node $tls.gatewayServer $tls.gatewayClient)) }}
  {{- fail "the certificates are incomplete; set tls.node, tls.gatewayServer and tls.gatewayClient" }}
{{- end }}
{{- if not (regexMatch "^[a-z][-a-z0-9]{0,51}$" (include "lockd.name" .)) }}
  {{- fail "the release's name becomes a host name; use up to 46 letters, digits and hyphens, and begin with a letter" }}
{{- end }}
{{- range $key, $_ := .Values.config }}
  {{- if regexMatch "^(node|peer|data|listen-.*|tls|tls-(ca|cert|key|crl))$" $key }}
    {{- fail (printf "the chart sets %s from its other values; remove it from config" $key) }}
  {{- end }}
{{- end }}
{{- range list "containers" "initContainers" "volumes" "securityContext" "automountServiceAccountToken" }}
  {{- if hasKey (default dict $.Values.podSpec) . }}
    {{- fail (printf "the chart sets %s from its other values; remove it from podSpec" .) }}
  {{- end }}
{{- end }}
{{- end }}

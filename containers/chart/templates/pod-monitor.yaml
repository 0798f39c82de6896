{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- if .Values.podMonitor.enabled }}
{{- $name := include "lockd.name" . -}}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name }}
  labels: {{ merge (dict "app.kubernetes.io/name" $name) (default dict .Values.podMonitor.labels) | toJson }}
spec:
  selector:
    matchLabels: {{ include "lockd.labels" . }}
  podMetricsEndpoints:
    {{- range $port, $job := dict "metrics" "lockd" "web-metrics" "lockd-gateway" "redis-metrics" "lockd-gateway" }}
    - port: {{ $port }}
      relabelings:
        - {targetLabel: job, replacement: {{ $job }}}
        - {targetLabel: cluster, replacement: {{ $.Release.Namespace }}/{{ $name }}}
        # The default is the pod's address, which changes with every update.
        - targetLabel: instance
          sourceLabels: [__meta_kubernetes_pod_name, __meta_kubernetes_pod_container_port_number]
          separator: ":"
    {{- end }}
{{- end }}

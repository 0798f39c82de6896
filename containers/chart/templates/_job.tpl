{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- /* The pod template of a Job. The argument is the context with the further keys job, a name, and script. The caller
can append entries to the container's env, and further fields. */}}
{{- define "lockd.jobPod" -}}
metadata:
  {{- /* With the nodes' label, the Services would select this pod. */}}
  labels: {{ merge (dict "app.kubernetes.io/name" .job) (default dict .Values.podLabels) | toJson }}
  {{- /* The pod stays in a service mesh, because the nodes may accept no other connections. */}}
  {{- $mesh := dict "proxy.istio.io/config" "holdApplicationUntilProxyStarts: true"
                    "config.linkerd.io/proxy-admin-shutdown" "enabled" }}
  annotations: {{ merge dict (default dict .Values.jobAnnotations) (default dict .Values.podAnnotations) $mesh | toJson }}
spec:
  restartPolicy: Never
  enableServiceLinks: false
  {{- include "lockd.pod" . | nindent 2 }}
  {{- /* A rule that keeps the nodes apart could leave no machine for this pod. */}}
  {{- with omit (default dict .Values.podSpec) "affinity" "topologySpreadConstraints" "restartPolicy" "enableServiceLinks" }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
  containers:
    - name: job
      command:
        - bash
        - -c
        - |
          {{- print (.Files.Get "files/stop-sidecars.sh") .script | replace "\r" "" | replace "$" "$$" | trim | nindent 10 }}
      terminationMessagePolicy: FallbackToLogsOnError
      resources: {{- toYaml .Values.resources.web | nindent 8 }}
      {{- include "lockd.container" . | nindent 6 }}
{{- end }}

{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- /* A rollback runs the hook of its target revision, whose maintenance and skipUpdateCheck were meant for an upgrade. */}}
{{- range $event, $override := dict "upgrade" "set skipUpdateCheck=true" "rollback" "add --no-hooks" }}
{{- if not (and (eq $event "upgrade") $.Values.skipUpdateCheck) }}
{{- $job := printf "%s-pre-%s" (include "lockd.name" $ | trunc 50) $event }}
{{- $script := $.Files.Get "files/update-check.sh" }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $job }}
  annotations:
    helm.sh/hook: pre-{{ $event }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  # Less than Helm's timeout of five minutes.
  activeDeadlineSeconds: 240
  ttlSecondsAfterFinished: 3600
  template:
    {{- include "lockd.jobPod" (dict "job" $job "script" $script "Values" $.Values "Files" $.Files) | nindent 4 }}
            - {name: NAME, value: {{ include "lockd.name" $ }}}
            - {name: DOMAIN, value: {{ include "lockd.domain" $ }}}
            - {name: REPLICAS, value: {{ quote $.Values.replicas }}}
            - {name: MAINTENANCE, value: {{ ternary "no" $event (not $.Values.maintenance) | quote }}}
            - {name: OVERRIDE, value: {{ $override }}}
            # The cluster's DNS can keep a pod's old address for 30 s.
            - {name: WAIT_SECONDS, value: "35"}
{{- end }}
{{- end }}

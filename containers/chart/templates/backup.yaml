{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- $backup := default dict .Values.backup }}
{{- if $backup.claim }}
{{- $tls := include "lockd.tls" . | fromJson }}
{{- $job := include "lockd.backupName" . }}
{{- $script := "/usr/local/libexec/lockd/lockd-backup lockctl" -}}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $job }}
  labels: {{ include "lockd.labels" . }}
spec:
  schedule: {{ $backup.schedule | default "@daily" | quote }}
  suspend: {{ .Values.maintenance | default false }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      # The script makes four attempts of up to ten minutes.
      backoffLimit: 0
      activeDeadlineSeconds: 3000
      template:
        {{- include "lockd.jobPod" (dict "job" $job "script" $script "Values" .Values "Files" .Files) | nindent 8 }}
                - {name: BACKUP_DIRECTORY, value: /backups}
                - {name: BACKUP_KEEP, value: {{ $backup.keep | default 14 | quote }}}
                - {name: LOCKD_ENDPOINTS, value: {{ include "lockd.domain" . }}}
                {{- if and $backup.secret (not $tls.setup) }}
                - {name: LOCKD_TLS_CA, value: /etc/lockd/ca.crt}
                - {name: LOCKD_TLS_CERT, value: /etc/lockd/tls.crt}
                - {name: LOCKD_TLS_KEY, value: /etc/lockd/tls.key}
                {{- end }}
                {{- if $tls.crl }}
                - {name: LOCKD_TLS_CRL, value: /etc/lockd/ca.crl}
                {{- end }}
              volumeMounts:
                - {name: backups, mountPath: /backups}
                {{- if $backup.secret }}
                - {name: user, mountPath: /etc/lockd, readOnly: true}
                {{- end }}
          volumes:
            - name: backups
              persistentVolumeClaim: {claimName: {{ quote $backup.claim }}}
            {{- with $backup.secret }}
            - name: user
              {{- include "lockd.tlsVolume" (dict "tls" $tls "secret" .) | nindent 14 }}
            {{- end }}
{{- end }}

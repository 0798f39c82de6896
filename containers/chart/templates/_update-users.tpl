{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- /* Gives running gateways the users and workloads of a changed tls.setup secret. Each file is replaced atomically, and
the user file follows the files that it names. The gateways see the change, because they mount the directories. */}}
{{- define "lockd.updateUsers" -}}
- name: update-users
  {{- include "lockd.container" . | nindent 2 }}
  command:
    - sh
    - -c
    - |
      trap 'exit 0' TERM
      while :; do
        current=$(cksum </secret/hosts.tar.gz)
        if [ "$current" != "$previous" ]; then
          mkdir -p /files/new
          if tar -xzf /secret/hosts.tar.gz -C /files/new --strip-components=2 "./$0"; then
            for file in /files/new/web/*.json /files/new/web/company.crt; do [ ! -e "$file" ] || mv "$file" /files/web; done
            for kind in web {{- if .Values.redis }} redis{{ end }}; do mv /files/new/$kind/user* /files/$kind; done
          else
            echo "the users stay unchanged; replace the secret {{ .Values.tls.setup }} with one that has $0" >&2
          fi
          rm -r /files/new
          previous=$current
        fi
        sleep 5 & wait
      done
    - $(POD).{{ include "lockd.domain" . }}
  resources: {{- toYaml .Values.resources.web | nindent 4 }}
  volumeMounts:
    - {name: setup, mountPath: /secret, readOnly: true}
    - {name: files, mountPath: /files}
{{- end }}

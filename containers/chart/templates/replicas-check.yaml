{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- $name := include "lockd.name" . -}}
# Refuses to delete pods that the quorum may need. Unlike a lookup in a template, a hook also runs before a rollback.
apiVersion: v1
kind: Pod
metadata:
  name: {{ $name }}-replicas-check
  annotations:
    helm.sh/hook: pre-upgrade,pre-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
    {{- with .Values.podAnnotations }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  restartPolicy: Never
  {{- include "lockd.pod" . | nindent 2 }}
  {{- /* A rule that keeps the nodes apart could leave no machine for this pod. */}}
  {{- with omit (default dict .Values.podSpec) "affinity" "topologySpreadConstraints" }}{{ toYaml . | nindent 2 }}{{ end }}
  containers:
    - name: check
      {{- include "lockd.container" . | nindent 6 }}
      resources: {{- toYaml .Values.resources.web | nindent 8 }}
      command:
        - bash
        - -c
        - |
          name={{ $name }} domain={{ include "lockd.domain" . }} replicas={{ .Values.replicas }} lowered=
          is_ready() {
            timeout 5 bash -c 'exec 3<>/dev/tcp/$0/7602 && printf "GET /memberz HTTP/1.0\r\n\r\n" >&3 &&
              grep -q "^HTTP/1.. 200" <&3' "$name-$1.$domain" 2>/dev/null
          }
          refuse() { echo "cannot lower replicas to $replicas: $1"; exit 1; }
          # Without DNS, every pod would seem to be absent. This name exists in every cluster.
          getent ahosts kubernetes.default.svc >/dev/null ||
            { echo "cannot check replicas; let this pod reach the cluster's DNS, or use --no-hooks"; exit 1; }
          for ((pod = replicas; pod < 9; pod++)); do
            getent ahosts "$name-$pod.$domain" >/dev/null || continue
            lowered=yes node=$((pod + 1))
            ! is_ready $pod || refuse "$name-$pod is a member; first run 'lockctl cluster change -$node'"
          done
          [ -n "$lowered" ] || exit 0
          for ((pod = 0; pod < replicas; pod++)); do
            is_ready $pod || refuse "$name-$pod would remain, but is not ready; wait until 'lockctl health' succeeds"
          done

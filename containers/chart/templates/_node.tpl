{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- define "lockd.node" }}
{{- $tls := include "lockd.tls" . | fromJson }}
{{- $mode := include "lockd.tlsMode" . }}
{{- $domain := include "lockd.domain" . -}}
- name: lockd
  {{- include "lockd.container" . | nindent 2 }}
    - {name: LOCKD_CONF_NODE, value: ordinal}
    - name: LOCKD_CONF_PEER
      value: |
        {{- range until (int .Values.replicas) }}
        {{- $host := printf "%s-%d.%s" (include "lockd.name" $) . $domain }}
        {{ add1 . }} {{ $host }}:7601 {{ $host }}:7600
        {{- end }}
    {{- range $key, $value := .Values.config }}
    {{- /* YAML reads yes and no as Booleans, and Helm would print a large number with an exponent. */}}
    {{- if kindIs "bool" $value }}{{ $value = ternary "yes" "no" $value }}{{ end }}
    {{- if not (kindIs "string" $value) }}{{ $value = toJson $value }}{{ end }}
    - {name: LOCKD_CONF_{{ upper $key | replace "-" "_" }}, value: {{ replace "$" "$$" $value | quote }}}
    {{- end }}
  {{- if ne $mode "off" }}
    - {name: LOCKD_ENDPOINTS, value: /var/lib/lockd/socket}
  {{- if and (eq $mode "require") (not .Values.maintenance) }}
  # A new cluster has two administrators: first-admin, which is user:admin by default, and lockctl in this container,
  # whose user ID the platform may assign.
  command: [sh, -c, 'exec lockd --first-rule="user:$$(id -un 2>/dev/null) all --recursive" "$@"', sh]
  {{- end }}
  args:
    - --tls={{ $mode }}
    - --listen-local=/var/lib/lockd/socket
    {{- if $tls.setup }}
    - --config=/etc/lockd/lockd.conf
    - --tls-key=/etc/lockd/node.key
    # A node that listens on its own name announces its new address to its peers after a restart.
    - --listen-peer=$(POD).{{ $domain }}:7601
    {{- else }}
    {{- include "lockd.tlsOptions" . | nindent 4 }}
    {{- end }}
    {{- if eq $mode "require" }}
    {{- range $tls.nodePrincipals }}
    - {{ printf "--node-principal=%s" (replace "$" "$$" .) | quote }}
    {{- end }}
    {{- range include "lockd.initialRules" . | splitList "\n" | compact }}
    - {{ printf "--first-rule=%s" (replace "$" "$$" .) | quote }}
    {{- end }}
    {{- end }}
  {{- else }}
    - {name: LOCKD_CONF_TLS, value: "off"}
  {{- end }}
  ports:
    - {name: client, containerPort: 7600}
    - {name: peer, containerPort: 7601}
    - {name: metrics, containerPort: 7602}
  {{- if .Values.maintenance }}
  # Process 1 ignores SIGTERM unless it has a handler.
  command: [sh, -c, "trap 'exit 0' TERM; sleep infinity & wait"]
  {{- else }}
  # The probes that restart a pod use /metrics. /memberz fails without a quorum, and /healthz fails on a
  # full or stalled disk and during a repair; a restart helps in none of these cases.
  startupProbe:
    httpGet: {path: /metrics, port: metrics}
    periodSeconds: 2
    failureThreshold: 150
  livenessProbe:
    httpGet: {path: /metrics, port: metrics}
    periodSeconds: 10
    timeoutSeconds: 5
  # A rolling update continues when the node has caught up and, if it is a voter, counts towards a quorum.
  # /readyz always fails on a spare or another learner, which would block updates and evictions.
  readinessProbe:
    httpGet: {path: /memberz, port: metrics}
    periodSeconds: 2
  {{- with include "lockd.drainSeconds" . | int }}
  # The node runs until lockd-web has drained, so that the drain does not lengthen its absence.
  lifecycle:
    preStop:
      exec: {command: [bash, -c, "while ((SECONDS <= {{ . }})) && true </dev/tcp/127.0.0.1/7680; do sleep 0.2; done"]}
  {{- end }}
  {{- end }}
  resources: {{- toYaml .Values.resources.node | nindent 4 }}
  volumeMounts:
    - {name: data, mountPath: /var/lib/lockd}
    {{- if $tls.setup }}
    - {name: files, subPath: node, mountPath: /etc/lockd, readOnly: true}
    {{- else if $tls.node }}
    - {name: node, mountPath: /etc/lockd/tls, readOnly: true}
    {{- end }}
{{- end }}

{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- /* The argument is the context with the further key kind, which is web or redis. */}}
{{- define "lockd.gateway" }}
{{- $hasTls := include "lockd.gatewaysHaveTls" . }}
{{- $tls := ternary dict (include "lockd.tls" . | fromJson) (empty $hasTls) }}
{{- $jwt := default dict .Values.jwt }}
{{- $clientCa := default dict .Values.clientCa }}
{{- $name := include "lockd.name" . }}
{{- $domain := include "lockd.domain" . }}
{{- $drain := include "lockd.drainSeconds" . | int }}
{{- $web := eq .kind "web" }}
{{- $port := ternary 7680 7379 $web }}
{{- $metrics := ternary 7681 7380 $web -}}
- name: lockd-{{ .kind }}
  {{- include "lockd.container" . | nindent 2 }}
  {{- if $web }}
    - {name: LOCKD_WEB_DRAIN, value: {{ $drain }}s}
  {{- end }}
  {{- if not $hasTls }}
    - {name: LOCKD_ALLOW_PLAINTEXT, value: "1"}
  {{- end }}
  {{- range ternary (default list .Values.webEnv) list $web }}
    - {{ toJson . }}
  {{- end }}
  {{- if $tls.setup }}
  command: [sh, -c, 'set -aef; . /etc/lockd/{{ .kind }}/options; {{ if and $web (lt $drain 20) }}LOCKD_WEB_DRAIN={{ $drain }}s; {{ end }}exec lockd-{{ .kind }} $OPTIONS "$@"', sh]
  args:
  {{- else }}
  # Without the secret, the gateway has no users and refuses every client outside the pod.
  {{- if $web }}
  # SERVICE.NAMESPACE can also be a public domain, so only a gateway that requires a user accepts that name.
  {{- end }}
  command:
    - sh
    - -c
    - >-
      if [ -e /etc/lockd-web/users ]; then set -- "$@"
      {{- if $web }} --host={{ $name }}.$(NAMESPACE) --host={{ $name }}-client.$(NAMESPACE){{ end }}
      --users /etc/lockd-web/users;
      else echo "no users: create the secret {{ include "lockd.usersSecret" . }} with the key users, and restart the pods" >&2;
      {{- if .Values.noAnonymous }} exit 64;{{ end }} fi;
      exec lockd-{{ .kind }} "$@"
    - sh
  args:
    - --listen=*:{{ $port }}
    {{- if $tls.node }}
    - --endpoints=$(POD).{{ $domain }}:7600,{{ $name }}-client.$(NAMESPACE).svc:7600
    {{- include "lockd.tlsOptions" . | nindent 4 }}
    - --{{ ternary "https" "server" $web }}-cert=/etc/lockd/server/tls.crt
    - --{{ ternary "https" "server" $web }}-key=/etc/lockd/server/tls.key
    {{- if not $web }}
    - --announce=$(POD).{{ $domain }}:{{ $port }}
    {{- end }}
    {{- else }}
    - --endpoints=127.0.0.1:7600,{{ $domain }}:7600
    {{- end }}
    {{- if $web }}
    {{- range list (print "$(POD)." $name) $name (print $name "-client") }}
    - --host={{ . }}
    - --host={{ . }}.$(NAMESPACE).svc
    - --host={{ . }}.$(NAMESPACE).svc.{{ $.Values.clusterDomain }}
    {{- end }}
    {{- end }}
  {{- end }}
    {{- range ternary .Values.hosts list $web }}
    - --host={{ . }}
    {{- end }}
    {{- if and $web .Values.tunnels }}
    - --tunnels
    {{- end }}
    {{- if and $web $jwt.issuer }}
    - --jwt-keys={{ if $jwt.configMap }}/etc/lockd/jwt/jwks.json{{ else }}-{{ end }}
    {{- range $option, $value := pick $jwt "issuer" "audience" }}
    - {{ printf "--jwt-%s=%s" $option (replace "$" "$$" $value) | quote }}
    {{- end }}
    {{- end }}
    {{- if $clientCa.configMap }}
    - --{{ ternary "https" "server" $web }}-ca=/etc/lockd/client-ca/{{ $clientCa.key | default "ca.crt" }}
    {{- with $clientCa.crlKey }}
    - --{{ ternary "https" "server" $web }}-crl=/etc/lockd/client-ca/{{ . }}
    {{- end }}
    {{- else if $tls.admin }}
    - --{{ ternary "https" "server" $web }}-ca=/etc/lockd/tls/ca.crt
    {{- if $tls.crl }}
    - --{{ ternary "https" "server" $web }}-crl=/etc/lockd/tls/ca.crl
    {{- end }}
    {{- end }}
    - --listen-metrics=*:{{ $metrics }}
  ports:
    - {name: {{ ternary "http" "redis" $web }}, containerPort: {{ $port }}}
    - {name: {{ .kind }}-metrics, containerPort: {{ $metrics }}}
  {{- if $web }}
  # The sign-in page needs neither a user nor a quorum. There is no readiness probe, because the pod's
  # readiness controls rolling updates and evictions, which must depend on the node.
  livenessProbe:
    httpGet: {path: /, port: http{{ if $hasTls }}, scheme: HTTPS{{ end }}}
    periodSeconds: 10
    timeoutSeconds: 5
  {{- end }}
  resources: {{- index .Values.resources .kind | toYaml | nindent 4 }}
  volumeMounts:
    {{- if $tls.setup }}
    - {name: files, subPath: {{ .kind }}, mountPath: /etc/lockd/{{ .kind }}, readOnly: true}
    {{- else }}
    - {name: users, mountPath: /etc/lockd-web, readOnly: true}
    {{- end }}
    {{- if $tls.node }}
    - {name: gateway-client, mountPath: /etc/lockd/tls, readOnly: true}
    - {name: gateway-server, mountPath: /etc/lockd/server, readOnly: true}
    {{- end }}
    {{- if and $web $jwt.configMap }}
    - {name: jwt, mountPath: /etc/lockd/jwt, readOnly: true}
    {{- else if and $web $jwt.issuer }}
    - {name: service-account, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true}
    {{- end }}
    {{- if $clientCa.configMap }}
    - {name: client-ca, mountPath: /etc/lockd/client-ca, readOnly: true}
    {{- end }}
    {{- if $web }}
    # The issuers' last good keys outlive the pod. The gateway sees none of the node's files.
    - {name: data, subPath: web, mountPath: /var/lib/lockd}
    {{- end }}
{{- end }}

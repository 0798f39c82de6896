{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- /* The value tls as JSON. With certManager, it has the names of the created secrets, and the further keys admin and
userNames. */}}
{{- define "lockd.tls" }}
{{- $tls := deepCopy .Values.tls }}
{{- if (default dict .Values.certManager).enabled }}
  {{- $name := include "lockd.name" . }}
  {{- $names := dig "users" (list "app") .Values.certManager }}
  {{- $secrets := list }}
  {{- range $names }}{{ $secrets = append $secrets (print $name "-user-" .) }}{{ end }}
  {{- $tls = mergeOverwrite $tls (dict "node" (print $name "-node") "gatewayServer" (print $name "-server")
      "gatewayClient" (print $name "-gateway") "admin" (print $name "-admin") "users" $secrets "userNames" $names) }}
{{- end }}
{{- toJson $tls }}
{{- end }}

{{- /* Empty without TLS. */}}
{{- define "lockd.hasTls" }}{{ if or .Values.tls.setup (include "lockd.tls" . | fromJson).node }}true{{ end }}{{ end }}

{{- /* The key tls of lockd.conf(5). */}}
{{- define "lockd.tlsMode" }}{{ if include "lockd.hasTls" . }}{{ .Values.tls.mode | default "require" }}{{ else }}off{{ end }}{{ end }}

{{- /* Empty while the gateways use no TLS. They begin when every node accepts it. */}}
{{- define "lockd.gatewaysHaveTls" }}{{ if has (include "lockd.tlsMode" .) (list "dial" "require") }}true{{ end }}{{ end }}

{{- /* One line for each rule, apart from those of the administrators. */}}
{{- define "lockd.initialRules" }}
{{- $rules := default list .Values.initialRules }}
{{- if not $rules }}
  {{- range (include "lockd.tls" . | fromJson).userNames }}{{ $rules = append $rules (print "user:" . " see,lock") }}{{ end }}
{{- end }}
{{- join "\n" $rules }}
{{- end }}

{{- /* A volume with a certificate, the trusted CAs and the CRL. The argument has the keys tls and secret. */}}
{{- define "lockd.tlsVolume" -}}
projected:
  defaultMode: 0440
  sources:
    {{- if .tls.caBundle }}
    - secret: {name: {{ quote .secret }}, items: [{key: tls.crt, path: tls.crt}, {key: tls.key, path: tls.key}]}
    - configMap: {name: {{ quote .tls.caBundle }}, items: [{key: ca.crt, path: ca.crt}]}
    {{- else }}
    - secret: {name: {{ quote .secret }}}
    {{- end }}
    {{- with .tls.crl }}
    - secret: {name: {{ quote . }}, items: [{key: ca.crl, path: ca.crl}]}
    {{- end }}
{{- end }}

{{- define "lockd.tlsOptions" -}}
- --tls-ca=/etc/lockd/tls/ca.crt
- --tls-cert=/etc/lockd/tls/tls.crt
- --tls-key=/etc/lockd/tls/tls.key
{{- if .Values.tls.crl }}
- --tls-crl=/etc/lockd/tls/ca.crl
{{- end }}
{{- end }}

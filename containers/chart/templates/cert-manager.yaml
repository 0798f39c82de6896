{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- $tls := include "lockd.tls" . | fromJson }}
{{- if $tls.admin }}
{{- $name := include "lockd.name" . }}
{{- $labels := include "lockd.labels" . }}
{{- $ca := print $name "-ca" }}
{{- range $issuer, $spec := dict (print $name "-self") (dict "selfSigned" dict) $ca (dict "ca" (dict "secretName" $ca)) }}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata: {name: {{ $issuer }}, labels: {{ $labels }}}
spec: {{ toJson $spec }}
{{- end }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {name: {{ $ca }}, labels: {{ $labels }}}
spec:
  secretName: {{ $ca }}
  issuerRef: {name: {{ $name }}-self}
  isCA: true
  commonName: {{ $ca }}
  usages: [cert sign, crl sign]
  duration: 87600h0m0s
  # With a new key, each renewed secret would stop trusting the others.
  privateKey: {algorithm: ECDSA, rotationPolicy: Never}

{{- /* All nine pods are listed, so that a new one need not wait for a renewal. */}}
{{- $hosts := list }}
{{- $services := list $name (print $name "-client") }}
{{- range until 9 }}{{ $services = append $services (printf "%s-%d.%s" $name . $name) }}{{ end }}
{{- range $services }}
  {{- $host := print . "." $.Release.Namespace }}
  {{- $hosts = concat $hosts (list . $host (print $host ".svc") (print $host ".svc." $.Values.clusterDomain)) }}
{{- end }}
{{- $client := list "digital signature" "client auth" }}
{{- $certificates := dict
    $tls.node (dict "dnsNames" $hosts "uris" (list "node:lockd") "usages" (append $client "server auth"))
    $tls.gatewayServer (dict "dnsNames" (concat $hosts (default list .Values.hosts) | uniq) "usages" (list "digital signature" "server auth"))
    $tls.gatewayClient (dict "uris" (list "gateway:lockd") "usages" $client)
    $tls.admin (dict "uris" (list "user:admin") "usages" $client) }}
{{- range $i, $user := $tls.userNames }}
  {{- $_ := set $certificates (index $tls.users $i) (dict "uris" (list (print "user:" $user)) "usages" $client) }}
{{- end }}
{{- range $secret, $spec := $certificates }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {name: {{ $secret }}, labels: {{ $labels }}}
spec:
  secretName: {{ $secret }}
  issuerRef: {name: {{ $ca }}}
  {{- /* A gateway recognises a user by the key, and gets a renewed secret at another time than the application. */}}
  privateKey: {algorithm: ECDSA, rotationPolicy: {{ ternary "Never" "Always" (has $secret $tls.users) }}}
  {{- toYaml $spec | nindent 2 }}
{{- end }}
---
apiVersion: v1
kind: Secret
metadata: {name: {{ $name }}-users, labels: {{ $labels }}}
{{- $file := "" }}
{{- range $i, $secret := $tls.users }}
  {{- $file = printf "%suser = %s - %s/tls.crt %s/tls.key\n" $file (index $tls.userNames $i) $secret $secret }}
{{- end }}
{{- range .Values.certManager.workloads }}{{ $file = print $file . "\n" }}{{ end }}
data: {users: {{ b64enc $file }}}
{{- end }}

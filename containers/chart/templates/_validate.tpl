{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- /* The checks that the schema cannot express or explain. */}}
{{- define "lockd.validate" }}
{{- $tls := include "lockd.tls" . | fromJson }}
{{- $jwt := default dict .Values.jwt }}
{{- $clientCa := default dict .Values.clientCa }}
{{- $certificates := or $tls.node $tls.gatewayServer $tls.gatewayClient $tls.users $tls.crl $tls.caBundle }}
{{- $certManager := default dict .Values.certManager }}
{{- $mode := include "lockd.tlsMode" . }}
{{- if and $tls.admin (pick .Values.tls "setup" "node" "gatewayServer" "gatewayClient" "users" | values | compact) }}
  {{- fail "certManager creates all certificates; remove the names of their secrets under tls" }}
{{- else if and (not $tls.admin) (or $certManager.users $certManager.workloads) }}
  {{- fail "the values under certManager have no effect; set certManager.enabled=true, or remove them" }}
{{- else if and $certManager.workloads .Values.usersSecret }}
  {{- fail "usersSecret replaces the chart's user file; move the lines of certManager.workloads into it" }}
{{- else if and $tls.setup (or $certificates (and .Values.usersSecret (ne $mode "accept"))) }}
  {{- fail "tls.setup provides all certificates and users; remove usersSecret and the other values under tls" }}
{{- else if and $certificates (not (and $tls.node $tls.gatewayServer $tls.gatewayClient)) }}
  {{- fail "the certificates are incomplete; set tls.node, tls.gatewayServer and tls.gatewayClient" }}
{{- else if and (eq $mode "off") (not .Values.insecure) }}
  {{- fail "choose certificates with certManager.enabled=true or the values under tls, or set insecure=true. That gives every pod of this namespace full access, and shuts out other clients unless networkPolicy.clients lists them. A running release without TLS needs insecure=true; see Upgrade containers in COMPATIBILITY.md" }}
{{- else if and (ne $mode "off") .Values.insecure }}
  {{- fail "insecure conflicts with certificates; remove it, and set tls.mode=accept if the release runs without TLS" }}
{{- else if and (eq $mode "off") $tls.mode }}
  {{- fail "tls.mode needs certificates; set certManager.enabled, tls.setup or tls.node" }}
{{- else if and $tls.nodePrincipals (not (or $tls.setup $tls.node)) }}
  {{- fail "tls.nodePrincipals needs TLS; set tls.setup or tls.node" }}
{{- else if and .Values.tunnels (not (include "lockd.gatewaysHaveTls" .)) }}
  {{- fail "tunnels needs TLS; set certManager.enabled, tls.setup or tls.node, and finish a switch to TLS first" }}
{{- end }}
{{- range $tls.userNames }}
  {{- if regexMatch "^(admin|lockd|[0-9]+)$" . }}
    {{- fail (printf "user:%s can be an administrator; choose another name in certManager.users" .) }}
  {{- end }}
{{- end }}
{{- if include "lockd.initialRules" . }}
  {{- if not (include "lockd.hasTls" .) }}
    {{- fail "initialRules needs TLS; set certManager.enabled, tls.setup or tls.node" }}
  {{- else if regexMatch `['"]` (include "lockd.initialRules" .) }}
    {{- fail "quotes would become part of a rule; remove them from the words in initialRules" }}
  {{- else if eq (int (default dict .Values.ids).runAsUser) 65534 }}
    {{- fail "user 65534 is anonymous, so lockctl in the pods would have no access; change ids.runAsUser" }}
  {{- end }}
{{- end }}
{{- $audience := default "" $jwt.audience }}
{{- if and $jwt.issuer (not $jwt.configMap) (not (hasPrefix "https://" $jwt.issuer)) }}
  {{- fail "lockd-web fetches keys only over HTTPS; begin jwt.issuer with https://, or set jwt.configMap" }}
{{- else if and $audience (or (eq $audience (default "" $jwt.issuer)) (contains "kubernetes.default.svc" $audience)) }}
  {{- fail "with this jwt.audience, every pod's default token would be accepted; use a name such as lockd" }}
{{- end }}
{{- if and $clientCa.configMap (not (include "lockd.gatewaysHaveTls" .)) }}
  {{- fail "clientCa needs TLS; set certManager.enabled, tls.setup or tls.node, and finish a switch to TLS first" }}
{{- else if and $clientCa.crlKey (not $clientCa.configMap) }}
  {{- fail "clientCa.crlKey names a key of a ConfigMap; set clientCa.configMap" }}
{{- end }}
{{- if not (regexMatch "^[a-z][-a-z0-9]{0,51}$" (include "lockd.name" .)) }}
  {{- fail "the release's name becomes a host name; use up to 46 letters, digits and hyphens, and begin with a letter, or set fullnameOverride to such a name" }}
{{- end }}
{{- if hasKey (default dict .Values.podLabels) "app.kubernetes.io/name" }}
  {{- fail "the chart selects its pods by app.kubernetes.io/name; remove it from podLabels" }}
{{- end }}
{{- $backup := default dict .Values.backup }}
{{- if not $backup.claim }}
  {{- if or $backup.schedule $backup.keep $backup.secret }}
    {{- fail "backups need a volume; set backup.claim to the name of a PersistentVolumeClaim" }}
  {{- end }}
{{- else if ne (empty $backup.secret) (empty (include "lockd.hasTls" .)) }}
  {{- fail "backup.secret names an administrator's certificate; set it with TLS, and remove it without TLS" }}
{{- else if gt (len (include "lockd.backupName" .)) 52 }}
  {{- fail "the name of the backup CronJob is too long; backups need a StatefulSet with a name of up to 45 characters" }}
{{- end }}
{{- range $key, $_ := .Values.config }}
  {{- if regexMatch "^(node|node-principal|first-rule|peer|data|listen-.*|tls|tls-(ca|cert|key|crl))$" $key }}
    {{- fail (printf "the chart sets %s from its other values; remove it from config" $key) }}
  {{- end }}
{{- end }}
{{- range list "containers" "initContainers" "volumes" "securityContext" "automountServiceAccountToken" }}
  {{- if hasKey (default dict $.Values.podSpec) . }}
    {{- fail (printf "the chart sets %s from its other values; remove it from podSpec" .) }}
  {{- end }}
{{- end }}

{{- /* Without a cluster, as in `helm template`, the lookups find nothing. */}}
{{- $name := include "lockd.name" . }}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $policy := .Values.networkPolicy }}
{{- if and (or $running .Release.IsUpgrade) (ne $mode "require") $policy.enabled (not $policy.clients) }}
  {{- $rules := dig "spec" "ingress" list (lookup "networking.k8s.io/v1" "NetworkPolicy" .Release.Namespace $name) }}
  {{- if not (and (gt (len $rules) 1) (index $rules 1).from) }}
    {{- fail "the NetworkPolicy would cut off the clients outside this namespace; set networkPolicy.clients to [{podSelector: {}}] if there are none, to [{namespaceSelector: {}}] for all pods, or to your own list" }}
  {{- end }}
{{- end }}
{{- with $running }}
  {{- /* Pods can talk to each other only if their modes are at most one step apart. */}}
  {{- $steps := dict "off" 0 "accept" 1 "dial" 2 "require" 3 }}
  {{- $arguments := toJson (first .spec.template.spec.containers).args }}
  {{- $current := regexFind "--tls=[a-z]+" $arguments | trimPrefix "--tls=" | default (ternary "require" "off" (contains "--tls-key" $arguments)) }}
  {{- $change := sub (get $steps $mode) (get $steps $current) }}
  {{- $secret := include "lockd.usersSecret" $ }}
  {{- $users := lookup "v1" "Secret" $.Release.Namespace $secret | dig "data" "users" "" | b64dec }}
  {{- $needsUserCertificates := and $tls.node (ne $mode "accept") }}
  {{- if lt $change -1 }}
    {{- fail "the running pods use TLS, but these values do not, or skip a step of tls.mode; pass your values file with -f" }}
  {{- else if gt $change 1 }}
    {{- fail (printf "the running pods have the TLS mode %s; set tls.mode to accept, dial and require, in one update each" $current) }}
  {{- else if and (eq $change 1) (ne .status.currentRevision .status.updateRevision) }}
    {{- fail (printf "the last update is unfinished; wait for `kubectl rollout status statefulset/%s` before you change tls.mode" $name) }}
  {{- else if and $tls.admin (ne $current "off") (not (lookup "cert-manager.io/v1" "Issuer" $.Release.Namespace (print $name "-self"))) }}
    {{- fail "the running pods and their clients trust another CA; keep the values under tls, or uninstall first" }}
  {{- else if and $tls.admin (eq $current "accept") (eq $mode "dial") (not $.Values.usersSecret) (lookup "v1" "Secret" $.Release.Namespace (print $name "-web")) }}
    {{- fail (printf "the gateways would lose the bearer tokens in the secret %s-web; set usersSecret to a copy with each user's certificate, as in Switch to TLS in the chart's values.yaml" $name) }}
  {{- else if and $needsUserCertificates (regexMatch `(?m)^[ \t]*(user|visitor)[ \t]*=[ \t]*\S+[ \t]+\S+[ \t\r]*([ \t][#;].*)?$` $users) }}
    {{- fail (printf "a user in the secret %s has no certificate, and would be disabled; add SECRET/tls.crt and SECRET/tls.key to its line, in a copy if the gateways still run without TLS" $secret) }}
  {{- else if and $needsUserCertificates $.Values.redis (not $tls.admin) (not $users) }}
    {{- fail (printf "with TLS, lockd-redis does not start without users; create the secret %s, or set redis=false" $secret) }}
  {{- end }}
{{- else }}
  {{- if and .Release.IsUpgrade (not .Values.skipUpdateCheck) }}
    {{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items }}
      {{- $release := dig "annotations" "meta.helm.sh/release-name" "" .metadata }}
      {{- if and (eq $release $.Release.Name) (contains "LOCKD_CONF_PEER" (toJson .spec)) }}
        {{- fail (printf "an empty cluster %s would replace %s; restore nameOverride and fullnameOverride, or set skipUpdateCheck=true" $name .metadata.name) }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- end }}
{{- /* The remaining pods would lack a quorum or, with empty volumes, start a second cluster. */}}
{{- range untilStep (int .Values.replicas) 9 1 }}
  {{- $claim := printf "data-%s-%d" $name . }}
  {{- if and $.Release.IsInstall (lookup "v1" "PersistentVolumeClaim" $.Release.Namespace $claim) }}
    {{- fail (printf "the volume %s belongs to a larger cluster; raise replicas, or delete the volume if its node has been removed" $claim) }}
  {{- end }}
{{- end }}
{{- end }}

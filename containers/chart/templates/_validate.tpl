{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- /* The checks that the schema cannot express or explain. */}}
{{- define "lockd.validate" }}
{{- $tls := include "lockd.tls" . | fromJson }}
{{- $jwt := default dict .Values.jwt }}
{{- $clientCa := default dict .Values.clientCa }}
{{- $certificates := or $tls.node $tls.gatewayServer $tls.gatewayClient $tls.users $tls.crl $tls.caBundle }}
{{- $certManager := default dict .Values.certManager }}
{{- if and $tls.admin (pick .Values.tls "setup" "node" "gatewayServer" "gatewayClient" "users" | values | compact) }}
  {{- fail "certManager creates all certificates; remove the names of their secrets under tls" }}
{{- else if and (not $tls.admin) (or $certManager.users $certManager.workloads) }}
  {{- fail "the values under certManager have no effect; set certManager.enabled=true, or remove them" }}
{{- else if and $certManager.workloads .Values.usersSecret }}
  {{- fail "usersSecret replaces the chart's user file; move the lines of certManager.workloads into it" }}
{{- else if and $tls.setup (or $certificates .Values.usersSecret) }}
  {{- fail "tls.setup provides all certificates and users; remove usersSecret and the other values under tls" }}
{{- else if and $certificates (not (and $tls.node $tls.gatewayServer $tls.gatewayClient)) }}
  {{- fail "the certificates are incomplete; set tls.node, tls.gatewayServer and tls.gatewayClient" }}
{{- else if and $tls.nodePrincipals (not (or $tls.setup $tls.node)) }}
  {{- fail "tls.nodePrincipals needs TLS; set tls.setup or tls.node" }}
{{- else if and .Values.tunnels (not (or $tls.setup $tls.node)) }}
  {{- fail "tunnels needs TLS; set certManager.enabled, tls.setup or tls.node" }}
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
    {{- fail "user 65534 is anonymous and cannot set the initial rules; change ids.runAsUser" }}
  {{- end }}
{{- end }}
{{- $audience := default "" $jwt.audience }}
{{- if and $jwt.issuer (not $jwt.configMap) }}
  {{- fail "jwt.issuer needs its keys; set jwt.configMap" }}
{{- else if and $audience (or (eq $audience (default "" $jwt.issuer)) (contains "kubernetes.default.svc" $audience)) }}
  {{- fail "with this jwt.audience, every pod's default token would be accepted; use a name such as lockd" }}
{{- end }}
{{- if and $clientCa.configMap (not (or $tls.setup $tls.node)) }}
  {{- fail "clientCa needs TLS; set tls.setup or tls.node" }}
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
  {{- if regexMatch "^(node|node-principal|peer|data|listen-.*|tls|tls-(ca|cert|key|crl))$" $key }}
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
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
  {{- $hasTls := contains "--tls-key" (toJson (first .spec.template.spec.containers).args) }}
  {{- if and $hasTls (not (or $tls.setup $tls.node)) }}
    {{- fail "the running pods use TLS, but these values do not; pass your values file with -f, or uninstall first" }}
  {{- else if and (not $hasTls) (or $tls.setup $tls.node) }}
    {{- fail "running pods cannot switch to TLS; uninstall the release, which keeps its data, and install it again" }}
  {{- else if and $tls.admin (not (lookup "cert-manager.io/v1" "Issuer" $.Release.Namespace (print $name "-self"))) }}
    {{- fail "the running pods and their clients trust another CA; keep the values under tls, or uninstall first" }}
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

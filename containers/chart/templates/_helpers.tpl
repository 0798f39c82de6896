{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- define "lockd.name" }}
{{- $suffix := .Values.nameOverride | default "lockd" }}
{{- .Values.fullnameOverride | default (ternary .Release.Name (print .Release.Name "-" $suffix) (contains $suffix .Release.Name)) }}
{{- end }}

{{- define "lockd.backupName" }}{{ include "lockd.name" . }}-backup{{ end }}

{{- /* The selector. It differs between releases, and equals that of the plain manifests for the release lockd. */}}
{{- define "lockd.labels" }}{app.kubernetes.io/name: {{ include "lockd.name" . }}}{{ end }}

{{- /* The headless Service. The kubelet expands the variable, so the plain manifests work in any namespace. */}}
{{- define "lockd.domain" }}{{ include "lockd.name" . }}.$(NAMESPACE).svc{{ end }}

{{- define "lockd.usersSecret" }}
{{- $isGenerated := and (default dict .Values.certManager).enabled (include "lockd.gatewaysHaveTls" .) }}
{{- $suffix := ternary "-web" "-users" (empty $isGenerated) }}
{{- .Values.usersSecret | default (print (include "lockd.name" .) $suffix) }}
{{- end }}

{{- define "lockd.pod" -}}
automountServiceAccountToken: false
securityContext:
  runAsNonRoot: true
  {{- range $field, $id := default dict .Values.ids }}
  {{ $field }}: {{ int64 $id }}
  {{- end }}
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- end }}

{{- /* The fields of every container. The caller can append entries to env. */}}
{{- define "lockd.container" -}}
image: {{ required "set `image` to the name of lockd's image in your registry" .Values.image | toYaml }}
securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
env:
  - {name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
  - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
{{- end }}

{{- /* The drain of lockd-web leaves 10 s of the grace period for pending requests and for the node. */}}
{{- define "lockd.drainSeconds" -}}
{{- $grace := dig "terminationGracePeriodSeconds" 30 (default dict .Values.podSpec) | int -}}
{{ ternary (min 20 (sub $grace 10) | max 0) 0 (gt (int .Values.replicas) 1) }}
{{- end }}

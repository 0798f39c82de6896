{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- include "lockd.validate" . }}
{{- $tls := include "lockd.tls" . | fromJson }}
{{- $jwt := default dict .Values.jwt }}
{{- $clientCa := default dict .Values.clientCa }}
{{- $name := include "lockd.name" . }}
{{- $labels := include "lockd.labels" . }}
{{- $users := include "lockd.usersSecret" . | toYaml -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{ $labels }}
spec:
  serviceName: {{ $name }}
  # Changing this number does not change the Raft membership.
  replicas: {{ .Values.replicas }}
  # With OrderedReady, the first pod would wait for the others, which start only after it is ready.
  podManagementPolicy: Parallel
  # A replaced pod's old address leaves the clients' DNS caches before a rolling update stops the next pod.
  minReadySeconds: {{ .Values.minReadySeconds }}
  selector:
    matchLabels: {{ $labels }}
  template:
    metadata:
      labels: {{- merge (fromYaml $labels) (default dict .Values.podLabels) | toYaml | nindent 8 }}
      annotations:
        {{- merge dict (default dict .Values.podAnnotations) (dict "kubectl.kubernetes.io/default-container" "lockd") |
            toYaml | nindent 8 }}
    spec:
      {{- include "lockd.pod" . | nindent 6 }}
      {{- with .Values.podSpec }}{{ toYaml . | nindent 6 }}{{ end }}
      {{- if not (hasKey (default dict .Values.podSpec) "affinity") }}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
            - weight: 100
              podAffinityTerm:
                topologyKey: {{ . }}
                labelSelector: {matchLabels: {{ $labels }}}
            {{- end }}
      {{- end }}
      {{- if $tls.setup }}
      initContainers:
        # All pods share one template, so each selects its own directory from the secret.
        - name: unpack
          {{- include "lockd.container" . | nindent 10 }}
          command:
            - sh
            - -c
            - >-
              tar -xzf /secret/hosts.tar.gz -C /files --strip-components=2 "./$0" ||
              { echo "add $0 with lockctl setup hosts, and replace the secret {{ $tls.setup }}" >&2; exit 1; }
            - $(POD).{{ include "lockd.domain" . }}
          resources: {{- toYaml .Values.resources.web | nindent 12 }}
          volumeMounts:
            - {name: setup, mountPath: /secret, readOnly: true}
            - {name: files, mountPath: /files}
      {{- end }}
      containers:
        {{- include "lockd.node" . | nindent 8 }}
        {{- include "lockd.gateway" (dict "kind" "web" "Values" .Values "Release" .Release) | nindent 8 }}
        {{- if .Values.redis }}
        {{- include "lockd.gateway" (dict "kind" "redis" "Values" .Values "Release" .Release) | nindent 8 }}
        {{- end }}
        {{- if and $tls.setup (or $jwt.issuer $jwt.configMap $clientCa.configMap) }}
        {{- include "lockd.updateUsers" . | nindent 8 }}
        {{- end }}
      # The programs refuse keys and user files that are world-readable. They read these through fsGroup.
      volumes:
        {{- if $tls.setup }}
        - name: setup
          secret: {secretName: {{ quote $tls.setup }}, defaultMode: 0440}
        - name: files
          emptyDir: {medium: Memory}
        {{- end }}
        {{- if $tls.node }}
        {{- range $volume, $secret := dict "node" $tls.node "gateway-client" $tls.gatewayClient }}
        - name: {{ $volume }}
          {{- include "lockd.tlsVolume" (dict "tls" $tls "secret" $secret) | nindent 10 }}
        {{- end }}
        - name: gateway-server
          secret: {secretName: {{ quote $tls.gatewayServer }}, defaultMode: 0440}
        # The secret of a removed user must not keep the node from starting. A pod waits only for the chart's own.
        - name: users
          projected:
            defaultMode: 0440
            sources:
              - secret: {name: {{ $users }}, optional: true}
              {{- range $tls.users }}
              - secret:
                  name: {{ quote . }}
                  optional: {{ not $tls.admin }}
                  items: [{key: tls.crt, path: {{ . }}/tls.crt}, {key: tls.key, path: {{ . }}/tls.key}]
              {{- end }}
        {{- else if not (include "lockd.gatewaysHaveTls" .) }}
        - name: users
          secret: {secretName: {{ $users }}, optional: true, defaultMode: 0440}
        {{- end }}
        {{- range $volume, $configMap := dict "jwt" $jwt.configMap "client-ca" $clientCa.configMap }}
        {{- if $configMap }}
        # Without the ConfigMap, a gateway does not start, but the node does.
        - name: {{ $volume }}
          configMap: {name: {{ quote $configMap }}, optional: true}
        {{- end }}
        {{- end }}
        {{- if and $jwt.issuer (not $jwt.configMap) }}
        # With these files, lockd-web fetches the API server's keys. The other containers get no token.
        - name: service-account
          projected:
            defaultMode: 0440
            sources:
              # The kubelet replaces a short token soon, also when the API server has withdrawn its signing key.
              - serviceAccountToken: {path: token, expirationSeconds: 600}
              - configMap: {name: kube-root-ca.crt, items: [{key: ca.crt, path: ca.crt}]}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.storage.size }}}

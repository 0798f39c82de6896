{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- /* Without appProtocol, a service mesh takes a port's name for its protocol. */}}
{{- $hasTls := include "lockd.gatewaysHaveTls" . }}
{{- $labels := include "lockd.labels" . -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ include "lockd.name" . }}
  labels: {{ $labels }}
spec:
  clusterIP: None
  # A pod is ready only when there is a leader, and the nodes need each other's names to elect one.
  publishNotReadyAddresses: true
  selector: {{ $labels }}
  ports:
    - {name: client, port: 7600}
    - {name: peer, port: 7601}
    - {name: metrics, port: 7602}
    - {name: http, port: 7680{{ if $hasTls }}, appProtocol: https{{ end }}}
    {{- if .Values.redis }}
    - {name: redis, port: 7379{{ if $hasTls }}, appProtocol: tls{{ end }}}
    {{- end }}
---
# The address of this Service outlives the pods, so its clients do not depend on DNS caches.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "lockd.name" . }}-client
  labels: {{ $labels }}
spec:
  # No pod is ready while all disks stall, but holders must still renew their leases.
  publishNotReadyAddresses: true
  selector: {{ $labels }}
  # The named targets exclude another pod with the same label, such as a Job's.
  ports:
    - {name: client, port: 7600, targetPort: client}
    - {name: http, port: 7680, targetPort: http{{ if $hasTls }}, appProtocol: https{{ end }}}
    {{- if .Values.redis }}
    - {name: redis, port: 7379, targetPort: redis{{ if $hasTls }}, appProtocol: tls{{ end }}}
    {{- end }}

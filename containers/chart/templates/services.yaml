{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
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
    - {name: http, port: 7680}
    {{- if .Values.redis }}
    - {name: redis, port: 7379}
    {{- end }}
---
# The address of this Service outlives the pods, so its clients do not depend on DNS caches.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "lockd.name" . }}-client
  labels: {{ $labels }}
spec:
  selector: {{ $labels }}
  ports:
    - {name: client, port: 7600}
    - {name: http, port: 7680}
    {{- if .Values.redis }}
    - {name: redis, port: 7379}
    {{- end }}

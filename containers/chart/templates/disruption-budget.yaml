{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "lockd.name" . }}
  labels: {{ include "lockd.labels" . }}
spec:
  # Not minAvailable, which would count a ready spare in place of a voter.
  maxUnavailable: 1
  selector:
    matchLabels: {{ include "lockd.labels" . }}
    # A Job's pod with the same label would block every eviction, even after it has finished.
    matchExpressions: [{key: statefulset.kubernetes.io/pod-name, operator: Exists}]

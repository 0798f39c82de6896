# SPDX-License-Identifier: Apache-2.0
# Generated from the chart by scripts/manifests.py. See Without Helm in containers/chart/values.yaml.
# With this patch, the pods keep their volumes but run no node.
spec:
  template:
    spec:
      containers:
      - name: lockd
        command:
        - sh
        - -c
        - trap 'exit 0' TERM; sleep infinity & wait
        startupProbe: null
        livenessProbe: null
        readinessProbe: null
        lifecycle: null

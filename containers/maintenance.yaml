# SPDX-License-Identifier: Apache-2.0
# A patch for the StatefulSet of kubernetes.yaml. The pods keep their volumes and configuration but run no node, so that
# `lockd recover`, `lockd reset` and `lockd restore` can open the data directories. See docs/CONTAINERS.md.
spec:
  template:
    spec:
      containers:
        - name: lockd
          # Process 1 ignores SIGTERM unless it has a handler.
          command: [sh, -c, "trap 'exit 0' TERM; sleep infinity & wait"]
          startupProbe: null
          livenessProbe: null
          readinessProbe: null

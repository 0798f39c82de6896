# SPDX-License-Identifier: Apache-2.0
# A three-node cluster for any namespace. Replace the image name before you apply it. See docs/CONTAINERS.md.
apiVersion: v1
kind: Service
metadata:
  name: lockd
  labels:
    app.kubernetes.io/name: lockd
spec:
  clusterIP: None
  # A pod is ready only when there is a leader, and the nodes need each other's names to elect one.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: lockd
  ports:
    - {name: client, port: 7600}
    - {name: peer, port: 7601}
    - {name: metrics, port: 7602}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: lockd
  labels:
    app.kubernetes.io/name: lockd
spec:
  serviceName: lockd
  # Changing this number does not change the Raft membership.
  replicas: 3
  # With OrderedReady, the first pod would wait for the others, which start only after it is ready.
  podManagementPolicy: Parallel
  # Gives a restarted node time to catch up before a rolling update stops the next one.
  minReadySeconds: 5
  selector:
    matchLabels:
      app.kubernetes.io/name: lockd
  template:
    metadata:
      labels:
        app.kubernetes.io/name: lockd
    spec:
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 7600
        runAsGroup: 7600
        fsGroup: 7600
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: lockd
      containers:
        - name: lockd
          image: registry.example.com/lockd:VERSION
          env:
            - name: NAMESPACE
              valueFrom:
                fieldRef: {fieldPath: metadata.namespace}
            - name: LOCKD_CONF_NODE
              value: ordinal
            - name: LOCKD_CONF_PEER
              value: |
                1 lockd-0.lockd.$(NAMESPACE).svc:7601 lockd-0.lockd.$(NAMESPACE).svc:7600
                2 lockd-1.lockd.$(NAMESPACE).svc:7601 lockd-1.lockd.$(NAMESPACE).svc:7600
                3 lockd-2.lockd.$(NAMESPACE).svc:7601 lockd-2.lockd.$(NAMESPACE).svc:7600
          ports:
            - {name: client, containerPort: 7600}
            - {name: peer, containerPort: 7601}
            - {name: metrics, containerPort: 7602}
          # The probes that restart a pod use /metrics. /readyz fails without a quorum, and /healthz fails on a full
          # disk and during a repair; a restart helps in none of these cases.
          startupProbe:
            httpGet: {path: /metrics, port: metrics}
            periodSeconds: 2
            failureThreshold: 150
          livenessProbe:
            httpGet: {path: /metrics, port: metrics}
            periodSeconds: 10
            timeoutSeconds: 5
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            periodSeconds: 2
          resources:
            requests: {cpu: 100m, memory: 256Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/lockd}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 1Gi}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: lockd
  labels:
    app.kubernetes.io/name: lockd
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: lockd

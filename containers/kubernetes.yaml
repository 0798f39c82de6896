# SPDX-License-Identifier: Apache-2.0
# A three-node cluster with an HTTP gateway and a Redis gateway beside each node, for any namespace. Replace all three
# image names before you apply it. See docs/CONTAINERS.md.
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
    - {name: http, port: 7680}
    - {name: redis, port: 7379}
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
  # Gives clients time to reconnect, and a restarted node time to fail, before a rolling update stops the next one.
  minReadySeconds: 5
  selector:
    matchLabels:
      app.kubernetes.io/name: lockd
  template:
    metadata:
      labels:
        app.kubernetes.io/name: lockd
      annotations:
        kubectl.kubernetes.io/default-container: lockd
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
          # The probes that restart a pod use /metrics. /memberz fails without a quorum, and /healthz fails on a
          # full disk and during a repair; a restart helps in none of these cases.
          startupProbe:
            httpGet: {path: /metrics, port: metrics}
            periodSeconds: 2
            failureThreshold: 150
          livenessProbe:
            httpGet: {path: /metrics, port: metrics}
            periodSeconds: 10
            timeoutSeconds: 5
          # Unlike /readyz, /memberz accepts a spare that has caught up, so that it blocks no update or eviction.
          readinessProbe:
            httpGet: {path: /memberz, port: metrics}
            periodSeconds: 2
          # Enough for about 100,000 locks. See Memory in docs/OPERATIONS.md.
          resources:
            requests: {cpu: 100m, memory: 256Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/lockd}
        - name: lockd-web
          image: registry.example.com/lockd:VERSION
          # Without the secret, the gateway has no users and refuses every client outside the pod.
          command:
            - sh
            - -c
            - >-
              [ ! -e /etc/lockd-web/users ] || set -- "$@" --users /etc/lockd-web/users;
              exec lockd-web "$@"
            - sh
          args:
            - --listen=*:7680
            - --endpoints=127.0.0.1:7600,lockd.$(NAMESPACE).svc:7600
            - --host=$(POD).lockd
            - --host=$(POD).lockd.$(NAMESPACE).svc
            - --host=$(POD).lockd.$(NAMESPACE).svc.cluster.local
          env:
            - name: NAMESPACE
              valueFrom:
                fieldRef: {fieldPath: metadata.namespace}
            - name: POD
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
          ports:
            - {name: http, containerPort: 7680}
          # The sign-in page needs neither a user nor a quorum. There is no readiness probe, because the pod's
          # readiness controls rolling updates and evictions, which must depend on the node.
          livenessProbe:
            httpGet: {path: /, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
          resources:
            requests: {cpu: 50m, memory: 64Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: users, mountPath: /etc/lockd-web, readOnly: true}
        # Delete this container if no program uses a Redis lock library.
        - name: lockd-redis
          image: registry.example.com/lockd:VERSION
          # It has the users of lockd-web. Without the secret, it refuses every client outside the pod.
          command:
            - sh
            - -c
            - >-
              [ ! -e /etc/lockd-web/users ] || set -- "$@" --users /etc/lockd-web/users;
              exec lockd-redis "$@"
            - sh
          args:
            - --listen=*:7379
            - --endpoints=127.0.0.1:7600,lockd.$(NAMESPACE).svc:7600
          env:
            - name: NAMESPACE
              valueFrom:
                fieldRef: {fieldPath: metadata.namespace}
          ports:
            - {name: redis, containerPort: 7379}
          resources:
            requests: {cpu: 10m, memory: 32Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: users, mountPath: /etc/lockd-web, readOnly: true}
      volumes:
        - name: users
          # The gateways refuse a user file that is world-readable. They read this one through fsGroup.
          secret: {secretName: lockd-web, optional: true, defaultMode: 0440}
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
  # Not minAvailable, which would count a ready spare in place of a voter.
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: lockd

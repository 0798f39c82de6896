# SPDX-License-Identifier: Apache-2.0
# Generated from the chart by scripts/manifests.py. See Without Helm in docs/CONTAINERS.md.
# Three nodes with both gateways, for any namespace. Replace all three image names.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: lockd
  labels: {app.kubernetes.io/name: lockd}
spec:
  # Not minAvailable, which would count a ready spare in place of a voter.
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: lockd}
    # A Job's pod with the same label would block every eviction, even after it has finished.
    matchExpressions: [{key: statefulset.kubernetes.io/pod-name, operator: Exists}]
---
apiVersion: v1
kind: Service
metadata:
  name: lockd
  labels: {app.kubernetes.io/name: lockd}
spec:
  clusterIP: None
  # A pod is ready only when there is a leader, and the nodes need each other's names to elect one.
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: lockd}
  ports:
    - {name: client, port: 7600}
    - {name: peer, port: 7601}
    - {name: metrics, port: 7602}
    - {name: http, port: 7680}
    - {name: redis, port: 7379}
---
# The address of this Service outlives the pods, so its clients do not depend on DNS caches.
apiVersion: v1
kind: Service
metadata:
  name: lockd-client
  labels: {app.kubernetes.io/name: lockd}
spec:
  # No pod is ready while all disks stall, but holders must still renew their leases.
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: lockd}
  # The named targets exclude another pod with the same label, such as a Job's.
  ports:
    - {name: client, port: 7600, targetPort: client}
    - {name: http, port: 7680, targetPort: http}
    - {name: redis, port: 7379, targetPort: redis}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: lockd
  labels: {app.kubernetes.io/name: lockd}
spec:
  serviceName: lockd
  # Changing this number does not change the Raft membership.
  replicas: 3
  # With OrderedReady, the first pod would wait for the others, which start only after it is ready.
  podManagementPolicy: Parallel
  # A replaced pod's old address leaves the clients' DNS caches before a rolling update stops the next pod.
  minReadySeconds: 35
  selector:
    matchLabels: {app.kubernetes.io/name: lockd}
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
        fsGroup: 7600
        runAsGroup: 7600
        runAsUser: 7600
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector: {matchLabels: {app.kubernetes.io/name: lockd}}
            - weight: 100
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector: {matchLabels: {app.kubernetes.io/name: lockd}}
      containers:
        - name: lockd
          image: registry.example.com/lockd:VERSION
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          env:
            - {name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: LOCKD_CONF_NODE, value: ordinal}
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
          # full or stalled disk and during a repair; a restart helps in none of these cases.
          startupProbe:
            httpGet: {path: /metrics, port: metrics}
            periodSeconds: 2
            failureThreshold: 150
          livenessProbe:
            httpGet: {path: /metrics, port: metrics}
            periodSeconds: 10
            timeoutSeconds: 5
          # A rolling update continues when the node has caught up and, if it is a voter, counts towards a quorum.
          # /readyz always fails on a spare or another learner, which would block updates and evictions.
          readinessProbe:
            httpGet: {path: /memberz, port: metrics}
            periodSeconds: 2
          # The node runs until lockd-web has drained, so that the drain does not lengthen its absence.
          lifecycle:
            preStop:
              exec: {command: [bash, -c, "while ((SECONDS <= 20)) && true </dev/tcp/127.0.0.1/7680; do sleep 0.2; done"]}
          resources:
            requests:
              cpu: 100m
              memory: 256Mi
          volumeMounts:
            - {name: data, mountPath: /var/lib/lockd}
        - name: lockd-web
          image: registry.example.com/lockd:VERSION
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          env:
            - {name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: LOCKD_WEB_DRAIN, value: 20s}
          # Without the secret, the gateway has no users and refuses every client outside the pod.
          # SERVICE.NAMESPACE can also be a public domain, so only a gateway that requires a user accepts that name.
          command:
            - sh
            - -c
            - >-
              if [ -e /etc/lockd-web/users ]; then set -- "$@" --host=lockd.$(NAMESPACE) --host=lockd-client.$(NAMESPACE)
              --users /etc/lockd-web/users;
              else echo "no users: create the secret lockd-web with the key users, and restart the pods" >&2; fi;
              exec lockd-web "$@"
            - sh
          args:
            - --listen=*:7680
            - --endpoints=127.0.0.1:7600,lockd.$(NAMESPACE).svc:7600
            - --host=$(POD).lockd
            - --host=$(POD).lockd.$(NAMESPACE).svc
            - --host=$(POD).lockd.$(NAMESPACE).svc.cluster.local
            - --host=lockd
            - --host=lockd.$(NAMESPACE).svc
            - --host=lockd.$(NAMESPACE).svc.cluster.local
            - --host=lockd-client
            - --host=lockd-client.$(NAMESPACE).svc
            - --host=lockd-client.$(NAMESPACE).svc.cluster.local
            - --listen-metrics=*:7681
          ports:
            - {name: http, containerPort: 7680}
            - {name: web-metrics, containerPort: 7681}
          # The sign-in page needs neither a user nor a quorum. There is no readiness probe, because the pod's
          # readiness controls rolling updates and evictions, which must depend on the node.
          livenessProbe:
            httpGet: {path: /, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
          resources:
            requests:
              cpu: 50m
              memory: 64Mi
          volumeMounts:
            - {name: users, mountPath: /etc/lockd-web, readOnly: true}
        - name: lockd-redis
          image: registry.example.com/lockd:VERSION
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          env:
            - {name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
          # Without the secret, the gateway has no users and refuses every client outside the pod.
          command:
            - sh
            - -c
            - >-
              if [ -e /etc/lockd-web/users ]; then set -- "$@"
              --users /etc/lockd-web/users;
              else echo "no users: create the secret lockd-web with the key users, and restart the pods" >&2; fi;
              exec lockd-redis "$@"
            - sh
          args:
            - --listen=*:7379
            - --endpoints=127.0.0.1:7600,lockd.$(NAMESPACE).svc:7600
            - --listen-metrics=*:7380
          ports:
            - {name: redis, containerPort: 7379}
            - {name: redis-metrics, containerPort: 7380}
          resources:
            requests:
              cpu: 10m
              memory: 32Mi
          volumeMounts:
            - {name: users, mountPath: /etc/lockd-web, readOnly: true}
      # The programs refuse keys and user files that are world-readable. They read these through fsGroup.
      volumes:
        - name: users
          secret: {secretName: lockd-web, optional: true, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 1Gi}

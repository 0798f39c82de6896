# SPDX-License-Identifier: Apache-2.0
# Generated from the chart by scripts/manifests.py. See Without Helm in containers/chart/values.yaml.
# Three nodes with TLS and both gateways, for any namespace. Replace all image names.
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
    - {name: http, port: 7680, appProtocol: https}
    - {name: redis, port: 7379, appProtocol: tls}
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
    - {name: http, port: 7680, targetPort: http, appProtocol: https}
    - {name: redis, port: 7379, targetPort: redis, appProtocol: tls}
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
      initContainers:
        # All pods share one template, so each selects its own directory from the secret.
        - name: unpack
          image: registry.example.com/lockd:VERSION
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          env:
            - {name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
          command:
            - sh
            - -c
            - >-
              tar -xzf /secret/hosts.tar.gz -C /files --strip-components=2 "./$0" ||
              { echo "add $0 with lockctl setup hosts, and replace the secret lockd-setup" >&2; exit 1; }
            - $(POD).lockd.$(NAMESPACE).svc
          resources:
            requests:
              cpu: 50m
              memory: 64Mi
          volumeMounts:
            - {name: setup, mountPath: /secret, readOnly: true}
            - {name: files, mountPath: /files}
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
            - {name: LOCKD_ENDPOINTS, value: /var/lib/lockd/socket}
          # A new cluster has two administrators: first-admin, which is user:admin by default, and lockctl in this container,
          # whose user ID the platform may assign.
          command: [sh, -c, 'exec lockd --first-rule="user:$$(id -un 2>/dev/null) all --recursive" "$@"', sh]
          args:
            - --tls=require
            - --listen-local=/var/lib/lockd/socket
            - --config=/etc/lockd/lockd.conf
            - --tls-key=/etc/lockd/node.key
            # A node that listens on its own name announces its new address to its peers after a restart.
            - --listen-peer=$(POD).lockd.$(NAMESPACE).svc:7601
            - "--first-rule=user:app see,lock"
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
            - {name: files, subPath: node, mountPath: /etc/lockd, readOnly: true}
        - name: lockd-web
          image: registry.example.com/lockd:VERSION
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          env:
            - {name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: LOCKD_WEB_DRAIN, value: 20s}
          command: [sh, -c, 'set -aef; . /etc/lockd/web/options; exec lockd-web $OPTIONS "$@"', sh]
          args:
            - --listen-metrics=*:7681
          ports:
            - {name: http, containerPort: 7680}
            - {name: web-metrics, containerPort: 7681}
          # The sign-in page needs neither a user nor a quorum. There is no readiness probe, because the pod's
          # readiness controls rolling updates and evictions, which must depend on the node.
          livenessProbe:
            httpGet: {path: /, port: http, scheme: HTTPS}
            periodSeconds: 10
            timeoutSeconds: 5
          resources:
            requests:
              cpu: 50m
              memory: 64Mi
          volumeMounts:
            - {name: files, subPath: web, mountPath: /etc/lockd/web, readOnly: true}
            # The issuers' last good keys outlive the pod. The gateway sees none of the node's files.
            - {name: data, subPath: web, mountPath: /var/lib/lockd}
        - name: lockd-redis
          image: registry.example.com/lockd:VERSION
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          env:
            - {name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
          command: [sh, -c, 'set -aef; . /etc/lockd/redis/options; exec lockd-redis $OPTIONS "$@"', sh]
          args:
            - --listen-metrics=*:7380
          ports:
            - {name: redis, containerPort: 7379}
            - {name: redis-metrics, containerPort: 7380}
          resources:
            requests:
              cpu: 10m
              memory: 32Mi
          volumeMounts:
            - {name: files, subPath: redis, mountPath: /etc/lockd/redis, readOnly: true}
      # The programs refuse keys and user files that are world-readable. They read these through fsGroup.
      volumes:
        - name: setup
          secret: {secretName: "lockd-setup", defaultMode: 0440}
        - name: files
          emptyDir: {medium: Memory}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 1Gi}

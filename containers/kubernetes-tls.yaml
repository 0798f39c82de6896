# SPDX-License-Identifier: Apache-2.0
# Generated from the chart by scripts/manifests.py. See Without Helm in docs/CONTAINERS.md.
# kustomization.yaml applies this patch, which enables TLS. Replace the image name.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: lockd
spec:
  template:
    spec:
      initContainers:
      - name: unpack
        image: registry.example.com/lockd:VERSION
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop:
            - ALL
        env:
        - name: NAMESPACE
          valueFrom:
            fieldRef:
              fieldPath: metadata.namespace
        - name: POD
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        command:
        - sh
        - -c
        - tar -xzf /secret/hosts.tar.gz -C /files --strip-components=2 "./$0" || { echo "add $0 with lockctl setup hosts,
          and replace the secret lockd-setup" >&2; exit 1; }
        - $(POD).lockd.$(NAMESPACE).svc
        resources:
          requests:
            cpu: 50m
            memory: 64Mi
        volumeMounts:
        - name: setup
          mountPath: /secret
          readOnly: true
        - name: files
          mountPath: /files
      containers:
      - name: lockd
        env:
        - name: LOCKD_ENDPOINTS
          value: /var/lib/lockd/socket
        args:
        - --listen-local=/var/lib/lockd/socket
        - --config=/etc/lockd/lockd.conf
        - --tls-key=/etc/lockd/node.key
        - --listen-peer=$(POD).lockd.$(NAMESPACE).svc:7601
        volumeMounts:
        - mountPath: /etc/lockd
          name: files
          subPath: node
          readOnly: true
      - name: lockd-web
        command:
        - sh
        - -c
        - set -aef; . /etc/lockd/web/options; exec lockd-web $OPTIONS "$@"
        - sh
        args:
        - --listen-metrics=*:7681
        livenessProbe:
          httpGet:
            scheme: HTTPS
        volumeMounts:
        - mountPath: /etc/lockd/web
          name: files
          subPath: web
          readOnly: true
        - mountPath: /etc/lockd-web
          $patch: delete
      - name: lockd-redis
        command:
        - sh
        - -c
        - set -aef; . /etc/lockd/redis/options; exec lockd-redis $OPTIONS "$@"
        - sh
        args:
        - --listen-metrics=*:7380
        volumeMounts:
        - mountPath: /etc/lockd/redis
          name: files
          subPath: redis
          readOnly: true
        - mountPath: /etc/lockd-web
          $patch: delete
      volumes:
      - name: setup
        secret:
          secretName: lockd-setup
          defaultMode: 288
      - name: files
        emptyDir:
          medium: Memory
      - name: users
        $patch: delete

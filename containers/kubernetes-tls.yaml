# SPDX-License-Identifier: Apache-2.0
# A patch for kubernetes.yaml, which kustomization.yaml applies. The pods run from the files of `lockctl setup`, in the
# secret lockd-setup. Replace the image name before you apply it. See TLS in docs/CONTAINERS.md.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: lockd
spec:
  template:
    spec:
      initContainers:
        # All pods share one template, so each selects its own directory from the secret.
        - name: unpack
          image: registry.example.com/lockd:VERSION
          command: [tar, -xzf, /secret/hosts.tar.gz, -C, /files, --strip-components=2, ./$(POD).lockd.$(NAMESPACE).svc]
          env:
            - name: NAMESPACE
              valueFrom:
                fieldRef: {fieldPath: metadata.namespace}
            - name: POD
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: setup, mountPath: /secret, readOnly: true}
            - {name: files, mountPath: /files}
      containers:
        - name: lockd
          # A node that listens on its own name announces its new address to its peers after a restart.
          args:
            - --config=/etc/lockd/lockd.conf
            - --tls-key=/etc/lockd/node.key
            - --listen-peer=$(POD).lockd.$(NAMESPACE).svc:7601
            - --listen-local=/var/lib/lockd/socket
          env:
            - name: POD
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - {name: LOCKD_ENDPOINTS, value: /var/lib/lockd/socket}
          volumeMounts:
            - {name: files, subPath: node, mountPath: /etc/lockd, readOnly: true}
        - name: lockd-web
          command: [sh, -c, "set -aef; . /etc/lockd/web/options; exec lockd-web $OPTIONS"]
          args: null
          livenessProbe:
            httpGet: {scheme: HTTPS}
          volumeMounts:
            - {mountPath: /etc/lockd-web, $patch: delete}
            - {name: files, subPath: web, mountPath: /etc/lockd/web, readOnly: true}
        # Delete this entry if you have deleted the container from kubernetes.yaml.
        - name: lockd-redis
          command: [sh, -c, "set -aef; . /etc/lockd/redis/options; exec lockd-redis $OPTIONS"]
          args: null
          volumeMounts:
            - {mountPath: /etc/lockd-web, $patch: delete}
            - {name: files, subPath: redis, mountPath: /etc/lockd/redis, readOnly: true}
      volumes:
        - {name: users, $patch: delete}
        - name: setup
          secret: {secretName: lockd-setup, defaultMode: 0440}
        - name: files
          emptyDir: {medium: Memory}

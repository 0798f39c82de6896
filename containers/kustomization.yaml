# SPDX-License-Identifier: Apache-2.0
# The Kubernetes manifests with TLS: `kubectl apply -k containers`. See TLS in docs/CONTAINERS.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [kubernetes.yaml]
patches:
  - path: kubernetes-tls.yaml
  # Without appProtocol, a service mesh takes a port's name for its protocol.
  - target: {kind: Service, labelSelector: app.kubernetes.io/name=lockd}
    patch: |
      kind: Service
      metadata: {name: lockd}
      spec:
        ports: [{name: http, port: 7680, appProtocol: https}, {name: redis, port: 7379, appProtocol: tls}]

# SPDX-License-Identifier: Apache-2.0
# The Kubernetes manifests with TLS: `kubectl apply -k containers`. See TLS in docs/CONTAINERS.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [kubernetes.yaml]
patches:
  - path: kubernetes-tls.yaml

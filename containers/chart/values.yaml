# SPDX-License-Identifier: Apache-2.0
# See Kubernetes in docs/CONTAINERS.md.

# The image's name in your registry. Required.
image: ""
# Runs without TLS and access rules, so every client that the NetworkPolicy admits has full access. Set either this,
# certManager.enabled, or the secrets under tls.
insecure: false
# The objects are named RELEASE-lockd, or RELEASE if that contains `lockd`. The first value replaces `lockd`, and the
# second the whole name. Never change them after the installation: another name starts an empty cluster.
nameOverride: ""
fullnameOverride: ""
# The number of nodes: 1, or 3 to 9. After the installation, it does not change the Raft membership.
replicas: 3
clusterDomain: cluster.local
# The pause after each pod of a rolling update. Two pauses must exceed the time for which clients cache a pod's address.
minReadySeconds: 35
# Runs the pods without a node, for a recovery or a restore.
maintenance: false
# Allows an upgrade that can stop the cluster or delete a member. Set it for one upgrade only.
skipUpdateCheck: false
# Keys of lockd.conf(5), such as `log-level: debug`.
config: {}

# For a later change, see Enlarge the volumes in the manual. An empty class name selects the default class.
storage: {size: 1Gi, className: ""}
resources:
  node: {requests: {cpu: 100m, memory: 256Mi}}
  web: {requests: {cpu: 50m, memory: 64Mi}}
  redis: {requests: {cpu: 10m, memory: 32Mi}}
# Set this to null if the platform assigns the IDs, as OpenShift does. The pods need an fsGroup from either source.
# In a parent chart's values.yaml, use false, because Helm can ignore null there.
ids: {runAsUser: 7600, runAsGroup: 7600, fsGroup: 7600}
# Further fields of the pod, such as nodeSelector, tolerations or imagePullSecrets. An affinity replaces the chart's,
# which prefers separate machines and zones.
podSpec: {}
podLabels: {}
podAnnotations: {}
# Overrides podAnnotations for the update check and the backups. Their pods stop the sidecars of Istio and Linkerd.
# Disable the injection of any other sidecar that would keep a Job running.
jobAnnotations: {}

# A CronJob writes backups to the existing PersistentVolumeClaim `claim`. With TLS, `secret` has an administrator's
# certificate. The optional keys are `schedule` ("@daily") and the number of files to `keep` (14).
backup: {claim: "", secret: ""}

# The secret whose key `users` is the gateways' user file. The default is the StatefulSet's name with the suffix -web.
usersSecret: ""
# Lets lockctl and the C library connect through lockd-web, with its URL and a bearer token. It needs TLS, and users
# with their own certificates.
tunnels: false
# Runs lockd-redis beside each node.
redis: false
# Up to five further names at which lockd-web answers, such as that of an Ingress.
hosts: []
# Further variables of lockd-web, in the format of a container's `env`. For example, it reaches token issuers through
# [{name: HTTPS_PROXY, value: "http://proxy.example:3128"}].
webEnv: []

# Lets cert-manager create a CA and all certificates, and enables TLS and access rules. The optional keys are `users`
# ([app]), and `workloads` with the user file's lines for workloads and issuers. usersSecret replaces that file.
certManager: {enabled: false}
# Arguments of `lockctl rule set`, such as "user:app see,lock". A cluster that is founded with TLS begins with these and
# the rules of its administrators. They have no effect on an existing cluster. With certManager, the default lets each
# user see and lock all names.
initialRules: []

# Names of secrets, without certManager. Set either `setup`, or `node`, `gatewayServer` and `gatewayClient`.
tls:
  # Not a secret, but the step of a switch to TLS: accept, dial, and finally require, which is the default.
  mode: ""
  # The host directories of `lockctl setup`, under the key hosts.tar.gz. They include the users and the CRL.
  setup: ""
  # Certificates with the keys tls.crt, tls.key and ca.crt, as cert-manager writes them.
  node: ""
  gatewayServer: ""
  gatewayClient: ""
  # The certificates of the gateways' users. The user file refers to them as SECRET/tls.crt and SECRET/tls.key.
  users: []
  # Optional certificate revocation lists, under the key ca.crl.
  crl: ""
  # Not a secret, but a ConfigMap with the trusted CAs under the key ca.crt. Without it, each program trusts only the
  # ca.crt of its own secret.
  caBundle: ""
  # Not secrets, but the values of node-principal in lockd.conf(5). Set them if the CA also serves other services.
  # nodePrincipals: [spiffe://corp/lockd]

# Workload identities, which lines of the user file map to users. Running gateways follow changes of both ConfigMaps.
# Signed tokens, such as those of service accounts. With `issuer`, lockd-web does not start without users. It fetches
# that issuer's keys, and gets the pod's token to ask the API server for them. A ConfigMap with the key jwks.json
# replaces both. Further issuers need the line `issuer = NAME URL -` in the user file; in place of `-`, the path
# /etc/lockd/jwt/KEY names a key of the ConfigMap.
jwt: {configMap: "", issuer: "", audience: lockd}
# Client certificates of another CA, which only the gateways trust; this needs `tls`. The ConfigMap has the CA's bundle
# under `key`, and optionally its revocation lists under `crlKey`.
clientCa: {configMap: "", key: ca.crt, crlKey: ""}

# Admits only this release's pods to the peer port. `clients` has the `from` entries for the client and gateway ports;
# an empty list admits everybody if TLS is required, and otherwise this namespace. The metrics ports stay open.
networkPolicy: {enabled: true, clients: []}
# Lets the Prometheus Operator scrape the nodes and gateways, with the labels that lockd's alert rules expect.
podMonitor: {enabled: false, labels: {}}

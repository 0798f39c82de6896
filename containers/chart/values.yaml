# SPDX-License-Identifier: Apache-2.0
# docs/KUBERNETES.md describes the recommended installation, with cert-manager. The end of this file has the other
# ways. A parent chart sets these values under `lockd`.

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
# `helm uninstall` keeps the volumes, so reinstall with the same number.
replicas: 3
clusterDomain: cluster.local
# The pause after each pod of a rolling update. Two pauses must exceed the time for which clients cache a pod's address.
# For example, 30 s in CoreDNS plus 30 s in Java is safe. Evictions do not pause, and Kubernetes before 1.34 may ignore
# the setting.
minReadySeconds: 35
# Runs the pods without a node, for a recovery or a restore.
maintenance: false
# Allows an upgrade that can stop the cluster or delete a member. Set it for one upgrade only. You do not need it to
# restart a single-node cluster, or to correct an update that failed at its first pod. For a rollback, use --no-hooks.
skipUpdateCheck: false
# Keys of lockd.conf(5), such as `log-level: debug`.
config: {}

# For a later change, see Enlarge the volumes in docs/KUBERNETES.md. Helm cannot roll back to a smaller size. An empty
# class name selects the default class.
storage: {size: 1Gi, className: ""}
# 256 MiB cover 100,000 locks and 10,000 sessions. Keep any limit above the sizing rule in docs/OPERATIONS.md.
resources:
  node: {requests: {cpu: 100m, memory: 256Mi}}
  web: {requests: {cpu: 50m, memory: 64Mi}}
  redis: {requests: {cpu: 10m, memory: 32Mi}}
# Set this to null if the platform assigns the IDs, as OpenShift does. The pods need an fsGroup from either source.
# In a parent chart's values.yaml, use false, because Helm can ignore null there. Under another user ID, lockctl in a
# node's container is user:UID instead of user:lockd.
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
# certificate, in cert-manager's format or, with tls.setup, as the files of a user's directory. The optional keys are
# `schedule` ("@daily") and the number of files to `keep` (14).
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

# Workload identities, which lines of the user file map to users. Running gateways follow changes of both ConfigMaps,
# so an account that can write them can act as any mapped user.
# Signed tokens, such as those of service accounts. With `issuer`, lockd-web does not start without users. It fetches
# that issuer's keys, and gets the pod's token to ask the API server for them. A ConfigMap with the key jwks.json
# replaces both. Further issuers need the line `issuer = NAME URL -` in the user file; in place of `-`, the path
# /etc/lockd/jwt/KEY names a key of the ConfigMap.
jwt: {configMap: "", issuer: "", audience: lockd}
# Client certificates of another CA, which only the gateways trust; this needs `tls`. The ConfigMap has the CA's bundle
# under `key`, and optionally its revocation lists under `crlKey`.
clientCa: {configMap: "", key: ca.crt, crlKey: ""}

# Admits only this release's pods to the peer port. `clients` has the `from` entries for the client and gateway ports;
# an empty list admits everybody if TLS is required, and otherwise this namespace. The metrics ports stay open:
# 7602 for the node, 7681 for lockd-web and 7380 for lockd-redis.
networkPolicy: {enabled: true, clients: []}
# Lets the Prometheus Operator scrape the nodes and gateways, with the labels that lockd's alert rules expect.
podMonitor: {enabled: false, labels: {}}

# Other ways to run lockd on Kubernetes
#
# Use these if the installation of docs/KUBERNETES.md does not fit. As there, the namespace is `locks`, your values
# are in lockd.yaml, and to update means to run `helm upgrade`. tests/containers runs these commands as printed.
#
# ## TLS from lockctl setup
#
# Without cert-manager, put these values into lockd.yaml:
#
# ```yaml
# tls: {setup: lockd-setup}
# initialRules: ["user:app see,lock"]
# ```
#
# Create the certificates with `lockctl setup`, ignoring the steps that it prints, and store them in one secret before
# you install the chart. Each container sees only its own files.
#
# ```sh
# lockctl setup hosts lockd-{0,1,2}.lockd.locks.svc --without root-access \
#   --also lockd.locks.svc,lockd-client,lockd-client.locks,lockd-client.locks.svc,lockd-client.locks.svc.cluster.local
# lockctl setup user app
# tar -czC lockd-certs/hosts . | kubectl create secret generic lockd-setup --from-file=hosts.tar.gz=/dev/stdin
# ```
#
# The pods read this secret only at startup. After a new user, a renewal or a revocation, run the next commands. Before
# you raise `replicas`, add the new pod with `lockctl setup hosts`, and run them too.
#
# ```sh
# tar -czC lockd-certs/hosts . | kubectl create secret generic lockd-setup --from-file=hosts.tar.gz=/dev/stdin \
#     --dry-run=client -o yaml | kubectl replace -f -
# kubectl rollout restart statefulset/lockd
# ```
#
# ### Applications with tls.setup
#
# Store a user's files in a secret:
#
# ```sh
# kubectl create secret generic lockd-user --from-file=lockd-certs/users/app
# ```
#
# Mount it at /etc/lockd, with the fsGroup and defaultMode of the guide. lockctl, C and Python find the TLS settings
# there. Also set LOCKD_ENDPOINTS to lockd-client's address, because the files list the pods.
#
# ### Service accounts with tls.setup
#
# With `jwt` or `clientCa`, new users and workloads apply in about a minute, without a restart. This maps the namespace
# `pay` to a user, for the pod in docs/IDENTITIES.md:
#
# ```sh
# echo 'subject = payments system:serviceaccount:pay:*' >>lockd-certs/workloads
# lockctl setup user payments
# tar -czC lockd-certs/hosts . | kubectl create secret generic lockd-setup --from-file=hosts.tar.gz=/dev/stdin \
#     --dry-run=client -o yaml | kubectl replace -f -
# kubectl exec lockd-0 -- lockctl rule set user:payments see,lock payments/
# kubectl --namespace pay create configmap lockd-ca --from-file=lockd-certs/ca.crt
# ```
#
# ## TLS from your own secrets
#
# Name your secrets, with the keys tls.crt and tls.key, and a ConfigMap with the trusted CAs under ca.crt:
#
# ```yaml
# tls:
#   node: lockd-node
#   gatewayServer: lockd-server
#   gatewayClient: lockd-gateway
#   users: [lockd-app]
#   caBundle: lockd-trust
# initialRules: ["user:app see,lock"]
# ```
#
# | Secret        | Extended key usages      | Names                                                             |
# |---------------|--------------------------|-------------------------------------------------------------------|
# | node          | server auth, client auth | DNS: each pod's name (no wildcard), and the names of --also above |
# | gatewayServer | server auth              | The same, and those in `hosts`                                    |
# | gatewayClient | client auth              | URI: gateway:lockd                                                |
# | Each of users | client auth              | URI: the principal, such as user:app                              |
#
# Use a dedicated CA, because any account that can request its certificates can impersonate any user. A shared CA must
# restrict each account's names; see docs/SECURITY.md. Give its `node` certificate a URI such as spiffe://corp/lockd,
# and then list that URI in tls.nodePrincipals. An unplanned new key of the CA stops all locking, so set
# `privateKey: {rotationPolicy: Never}` if cert-manager renews it.
#
# ## Gateway users
#
# certManager and tls.setup generate the gateways' user file, which lockd-web(1) describes. Other releases read it from
# the secret lockd-web. So does certManager with `usersSecret: lockd-web`, which you need for bearer tokens:
#
# ```sh
# export LOCKD_BEARER_TOKEN=$(openssl rand -hex 16)
# mkdir -m 700 ~/lockd-secrets
# echo "user = app $LOCKD_BEARER_TOKEN" >~/lockd-secrets/users
# kubectl create secret generic lockd-web --from-file=users="$HOME/lockd-secrets/users"
# ```
#
# With TLS, end each line with the user's certificate, or the user is disabled. With certManager, that is
# `lockd-user-app/tls.crt lockd-user-app/tls.key`. Running pods need one restart to find a new secret lockd-web. Later
# changes, renewals and a new CRL apply by themselves in about a minute.
#
# ## Certificates of your company's CA
#
# To let workloads sign in at the gateways with such certificates, name the ConfigMap with the CA's bundle:
#
# ```yaml
# clientCa: {configMap: corp-ca, key: bundle.crt}
# ```
#
# With certManager, include the chart's CA in the bundle, and put the `certificate` lines of docs/IDENTITIES.md into
# certManager.workloads.
#
# ## Switch to TLS
#
# A release with `insecure: true` gives full access to every pod of its namespace, or to those in
# networkPolicy.clients. To secure it without losing a lock, replace `insecure` with certificates:
#
# ```yaml
# certManager: {enabled: true}
# tls: {mode: accept}
# ```
#
# Then update three times, once with each tls.mode:
#
# 1. With `accept`, the nodes accept TLS too.
# 2. With `dial`, the nodes use TLS, and the gateways serve only TLS. Before this update, give each client its
#    certificate or the CA, and give HTTP clients both the http:// and the https:// URL.
# 3. With `require`, the nodes refuse plain connections. Before this update, turn on TLS in Redis clients, whose keys
#    last until they expire.
#
# To keep the bearer tokens, set `usersSecret: lockd-tokens` together with `dial`, after the next command. With
# tls.setup, instead put each token into lockd-certs/users/NAME/token before `lockctl setup user`.
#
# ```sh
# sed -E 's,^user = (\S+) .*,& lockd-user-\1/tls.crt lockd-user-\1/tls.key,' ~/lockd-secrets/users |
#     kubectl create secret generic lockd-tokens --from-file=users=/dev/stdin
# ```
#
# The switch adds no rule, so every user is still an administrator. Restrict them without interrupting `app`:
#
# ```sh
# for user in anybody user:lockd user:admin; do kubectl exec lockd-0 -- lockctl rule set $user all --recursive; done
# kubectl exec lockd-0 -- lockctl rule set user:app see,lock
# kubectl exec lockd-0 -- lockctl rule remove anybody
# ```
#
# ## Without Helm
#
# containers/kubernetes.yaml is this chart's output with tls.setup and Redis gateways, but without the NetworkPolicy
# and the hook. For other values, generate it with `helm template --no-hooks`. Create the secret of TLS from lockctl
# setup, and put your image's name into the file. Then install or update with:
#
# ```sh
# kubectl apply -f containers/kubernetes.yaml
# ```
#
# To scale, change both `replicas` and LOCKD_CONF_PEER. The next two commands begin and end the maintenance mode. If
# the StatefulSet is lost, apply it with `replicas: 0`, begin the maintenance, and only then scale it up.
#
# ```sh
# kubectl patch statefulset/lockd --patch-file containers/maintenance.yaml
# kubectl rollout undo statefulset/lockd
# ```
#
# To move to Helm 4, put equivalent values into lockd.yaml, and run:
#
# ```sh
# helm install lockd containers/chart -f lockd.yaml --take-ownership --server-side=false
# ```

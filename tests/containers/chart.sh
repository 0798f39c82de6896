#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# chart.sh SOURCE VERSION: checks the chart's output and its refusals without a cluster, and that the plain manifests
# are current. It takes helm from PATH or else from conda-forge.
set -euo pipefail
cd "${1:?usage: chart.sh SOURCE VERSION}"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
if ! command -v helm >/dev/null; then
	timeout 300 micromamba create -q -y -p "$work/conda" --override-channels -c conda-forge kubernetes-helm >/dev/null || {
		echo "skipped: needs helm, or micromamba and a connection to conda-forge"
		exit 77
	}
	PATH=$PATH:$work/conda/bin
fi
modules=$(tests/containers/npm/install.sh --find) || true
export HOME=$work KUBECONFIG=$work/none
fail() {
	echo "FAILED: $*" >&2
	exit 1
}

# Values without certificates get insecure=true.
render() {
	local insecure=true
	[[ ! $1 =~ setup:|node:\ a|certManager:\ \{enabled ]] || insecure=false
	helm template "${RELEASE:-lockd}" containers/chart ${UPGRADE:+--is-upgrade} \
		-f <(echo "{image: a, insecure: $insecure}") -f - <<<"$1"
}

# `file` resolves an option's path to CONFIGMAP/KEY. It ignores a mount with a subPath, which the kubelet never updates.
# shellcheck disable=SC2016 # These are jq's variables.
definitions='def pod: .StatefulSet.spec.template.spec;
def option($name): .args[]? | select(startswith("--\($name)=")) | ltrimstr("--\($name)=");
def mounts($volume): [pod | .initContainers[]?, .containers[] | .name as $container | .volumeMounts[] |
	select(.name == $volume) | [$container, .mountPath, .subPath]];
def file($name): pod | .volumes[] as $volume | .containers[] | option($name) as $path | .volumeMounts[] |
	select(.name == $volume.name and .subPath == null).mountPath as $mount |
	$path | select(startswith($mount + "/")) | $volume.configMap.name + ltrimstr($mount);'

# expect VALUES CONDITION: the condition is a jq filter on the objects by kind.
expect() {
	render "$1" | /usr/bin/python3 -c 'import json, sys, yaml
json.dump({o["kind"]: o for o in yaml.safe_load_all(sys.stdin)}, sys.stdout)' |
		jq -e "$definitions $2" >/dev/null || fail "with $1, this is false: $2"
}

# refuse VALUES TEXT
refuse() {
	! render "$1" >"$work/output" 2>&1 || fail "the chart accepts $1"
	grep -qF -- "$2" "$work/output" || fail "with $1, the error lacks '$2': $(cat "$work/output")"
}

scripts/manifests.py --check
helm lint --quiet --strict --set image=a,certManager.enabled=true containers/chart
[ "$(grep -cxE "(version|appVersion): $2" containers/chart/Chart.yaml)" = 2 ] || fail "Chart.yaml lacks the version $2"

# Kubernetes cannot change these fields of a released deployment.
expect '{}' '.StatefulSet.spec | .selector == {matchLabels: {"app.kubernetes.io/name": "lockd"}} and
	.serviceName == "lockd" and .podManagementPolicy == "Parallel" and .volumeClaimTemplates ==
	[{metadata: {name: "data"}, spec: {accessModes: ["ReadWriteOnce"], resources: {requests: {storage: "1Gi"}}}}]'
expect '{}' '.StatefulSet.spec.minReadySeconds > 30 and .Service.spec.clusterIP == null and .PodMonitor == null'
RELEASE=b expect '{}' '[del(.Job) | .. | objects | .["app.kubernetes.io/name"] | values] | unique == ["b-lockd"]'
expect 'ids: null' '[pod, .Job.spec.template.spec | .securityContext | .runAsUser, .runAsGroup, .fsGroup] | unique == [null]'
# shellcheck disable=SC2016 # Kubernetes must not expand the variable either.
expect 'config: {a-b: 30000000, c: no, d: "x: $(POD)"}' \
	'pod.containers[0].env | from_entries | [.LOCKD_CONF_A_B, .LOCKD_CONF_C, .LOCKD_CONF_D] == ["30000000", "no", "x: $$(POD)"]'
drain='[(pod.containers[1] | (.env | from_entries).LOCKD_WEB_DRAIN, (.command[2] | scan("DRAIN=[0-9]+s"))), pod.containers[0].lifecycle != null]'
expect '{}' "$drain"' == ["20s", true]'
expect 'replicas: 1' "$drain"' == ["0s", false]'
expect '{podSpec: {terminationGracePeriodSeconds: 15}, tls: {setup: a}}' "$drain"' == ["5s", "DRAIN=5s", true]'
expect '{hosts: [a, b, c, d, e], clusterDomain: example}' 'pod.containers[1] | tostring |
	([scan("--host=")] | length == 16) and contains("svc.example") and (contains("cluster.local") | not)'
expect '{storage: {className: fast}, usersSecret: "1"}' \
	'.StatefulSet.spec.volumeClaimTemplates[0].spec.storageClassName == "fast" and pod.volumes[0].secret.secretName == "1"'
expect '{noAnonymous: true, redis: true}' 'pod.containers[1:] | all(.command[2] | contains(">&2; exit 64; fi;"))'
expect 'podSpec: {affinity: {nodeAffinity: {}}, imagePullSecrets: [{name: a}]}' \
	'pod.affinity == {nodeAffinity: {}} and pod.imagePullSecrets and .Job.spec.template.spec.imagePullSecrets'
expect '{redis: true, networkPolicy: {clients: [{podSelector: {}}]}}' \
	'[pod.containers[].ports[].containerPort] - [.NetworkPolicy.spec.ingress[].ports[]?.port] == [7601] and
	[.NetworkPolicy.spec.ingress[] | select(.from == null).ports[].port] == [7602, 7681, 7380]'
expect '{redis: true, podMonitor: {enabled: true, labels: {release: a}}}' '.PodMonitor.metadata.labels.release == "a" and
	[.PodMonitor.spec.podMetricsEndpoints[].port] == ([pod.containers[].ports[].name | select(endswith("metrics"))] | sort)'
for secrets in 'setup: a' 'node: a, gatewayServer: b, gatewayClient: c'; do
	expect "tls: {$secrets, nodePrincipals: ['spiffe://corp/lockd', 'a: b*']}" \
		'[pod.containers[].args[]? | select(startswith("--node-principal=")) | .[17:]] ==
		["spiffe://corp/lockd", "a: b*"]'
	expect "{tls: {$secrets}, redis: true, clientCa: {configMap: '1', key: a.pem, crlKey: b.pem}}" \
		'[file("https-ca", "https-crl", "server-ca", "server-crl")] == ["1/a.pem", "1/b.pem", "1/a.pem", "1/b.pem"]'
done
for secrets in '' 'setup: a' 'node: a, gatewayServer: b, gatewayClient: c'; do
	expect "{tls: {$secrets}, redis: true, jwt: {configMap: k, issuer: 'a: \$b', audience: c}}" \
		"[file(\"jwt-keys\"), (pod.containers[] | option(\"jwt-issuer\", \"jwt-audience\"))] ==
		[\"k/jwks.json\", \"a: \$\$b\", \"c\"]"
	expect "{tls: {$secrets}, redis: true, jwt: {issuer: 'https://a'}}" \
		'[pod.containers[] | option("jwt-keys", "jwt-issuer")] == ["-", "https://a"] and
		pod.automountServiceAccountToken == false and (pod.volumes | any(.name == "service-account")) and
		mounts("service-account") == [["lockd-web", "/var/run/secrets/kubernetes.io/serviceaccount", null]]'
	expect "{tls: {$secrets}, redis: true}" \
		'mounts("data") == [["lockd", "/var/lib/lockd", null], ["lockd-web", "/var/lib/lockd", "web"]]'
	expect "{tls: {$secrets}, redis: true, webEnv: [{name: HTTPS_PROXY, value: 'a: b'}]}" \
		'[pod.containers[] | (.env | from_entries).HTTPS_PROXY] == [null, "a: b", null]'
done
for values in '{}' 'jwt: {configMap: k, issuer: "https://a"}'; do
	expect "$values" 'tostring | contains("serviceAccountToken") | not'
done
expect '{jwt: {configMap: k}}' '(pod.containers[1] | (.args | tostring | contains("--jwt") | not) and
	any(.volumeMounts[]; . == {name: "jwt", mountPath: "/etc/lockd/jwt", readOnly: true})) and
	any(pod.volumes[]; . == {name: "jwt", configMap: {name: "k", optional: true}})'
for secrets in 'tls: {setup: a}' 'certManager: {enabled: true}'; do
	expect "{$secrets, redis: true}" 'pod | tostring | contains("--tunnels") | not'
	expect "{$secrets, redis: true, tunnels: true}" 'pod.containers[1:] | map(any(.args[]; . == "--tunnels")) == [true, false]'
done
for identity in 'jwt: {issuer: "https://a"}' 'jwt: {configMap: a}' 'clientCa: {configMap: a}'; do
	expect "{tls: {setup: a}, $identity}" 'pod.containers[-1].name == "update-users"'
done

# The container update-users delivers the files that a user file can name, and leaves the options. Its pause ends it here.
update=$(render '{tls: {setup: a}, jwt: {configMap: a}}' | /usr/bin/python3 -c 'import sys, yaml
print(*(o["spec"]["template"]["spec"]["containers"][-1]["command"][2] for o in yaml.safe_load_all(sys.stdin)
        if o["kind"] == "StatefulSet"))' | sed -E "s#([ <])/(secret|files)#\\1$work/\\2#g; s/sleep 5/exit; :/")
for files in 'users' 'ci.json company.crt user-a.crt users'; do
	mkdir -p "$work"/{hosts/pod/web,secret,files/web}
	(cd "$work/hosts/pod/web" && xargs touch <<<"options $files")
	tar -czf "$work/secret/hosts.tar.gz" -C "$work/hosts" .
	sh -ec "$update" pod
	[ "$(cd "$work/files/web" && echo *)" = "$files" ] || fail "update-users does not deliver $files"
done

expect '{}' '.Service.spec.publishNotReadyAddresses and all(.Service.spec.ports[]; .appProtocol == null)'
expect '{redis: true, tls: {setup: a}}' '[.Service.spec.ports[].appProtocol] == [null, "https", "tls"] and
	[.Service.spec.ports[] | {name: .targetPort, containerPort: .port}] - [pod.containers[].ports[]] == []'
expect '{}' '.Pod == null and .CronJob == null and .Job.spec.activeDeadlineSeconds < 300 and
	.PodDisruptionBudget.spec.selector.matchExpressions[0].key == "statefulset.kubernetes.io/pod-name"'
expect '{maintenance: true}' '.Job.spec.template.spec.containers[0].env | from_entries.MAINTENANCE == "upgrade"'
expect '{maintenance: true, skipUpdateCheck: true}' '.Job | .metadata.annotations["helm.sh/hook"] == "pre-rollback" and
	(.spec.template.spec.containers[0].env | from_entries.MAINTENANCE == "rollback")'
expect '{podLabels: {a: "1"}, podAnnotations: {b: x}, jobAnnotations: {b: z}, backup: {claim: c}}' \
	'[.StatefulSet, .Job, .CronJob.spec.jobTemplate | .spec.template.metadata | [.labels[], .annotations.b]] ==
	[["1", "lockd", "x"], ["1", "lockd-pre-upgrade", "z"], ["1", "lockd-backup", "z"]] and
	(.StatefulSet.spec.selector.matchLabels | length) == 1'
expect '{backup: {claim: c}, maintenance: true}' '.CronJob.spec.suspend and
	.NetworkPolicy.spec.ingress[2].from[0].podSelector.matchLabels == .CronJob.spec.jobTemplate.spec.template.metadata.labels'
for name in 'nameOverride: lockd-c' 'fullnameOverride: b-lockd-c'; do
	[ "$(RELEASE=b render "$name")" = "$(RELEASE=b-lockd-c render '{}')" ] || fail "an object ignores $name"
done

own='node: a, gatewayServer: b, gatewayClient: c' managed='certManager: {enabled: true}'
rules='[pod.containers[0] | option("first-rule")]'
expect "{tls: {$own, caBundle: d}, backup: {claim: e, secret: f}}" \
	'[.. | .sources? | values | .[][] | select(any(.items[]?; .path == "ca.crt")).name] == ["d", "d", "d"]'
expect "tls: {$own}" "$rules == [] and .Certificate == null"
expect "{$managed, initialRules: ['a see \$b']}" "$rules == [\"a see \$\$b\"]"
expect 'certManager: {enabled: true, users: [a, b], workloads: [subject = a c*]}' \
	"$rules"' == ["user:a see,lock", "user:b see,lock"] and .Service.spec.ports[1].appProtocol == "https" and
	(.Secret.data.users | @base64d | endswith("user = b - lockd-user-b/tls.crt lockd-user-b/tls.key\nsubject = a c*\n"))'
expect 'certManager: {enabled: true, workloads: [issuer = a b /c, jwt = app a d]}' \
	'.Secret.data.users | @base64d | endswith("\nissuer = a b /c\njwt = app a d\n")'
expect 'certManager: {enabled: true, workloads: ["claims = app a {\"b\": \"c\"}", identify = a b]}' \
	'.Secret.data.users | @base64d | endswith("\nclaims = app a {\"b\": \"c\"}\nidentify = a b\n")'
if [ -n "$modules" ]; then
	render "$managed" | tests/containers/cert_manager_schemas.sh "$modules"
else
	echo "skipped: cert-manager's schemas, because the npm packages are not installed"
fi

# The node's mode, whether it has first rules, the gateway's scheme and opt-out, and the clients of the NetworkPolicy.
security='[(pod.containers[0] | option("tls") // (.env | from_entries).LOCKD_CONF_TLS, (tostring | contains("--first-rule"))),
	(pod.containers[1] | .livenessProbe.httpGet.scheme, (.env | from_entries).LOCKD_ALLOW_PLAINTEXT),
	.NetworkPolicy.spec.ingress[1].from]'
mounts_exist='[pod.containers[].volumeMounts[].name] - [pod.volumes[].name, "data"] == []'
expect 'insecure: true' "$security"' == ["off", false, null, "1", [{podSelector: {}}]]'
for secrets in 'tls: {setup: a,' "tls: {$own," "$managed, tls: {"; do
	while read -r mode expected; do
		expect "{$secrets mode: $mode, nodePrincipals: [a]}, redis: true}" "$security == $expected and $mounts_exist and
			([pod.containers[0] | option(\"node-principal\")] != []) == (\"$mode\" == \"require\") and
			(pod | tostring | test(\"first.admin\"; \"i\") | not)"
	done <<-END
		accept ["accept", false, null, "1", [{podSelector: {}}]]
		dial ["dial", false, "HTTPS", null, [{podSelector: {}}]]
		require ["require", true, "HTTPS", null, null]
	END
done
refuse 'insecure: false' 'set insecure=true'
refuse "{$managed, insecure: true}" 'tls.mode=accept'
refuse 'tls: {mode: accept}' 'needs certificates'
refuse 'tls: {setup: a, mode: "off"}' mode
refuse '{tls: {setup: a, mode: accept}, tunnels: true}' 'finish a switch'
refuse 'config: {first-rule: a all}' 'remove it from config'
UPGRADE=1 refuse 'insecure: true' 'set networkPolicy.clients'
UPGRADE=1 expect "$(sed -n '/^insecure:/,/^networkPolicy:/p' docs/COMPATIBILITY.md)" \
	'.NetworkPolicy.spec.ingress[1].from == [{namespaceSelector: {}}]'

mkdir -p "$work/parent"/{charts,templates}
cp -r containers/chart "$work/parent/charts/lockd"
echo "{apiVersion: v2, name: parent, version: 1.0.0, dependencies: [{name: lockd, version: $2, condition: lockd.enabled}]}" \
	>"$work/parent/Chart.yaml"
echo '{global: {a: b}, nameOverride: c, lockd: {enabled: true, image: a, insecure: true, ids: false}}' >"$work/parent/values.yaml"
diff -I '^# Source' <(helm template b "$work/parent") <(RELEASE=b render 'ids: null') || fail "the subchart differs"
helm lint --quiet --set lockd.enabled=false "$work/parent" || fail "a parent cannot disable the subchart"

# After `helm upgrade --reuse-values`, a release lacks the defaults that its earlier chart did not have.
later=$(printf '%s: null\n' tunnels jwt clientCa {name,fullname}Override skipUpdateCheck podLabels jobAnnotations backup certManager initialRules \
	webEnv)
[ "$(render "$later")" = "$(render '{}')" ] || fail "the chart needs the default of a later value"
expect '{tls: {setup: a}, jwt: {configMap: a, issuer: b, audience: null}, clientCa: {configMap: c, key: null}}' \
	'[file("https-ca"), (pod.containers[] | option("jwt-audience"))] == ["c/ca.crt"]'

refuse 'image: ""' 'in your registry'
refuse 'replicaCount: 3' replicaCount
for count in 0 2 10; do refuse "replicas: $count" replicas; done
refuse 'hosts: [a, b, c, d, e, f]' hosts
refuse 'hosts: ["https://a"]' hosts
refuse 'tls: {enabled: true}' enabled
refuse 'tls: {users: [a]}' 'set tls.node'
refuse 'tls: {nodePrincipals: [a]}' 'needs TLS'
refuse 'tls: {setup: a, nodePrincipals: ["*"]}' nodePrincipals
refuse 'config: {node-principal: a}' 'remove it from config'
refuse '{tls: {setup: a}, usersSecret: b}' 'remove usersSecret'
refuse 'jwt: {issuer: "http://a"}' 'begin jwt.issuer with https://'
refuse 'webEnv: {HTTPS_PROXY: a}' webEnv
refuse 'tunnels: true' 'needs TLS'
refuse '{tunnels: "false", tls: {setup: a}}' tunnels
refuse 'jwt: {configMap: a, issuer: b, audience: ""}' audience
for name in b kubernetes.default.svc; do refuse "jwt: {configMap: a, issuer: b, audience: $name}" 'default token'; done
refuse 'jwt: {url: a}' url
refuse 'clientCa: {configMap: a}' 'needs TLS'
refuse 'clientCa: {crlKey: a}' 'set clientCa.configMap'
refuse '{tls: {setup: a}, clientCa: {configMap: a, key: ../b}}' key
refuse 'config: {data: /a}' 'remove it from config'
refuse 'podSpec: {containers: []}' 'remove it from podSpec'
refuse 'podLabels: {app.kubernetes.io/name: a}' 'remove it from podLabels'
refuse 'backup: {schedule: "@hourly"}' 'set backup.claim'
refuse 'backup: {claim: a, keep: 0}' keep
refuse 'backup: {claim: a, secret: b}' 'remove it without TLS'
refuse '{backup: {claim: a}, tls: {setup: a}}' 'set it with TLS'
refuse "{backup: {claim: a}, fullnameOverride: $(printf 'a%045d' 0)}" 'too long'
refuse "{$managed, tls: {setup: a}}" 'remove the names'
refuse "{$managed, ids: {runAsUser: 65534}}" anonymous
refuse 'certManager: {users: [a]}' 'set certManager.enabled'
refuse 'certManager: {enabled: true, users: [lockd]}' 'choose another name'
refuse '{certManager: {enabled: true, workloads: [subject = a b]}, usersSecret: c}' 'move the lines'
refuse 'tls: {setup: a, caBundle: b}' 'other values under tls'
refuse 'initialRules: [a see]' 'needs TLS'
for rule in 'a see,lock' 'a read' 'a see b/*' 'a see --max-hodl 1h' "a see 'b'"; do refuse "{$managed, initialRules: [$rule]}" initialRules; done
refuse 'fullnameOverride: a.b' 'host name'
RELEASE=a.b refuse '{}' 'host name'
echo ok

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# with_kubernetes.sh 4|6 COMMAND...: inside sandbox.sh, runs COMMAND beside a one-machine Kubernetes cluster of that IP
# version, with the images of images.py. TEST_DNS is its DNS server, and TEST_DNS_CACHE caches the answers for 30 s.
set -euo pipefail
[ "$(hostname)" = machine ] && [ "${KUBECONFIG:-}" = "$PWD/kubeconfig" ] || exit 64
if [ "$1" = 4 ]; then
	prefix=10.77.0. services=10.78.0.0/24 pods=10.79.0.0/22
	for host in 2 3; do ip address add $prefix$host dev machine0; done
else
	prefix=fd77:: services=fd78::/112 pods=fd79::/112
	for host in 1 2 3; do ip address add $prefix$host dev machine0 nodad; done
fi
shift
ip route add $services dev machine0
machine=${prefix}1 runtime=/run/test-containerd token=$(openssl rand -hex 16)
export TEST_DNS=${prefix}2 TEST_DNS_CACHE=${prefix}3
spawn() { "$@" >>"$1.log" 2>&1 & }
# As under systemd, the other processes share one CPU weight. Otherwise each of their threads would outweigh the pods.
cgroup=$(findmnt --noheadings --output TARGET --types cgroup --options cpu)/system
mkdir "$cgroup"
echo 256 >"$cgroup/cpu.shares"
echo $$ >"$cgroup/cgroup.procs"

mkdir cni
cat >cni/pods.conflist <<END
{"cniVersion": "0.4.0", "name": "pods", "plugins": [{"type": "bridge", "bridge": "pods", "isDefaultGateway": true,
 "hairpinMode": true, "ipam": {"type": "host-local", "subnet": "$pods"}}]}
END
# By default, a bridge takes the lowest MAC address of its ports, and so changes it when a pod ends.
ip link add pods address 02:00:00:00:00:01 type bridge
cat >containerd.toml <<END
version = 2
root = "$PWD/containerd"
grpc.address = "$runtime"
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/pause:1"
restrict_oom_score_adj = true
disable_apparmor = true
cni = {bin_dir = "/usr/lib/cni", conf_dir = "$PWD/cni"}
END
spawn containerd --config containerd.toml

echo "$token,admin,admin,system:masters" >tokens.csv
openssl genrsa 2048 | tee signing.key >published.keys
spawn etcd --data-dir /run/etcd --listen-client-urls http://127.0.0.1:2379 --advertise-client-urls http://127.0.0.1:2379
# The watch cache needs progress notifications that older etcd releases do not send.
# A scenario rotates the keys by changing their files and ending the process in api.pid.
while sleep 1; do
	spawn kube-apiserver --etcd-servers=http://127.0.0.1:2379 --watch-cache=false --cert-dir=api \
		--advertise-address=$machine --token-auth-file=tokens.csv --authorization-mode=RBAC \
		--service-cluster-ip-range=$services --kubelet-preferred-address-types=InternalIP \
		--service-account-issuer=https://kubernetes.default.svc.cluster.local \
		--service-account-key-file=published.keys --service-account-signing-key-file=signing.key
	echo $! >api.pid
	wait $! || true
done 2>/dev/null &
cat >"$KUBECONFIG" <<END
apiVersion: v1
kind: Config
clusters: [{name: test, cluster: {server: "https://localhost:6443", certificate-authority: $PWD/api/apiserver.crt}}]
users: [{name: test, user: {token: "$token"}}]
contexts: [{name: test, context: {cluster: test, user: test}}]
current-context: test
END
timeout 300 sh -c 'until kubectl get --raw=/readyz >/dev/null 2>&1; do sleep 1; done'
ctr --address $runtime --namespace k8s.io images import "$TEST_FILES/images.tar" >/dev/null
options=(--kubeconfig="$KUBECONFIG" --secure-port=0 --leader-elect=false)
spawn kube-controller-manager "${options[@]}" --root-ca-file=api/apiserver.crt
spawn kube-scheduler "${options[@]}"

cat >kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
containerRuntimeEndpoint: unix://$runtime
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
protectKernelDefaults: true
oomScoreAdj: 0
maxOpenFiles: $(ulimit -Hn)
cgroupDriver: cgroupfs
failSwapOn: false
failCgroupV1: false
imageGCHighThresholdPercent: 100
evictionHard: {memory.available: 100Mi}
syncFrequency: 10s
clusterDomain: cluster.local
clusterDNS: ["$TEST_DNS"]
END
spawn kubelet --config=kubelet.yaml --kubeconfig="$KUBECONFIG" --root-dir="$PWD/kubelet" --cert-dir=pki --node-ip=$machine
cat >Corefile <<END
cluster.local {
	bind $TEST_DNS
	kubernetes {
		kubeconfig $KUBECONFIG
		ttl 30
	}
	loadbalance
}
. {
	bind $TEST_DNS
	template ANY ANY {
		rcode NXDOMAIN
	}
}
. {
	bind $TEST_DNS_CACHE
	cache 30
	forward . $TEST_DNS
}
END
spawn coredns -conf Corefile

kubectl create -f - >/dev/null <<END
---
{apiVersion: storage.k8s.io/v1, kind: StorageClass, provisioner: kubernetes.io/no-provisioner, allowVolumeExpansion: true,
 metadata: {name: local, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}}
END
# Unlike hostPath volumes, local ones honour fsGroup.
for volume in $(seq 80); do
	mkdir -p "volumes/$volume/lost+found"
	cat <<END
---
{apiVersion: v1, kind: PersistentVolume, metadata: {name: "$volume"}, spec: {capacity: {storage: 2Gi},
 storageClassName: local, accessModes: [ReadWriteOnce], local: {path: $PWD/volumes/$volume},
 nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: Exists}]}]}}}}
END
done | kubectl create -f - >/dev/null
for state in create condition=Ready; do kubectl wait --for=$state node/machine --timeout=300s >/dev/null; done
spawn kube-proxy --kubeconfig="$KUBECONFIG" --conntrack-max-per-core=0 --oom-score-adj=0 --cluster-cidr=$pods
"$@"

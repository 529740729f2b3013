#!/bin/sh
# Starts a Kubernetes cluster of one node on the test machine, and returns. The programs log to logs/.
set -eu
address=10.200.0.1
services=10.96.0.0/16
# Usage: start PROGRAM ARGUMENT…
start() { "$@" < /dev/null > "logs/$1.log" 2>&1 & }
# Usage: await COMMAND…
await() { timeout 300 sh -c 'until "$@" > /dev/null 2>&1; do sleep 0.5; done' sh "$@" || { echo "timeout: $*" >&2; exit 1; }; }

ip link add node0 type bridge
ip address add $address/24 dev node0
ip link set node0 up
ip route add $services dev node0

mkdir -p kubernetes /etc/cni/net.d
cat > /etc/cni/net.d/pods.conflist << END
{ "cniVersion": "1.0.0", "name": "pods", "plugins": [
  { "type": "ptp", "ipam": { "type": "host-local", "subnet": "10.244.0.0/24", "routes": [{ "dst": "0.0.0.0/0" }] } } ] }
END
cat > kubernetes/containerd.toml << END
version = 2
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/pause:latest"
# Lowering a score would need CAP_SYS_RESOURCE.
restrict_oom_score_adj = true
cni.bin_dir = "/usr/lib/cni"
END
start containerd --config kubernetes/containerd.toml

token=$(openssl rand -hex 16)
echo "$token,admin,admin,system:masters" > kubernetes/tokens
openssl ecparam -name prime256v1 -genkey -noout -out kubernetes/accounts.key
start etcd --data-dir /run/etcd --unsafe-no-fsync
start kube-apiserver --etcd-servers http://127.0.0.1:2379 --cert-dir kubernetes --advertise-address $address \
  --service-cluster-ip-range $services --token-auth-file kubernetes/tokens --authorization-mode RBAC \
  --service-account-issuer https://kubernetes.default.svc --service-account-key-file kubernetes/accounts.key \
  --service-account-signing-key-file kubernetes/accounts.key --kubelet-preferred-address-types InternalIP --bind-address $address
cat > "$KUBECONFIG" << END
apiVersion: v1
kind: Config
current-context: test
clusters: [{ name: test, cluster: { server: 'https://$address:6443', certificate-authority: $PWD/kubernetes/apiserver.crt } }]
users: [{ name: admin, user: { token: '$token' } }]
contexts: [{ name: test, context: { cluster: test, user: admin } }]
END
chmod 600 "$KUBECONFIG"

await ctr version
ctr --namespace k8s.io images import /cache/images/kubernetes.tar > /dev/null
await curl --fail --cacert kubernetes/apiserver.crt --header "Authorization: Bearer $token" https://$address:6443/readyz

common="--kubeconfig $KUBECONFIG --leader-elect=false --secure-port 0"
start kube-controller-manager $common --root-ca-file kubernetes/apiserver.crt
start kube-scheduler $common
cat > kubernetes/kubelet.yaml << END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
address: $address
authentication: { anonymous: { enabled: true }, webhook: { enabled: false } }
authorization: { mode: AlwaysAllow }
clusterDNS: [$address]
clusterDomain: cluster.local
resolvConf: ''
failSwapOn: false
# The disk belongs to the caller, so its free space is no reason to evict pods or to delete images.
evictionHard: { nodefs.available: 0%, imagefs.available: 0% }
imageGCHighThresholdPercent: 100
# Other values would need CAP_SYS_RESOURCE.
oomScoreAdj: $(cat /proc/self/oom_score_adj)
maxOpenFiles: $(ulimit -Hn)
END
start kubelet --kubeconfig "$KUBECONFIG" --config kubernetes/kubelet.yaml --node-ip $address
# With these values, kube-proxy leaves the kernel's connection tracking as it is.
start kube-proxy --kubeconfig "$KUBECONFIG" --cluster-cidr 10.244.0.0/24 --oom-score-adj "$(cat /proc/self/oom_score_adj)" \
  --conntrack-max-per-core 0 --conntrack-tcp-timeout-established 0 --conntrack-tcp-timeout-close-wait 0
cat > kubernetes/Corefile << END
cluster.local {
  bind $address
  kubernetes {
    kubeconfig $KUBECONFIG
  }
}
. {
  bind $address
  template ANY ANY {
    rcode NXDOMAIN
  }
}
END
start coredns -conf kubernetes/Corefile

await kubectl wait --for condition=Ready node/machine --timeout 60s
await kubectl get serviceaccount default

# The chart's claims have no storage class, and bind to these volumes.
for index in 0 1 2; do
  mkdir -p /var/lib/volumes/$index
  cat << END
---
apiVersion: v1
kind: PersistentVolume
metadata: { name: volume-$index }
spec:
  capacity: { storage: 10Gi }
  accessModes: [ReadWriteOnce]
  local: { path: /var/lib/volumes/$index }
  nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions: [{ key: kubernetes.io/hostname, operator: Exists }] }] } }
END
done | kubectl create --validate=false -f - > /dev/null

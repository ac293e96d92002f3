# Installs, controls and breaks a control plane node of kubeadm. These functions run on a host.
source /rig/guest/member.sh

DATA_DIR=/var/lib/etcd
SETTINGS=/etc/kubernetes/manifests/etcd.yaml
PKI=/etc/kubernetes/pki/etcd
TLS_FLAGS=(--cacert "$PKI/ca.crt" --cert "$PKI/healthcheck-client.crt" --key "$PKI/healthcheck-client.key")

# Installs containerd, the kubelet and the images.
install_node() {
  local files=/rig/guest/kubeadm
  ln -s /rig/bin/{kubeadm,kubelet,kubectl,etcdctl} /usr/local/bin/
  mkdir -p /etc/kubernetes/manifests ~/.kube
  ln -s /etc/kubernetes/admin.conf ~/.kube/config
  install -D -m 644 "$files/containerd.toml" /etc/containerd/config.toml
  install -D -m 644 "$files/pods.conf" /etc/cni/net.d/pods.conf
  sed "s/@ADDRESS@/$ADDRESS/" "$files/kubelet.service" >/etc/systemd/system/kubelet.service
  systemctl -q enable kubelet
  systemctl -q enable --now containerd
  import_images /rig/images/*.tar
  sed -e "s/@ADDRESS@/$ADDRESS/" \
    -e "s/@KUBERNETES_TAG@/$(tag_of kube-apiserver)/" \
    -e "s/@ETCD_TAG@/$(tag_of etcd)/" \
    -e "s/@QUOTA_BYTES@/$QUOTA_BYTES/" \
    "$files/kubeadm.yaml" >~/kubeadm.yaml
}

import_images() {
  local image
  for image; do
    quietly ctr -n k8s.io images import "$image"
  done
}

tag_of() {
  ctr -n k8s.io images ls -q | sed -n "s|^localhost/$1:||p"
}

# Makes the API server of a later init_node encrypt with the given file.
use_encryption() {
  local volume="{name: keys, hostPath: $(dirname "$1"), mountPath: $(dirname "$1"), readOnly: true}"
  local flag="{name: encryption-provider-config, value: $1}"
  sed -i "s|^kind: ClusterConfiguration|&\napiServer: {extraArgs: [$flag], extraVolumes: [$volume]}|" ~/kubeadm.yaml
}

restart_api_server() {
  local pid
  pid=$(pgrep -x kube-apiserver)
  kill -KILL "$pid"
  wait_until test ! -e "/proc/$pid"
  wait_until kube get --raw /readyz
}

init_node() {
  quietly kubeadm init --config ~/kubeadm.yaml
}

# Runs the given `kubeadm join` command for a node of the control plane.
join_node() {
  quietly "$@" --control-plane --skip-phases=preflight "--apiserver-advertise-address=$ADDRESS"
}

# Runs kubectl against the API server of this node.
kube() {
  kubectl --server "https://$ADDRESS:6443" --request-timeout 10s "$@"
}

# Succeeds if the API server lists the given ConfigMap and no other one of the tests, also from its cache.
lists_only() {
  local query names
  for query in '' '?resourceVersion=0'; do
    names=$(kube get --raw "/api/v1/namespaces/default/configmaps$query" | jq -r '.items[].metadata.name' | grep ^rig-)
    echo "configmaps$query: $names"
    [ "$names" = "$1" ] || return 1
  done
}

kill_etcd() {
  pkill -KILL -x etcd || true
  wait_until is_down
}

# Stops the kubelet too, which would restart etcd.
stop_etcd() {
  systemctl stop kubelet
  kill_etcd
}

# Starts the kubelet. It does not wait for etcd.
start_etcd() {
  touch /run/etcd-start
  systemctl start kubelet
}

# Succeeds if etcd has run since start_etcd.
has_started() {
  find /var/log/pods/kube-system_etcd-* -name '*.log' -size +0 -newer /run/etcd-start | grep -q .
}

# Succeeds if the log of a unit has the given text since the last boot: has_logged UNIT TEXT
has_logged() {
  journalctl -b -u "$1" -o cat | grep -qF -- "$2"
}

add_bad_flag() {
  sed -i 's/^\( *- \)etcd$/&\n\1--no-such-flag=1/' "$SETTINGS"
}

remove_bad_flag() {
  sed -i /--no-such-flag/d "$SETTINGS"
}

# Adds a flag that Kubernetes 1.24 has removed.
break_kubelet() {
  sed -i 's/="/&--network-plugin=cni /' /var/lib/kubelet/kubeadm-flags.env
}

repair_kubelet() {
  sed -i 's/--network-plugin=cni //' /var/lib/kubelet/kubeadm-flags.env
}

break_containerd() {
  echo '[unclosed' >>/etc/containerd/config.toml
}

repair_containerd() {
  sed -i '/^\[unclosed$/d' /etc/containerd/config.toml
}

# Removes the image of etcd under its name and under its id.
remove_etcd_image() {
  local images digest
  images=$(ctr -n k8s.io images ls)
  digest=$(awk '$1 ~ "^localhost/etcd:" { print $3 }' <<<"$images")
  grep -F "$digest" <<<"$images" | cut -d' ' -f1 | xargs ctr -n k8s.io images rm
}

# Switches the static pod to etcd 3.7, and waits until that serves.
upgrade_etcd() {
  local tag
  import_images /rig/upgrade/etcd.tar
  tag=$(tag_of etcd | grep '^3\.7')
  sed "s|localhost/etcd:.*|localhost/etcd:$tag|" "$SETTINGS" >~/etcd.yaml
  mv ~/etcd.yaml "$SETTINGS"
  wait_until runs_version 3.7
  wait_until is_serving
}

runs_version() {
  ctl endpoint status -w json | jq -e --arg version "$1" '.[0].Status.version | startswith($version)'
}

# Lets all certificates of kubeadm expire, as on the first birthday of a cluster.
expire_certificates() {
  sed 's/^kind: ClusterConfiguration/&\ncertificateValidityPeriod: 1s/' ~/kubeadm.yaml >~/short.yaml
  quietly kubeadm certs renew all --config ~/short.yaml
  wait_until has_expired "$PKI/server.crt"
}

has_expired() {
  ! openssl x509 -checkend 0 -in "$1"
}

print_log() {
  local newest
  newest=$(ls -t /var/log/pods/kube-system_etcd-*/etcd/*.log | head -n 1)
  tail -n 10 "$newest" | cut -d" " -f4- | cut -c-240
}

# Creates a Deployment, and waits until its pod runs.
deploy() {
  kube create deployment "$1" --image localhost/pause:3.10.1 --dry-run=client -o json |
    jq '.spec.template.spec += {hostNetwork: true, tolerations: [{operator: "Exists"}]}' >deployment.json
  wait_until kube apply -f deployment.json
  wait_until kube wait deployment "$1" --for=condition=Available --timeout=5s
}

# Starts another etcd in a StatefulSet, with local volumes in /srv.
install_statefulset() {
  local number
  import_images /rig/etcdkit.tar
  for number in 0 1 2; do
    mkdir -p "/srv/etcd-$number"
    kube apply -f - <<END
apiVersion: v1
kind: PersistentVolume
metadata: { name: etcd-$number }
spec:
  capacity: { storage: 1Gi }
  accessModes: [ReadWriteOnce]
  claimRef: { namespace: default, name: data-etcd-$number }
  local: { path: /srv/etcd-$number }
  nodeAffinity:
    required:
      nodeSelectorTerms:
        - matchExpressions: [{ key: kubernetes.io/hostname, operator: In, values: [$HOSTNAME] }]
END
  done
  sed "s/@ETCD_TAG@/$(tag_of etcd)/" /rig/guest/kubeadm/statefulset.yaml | kube apply -f -
}

# Runs etcd's own client against a pod of that StatefulSet: pod_ctl NUMBER WORD…
pod_ctl() {
  etcdctl --endpoints "http://127.0.0.1:1237$1" "${@:2}"
}

# Succeeds if the kubelet runs, and has started etcd since the boot unless it has no manifest for it.
has_booted() {
  curl -sf http://127.0.0.1:10248/healthz || return
  [ ! -e "$SETTINGS" ] || find /var/log/pods/kube-system_etcd-* -name '*.log' -size +0 -newer /run/.panic | grep -q .
}

# Adds a static pod whose name begins like that of etcd.
add_bystander() {
  jq -n '{apiVersion: "v1", kind: "Pod", metadata: {name: "etcd-events", namespace: "kube-system"}, spec: {
    hostNetwork: true,
    containers: [{name: "etcd", image: "localhost/pause:3.10.1", command: ["pause", "bystander"]}]
  }}' >/etc/kubernetes/manifests/bystander.yaml
}

list_bystanders() {
  pgrep -xf 'pause bystander'
}

remove_bystander() {
  rm /etc/kubernetes/manifests/bystander.yaml
}

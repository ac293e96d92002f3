#!/bin/bash
# Replaces the hosts of the rig with a new cluster on h1, h2 and h3: cluster.sh systemd|kubeadm|compose
set -euo pipefail

HOSTS=(h1 h2 h3)

host() {
  "$(dirname "$0")/host.sh" "$@"
}

# Runs a command on a host, and stops at its first error.
on() {
  host run "$1" "set -e; $2"
}

on_each() {
  local name
  for name in "${HOSTS[@]}"; do
    on "$name" "$1"
  done
}

# Boots the hosts. Their commands can call the functions of guest/$1.sh.
boot() {
  local name
  host clean
  for name in "${HOSTS[@]}"; do
    host up "$name"
  done
  on_each "ln -s /rig/guest/$1.sh rig.sh"
}

start_systemd() {
  on h1 create_ca
  on h1 'scp -q ca.* h2: && scp -q ca.* h3:'
  on_each "install_etcd ${HOSTS[*]}"
  on_each start_etcd
}

start_kubeadm() {
  local name join_command
  on_each install_node
  on h1 init_node
  join_command=$(on h1 'kubeadm token create --print-join-command 2>kubeadm.log')
  for name in "${HOSTS[@]:1}"; do
    on h1 'tar -cP /etc/kubernetes/pki/{ca,sa,front-proxy-ca,etcd/ca}.*' | on "$name" 'tar -xP'
    on "$name" "join_node $join_command"
  done
}

case ${1:-} in
  systemd | kubeadm)
    boot "$1"
    "start_$1"
    on_each 'wait_until is_serving'
    ;;
  compose)
    HOSTS=(h1)
    boot compose
    on h1 'install_project h1 h2 h3; for MEMBER in h1 h2 h3; do wait_until is_serving; done'
    ;;
  *)
    echo 'usage: cluster.sh systemd|kubeadm|compose' >&2
    exit 2
    ;;
esac

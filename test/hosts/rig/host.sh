#!/bin/bash
# Controls the hosts h1 to h9:
#   host.sh up HOST            boots a host; its files outlast a power cut
#   host.sh run HOST COMMAND   runs a line of bash as root, in a process group of its own
#   host.sh cut HOST           kills all processes of a host, like a power cut
#   host.sh remove HOST        cuts the power of a host, and deletes its files
#   host.sh clean              removes all hosts, with their files, namespaces and cgroups
set -eu
source "$(dirname "$0")/settings.sh"

# The host hN has the address $SUBNET.N, on a bridge that leads nowhere else.
SUBNET=10.250.0
SWITCH=$RIG_ID-switch
BOOT_SECONDS_MAX=60
# Runs the line in $0 in a new process group, and kills that group at SIGTERM.
SUPERVISOR='
  trap "kill -KILL -- -\$!" TERM
  set -m
  bash -c "$0" bash &
  set +m
  wait $!
'

# Prints the cgroup of the rig. It lies below that of the first caller, and later callers may be in another one.
rig_cgroup() {
  local mount_point own
  if [ -s "$WORK/hosts/cgroup" ]; then
    cat "$WORK/hosts/cgroup"
    return
  fi
  if ! mount_point=$(findmnt -n -f -t cgroup2 -o TARGET); then
    echo 'the test hosts need cgroup2, which is not mounted' >&2
    return 1
  fi
  own=$(sed -n 's/^0:://p' /proc/self/cgroup)
  echo "$mount_point${own%/}/$RIG_ID"
}

# Writes the files in which a host differs from the Debian root.
create() {
  local home=$WORK/hosts/$1 number
  mkdir -p "$home"/{upper/etc,upper/usr/local/bin,work,top}
  cp -a "$DEBIAN/root/var" "$home/"
  echo "$1" >"$home/upper/etc/hostname"
  tr -d - </proc/sys/kernel/random/uuid >"$home/upper/etc/machine-id"
  echo '127.0.0.1 localhost' >"$home/upper/etc/hosts"
  for number in {1..9}; do
    echo "$SUBNET.$number h$number" >>"$home/upper/etc/hosts"
  done
  ln -s /rig/bin/etcdkit "$home/upper/usr/local/bin/"
}

# Creates the network namespace of a host, and connects it to the bridge.
connect() {
  local namespace=$RIG_ID-$1 number=${1#h}
  if [ ! -e "/run/netns/$SWITCH" ]; then
    ip netns add "$SWITCH"
    ip -n "$SWITCH" link add br0 up type bridge
  fi
  ip netns add "$namespace"
  # A fixed MAC address keeps the ARP caches of the other hosts valid after a reboot.
  ip -n "$SWITCH" link add "$1" up master br0 type veth \
    peer name eth0 address "02:00:00:00:00:0$number" netns "$namespace"
  ip -n "$namespace" address add "$SUBNET.$number/24" dev eth0
  ip -n "$namespace" link set eth0 up
}

up() {
  local home=$WORK/hosts/$1
  [ -d "$home" ] || create "$1"
  # Other hosts may be booting, and reading this file.
  [ -s "$WORK/hosts/cgroup" ] || echo "$CGROUP" >"$WORK/hosts/cgroup"
  connect "$1"
  mkdir -p "$CGROUP/$1"
  # The first unshare stays outside of the cgroup, which must hold only systemd.
  setsid -f nsenter "--net=/run/netns/$RIG_ID-$1" \
    unshare --mount --uts --ipc --pid --fork \
    sh -c 'echo 0 >"$0/cgroup.procs" && exec unshare --cgroup "$@"' "$CGROUP/$1" "$SCRIPTS/boot.sh" "$1" \
    </dev/null >"$home/boot.log" 2>&1
  until (run "$1" systemctl -q is-active ssh) </dev/null 2>/dev/null; do
    if ((SECONDS > BOOT_SECONDS_MAX)); then
      echo "$1 did not boot in $BOOT_SECONDS_MAX s" >&2
      cat "$home/boot.log" >&2
      return 1
    fi
    sleep 0.2
  done
}

run() {
  local cgroup=$CGROUP/$1 init launcher
  if ! read -r init 2>/dev/null <"$cgroup/init.scope/cgroup.procs"; then
    echo "$1 is down" >&2
    exit 255
  fi
  shift
  # A process group spans pid namespaces, so `kill 0` in the caller's group would reach processes of the machine.
  if [[ -t 0 && -t 1 && -t 2 ]]; then
    # An interactive shell needs a controlling terminal, so the command gets one of its own.
    launcher=(env SHELL=/bin/bash script --quiet --return /dev/null --command)
  else
    launcher=(setsid bash -c "$SUPERVISOR")
  fi
  # The command joins the host's cgroup, so that a power cut ends it too.
  mkdir -p "$cgroup/operator"
  echo 0 >"$cgroup/operator/cgroup.procs"
  exec env -i HOME=/root LANG=C.UTF-8 PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin \
    nsenter -t "$init" --mount --uts --ipc --net --pid --cgroup \
    setpriv --bounding-set "$DROPPED" --pdeathsig TERM \
    "${launcher[@]}" "cd; [ ! -e rig.sh ] || source rig.sh; $*"
}

cut() {
  local cgroup=$CGROUP/$1
  if [ -d "$cgroup" ]; then
    while grep -q 'populated 1' "$cgroup/cgroup.events"; do
      echo 1 >"$cgroup/cgroup.kill"
      sleep 0.1
    done
    find "$cgroup" -depth -type d -delete
  fi
  if [ -e "/run/netns/$RIG_ID-$1" ]; then
    # The link is missing if the boot was interrupted.
    ip -n "$SWITCH" link delete "$1" 2>/dev/null || true
    ip netns delete "$RIG_ID-$1"
  fi
}

remove() {
  cut "$1"
  rm -rf --one-file-system "$WORK/hosts/$1"
}

clean() {
  local name
  for name in h{1..9}; do
    cut "$name"
  done
  [ ! -e "/run/netns/$SWITCH" ] || ip netns delete "$SWITCH"
  [ ! -d "$CGROUP" ] || rmdir "$CGROUP"
  rm -rf --one-file-system "$WORK/hosts"
}

CGROUP=$(rig_cgroup)
if [[ $CGROUP != /*/"$RIG_ID" ]]; then
  echo "$WORK/hosts/cgroup does not name the cgroup of this rig" >&2
  exit 1
fi
case ${1:-}:${2:-} in
  up:h[1-9] | run:h[1-9] | cut:h[1-9] | remove:h[1-9] | clean:)
    "$@"
    ;;
  *)
    sed -n '2,7s/^# //p' "$0" >&2
    exit 2
    ;;
esac

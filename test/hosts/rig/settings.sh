# Defines the paths and names of a rig. The other scripts source this file.

if [ "$EUID" != 0 ]; then
  echo 'the test hosts need root, because they use namespaces, mounts and cgroups' >&2
  exit 2
fi

SCRIPTS=$(dirname "$(realpath "${BASH_SOURCE[0]}")")
PROJECT=$(realpath "$SCRIPTS/../../..")

# Packages of the Debian root. A change of the list builds a new root.
PACKAGES=(
  systemd systemd-sysv dbus iproute2 iptables procps openssl curl jq acl strace openssh-server openssh-client
  containerd runc containernetworking-plugins docker.io docker-compose podman busybox-static
)
KUBERNETES_VERSION=1.34.3
RCLONE_VERSION=1.73

# Downloads, which all rigs share. They are outside of test/, because other tools walk that folder.
CACHE=$(realpath -m "${ETCDKIT_HOSTS_CACHE:-$PROJECT/.hosts}")
DEBIAN=$CACHE/debian-$(sha256sum <<<"${PACKAGES[*]}" | head -c 8)
KUBERNETES=$CACHE/kubernetes-$KUBERNETES_VERSION
RCLONE=$CACHE/rclone-$RCLONE_VERSION

# Files of this rig. Each host mounts SHARE as /rig, read-only.
WORK=$CACHE/rigs/${ETCDKIT_HOSTS_TAG:-default}
SHARE=$WORK/share
# Name of the rig's cgroup, and prefix of its network namespaces.
RIG_ID=etcdkit-$(sha256sum <<<"$WORK" | head -c 8)

# Capabilities that no process of a host has, because they act on the whole machine.
DROPPED=-sys_module,-sys_time,-sys_rawio,-sys_boot,-syslog,-audit_control,-audit_read,-mac_admin,-wake_alarm

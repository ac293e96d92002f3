# Installs the given packages in a new Debian root. build.sh runs this file inside the root.
set -eu
export DEBIAN_FRONTEND=noninteractive

# No package may start a service here.
printf '#!/bin/sh\nexit 101\n' >/usr/sbin/policy-rc.d
chmod +x /usr/sbin/policy-rc.d
echo force-unsafe-io >/etc/dpkg/dpkg.cfg.d/fast
apt-get update
apt-get install -y --no-install-recommends "$@"
apt-get clean
apt-get install -y --no-install-recommends --download-only etcd-server etcd-client
rm /usr/sbin/policy-rc.d

# Each cluster enables the engine that it needs.
systemctl -q disable containerd docker.service docker.socket
# These units act on the machine's kernel, disks or console, or need a network.
systemctl -q mask \
  systemd-sysctl systemd-modules-load systemd-binfmt systemd-pstore systemd-random-seed \
  systemd-journald-audit.socket sys-kernel-debug.mount sys-kernel-tracing.mount \
  sys-fs-fuse-connections.mount dev-hugepages.mount getty.target console-getty \
  apt-daily.timer apt-daily-upgrade.timer fstrim.timer e2scrub_all.timer e2scrub_reap

# All hosts have the same key, so root can log in from one to another.
install -d -m 700 /root/.ssh
ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/id_ed25519
cp /root/.ssh/id_ed25519.pub /root/.ssh/authorized_keys
printf 'StrictHostKeyChecking accept-new\nLogLevel error\n' >/root/.ssh/config

rm -f /var/lib/dbus/machine-id
: >/etc/resolv.conf

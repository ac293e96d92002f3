#!/bin/bash
# Mounts the file systems of a host, and becomes its systemd: boot.sh NAME
# host.sh runs this script as process 1 of new namespaces.
set -eu
source "$(dirname "$0")/settings.sh"

if [ $$ != 1 ]; then
  echo 'boot.sh needs namespaces of its own' >&2
  exit 1
fi

cd "$WORK/hosts/$1"
mount -t overlay -o "lowerdir=$DEBIAN/root,upperdir=upper,workdir=work" overlay top
# /var is a plain directory, because the container engines cannot put their overlays on an overlay.
mount --bind var top/var
cd top
mkdir -p rig old
mount --bind -o ro "$SHARE" rig
mount -t tmpfs -o mode=755 tmpfs run
hostname "$1"

# Only the sysctls of this network namespace are writable.
mount -t proc proc proc
mount --bind proc/sys proc/sys
mount --bind proc/sys/net proc/sys/net
mount -o remount,bind,ro proc/sys
if [ -e proc/sysrq-trigger ]; then
  mount --bind -o ro /dev/null proc/sysrq-trigger
fi
# The kubelet fails unless it can set these machine-wide sysctls, so it gets plain files.
for key in vm/{overcommit_memory,panic_on_oom} kernel/{panic,panic_on_oops,keys/root_maxkeys,keys/root_maxbytes}; do
  copy=run/.${key##*/}
  cat "proc/sys/$key" >"$copy"
  mount --bind "$copy" "proc/sys/$key"
done
mount -t sysfs -o ro sysfs sys
mount -t cgroup2 cgroup2 sys/fs/cgroup

# The host sees neither the disks nor the kernel log of the machine.
mount -t tmpfs -o mode=755 tmpfs dev
cp -a /dev/{null,zero,full,random,urandom,tty} dev/
mkdir dev/{pts,shm}
mount -t devpts -o newinstance,ptmxmode=666,gid=5 devpts dev/pts
ln -s pts/ptmx dev/ptmx
ln -s null dev/kmsg

pivot_root . old
umount -l /old
mount --make-rshared /
exec env -i container=rig setpriv --bounding-set "$DROPPED" /lib/systemd/systemd

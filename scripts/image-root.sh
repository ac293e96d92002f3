#!/bin/sh
# Fills the root file system of the image from Debian's packages: image-root.sh ARCHIVE ROOT.
# ARCHIVE is the result of `npm run build:binary`. The Dockerfile and image.mjs both run this script.
set -eu
umask 022
archive=$(realpath "$1")
mkdir -p "$2"
root=$(realpath "$2")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

packages='libc6 libstdc++6 libgcc-s1 busybox util-linux'
apt-get download $packages || { apt-get update && apt-get download $packages; }
# Vulnerability scanners read the package versions from status.d.
for folder in bin dev etc proc tmp usr/bin usr/local/bin usr/share/doc/etcdkit var/lib/dpkg/status.d; do
  mkdir -p "$root/$folder"
done
for package in $packages; do
  dpkg-deb -f "$package"_*.deb >"$root/var/lib/dpkg/status.d/$package"
  if [ "$package" = util-linux ]; then dpkg-deb -x "$package"_*.deb .; else dpkg-deb -x "$package"_*.deb "$root"; fi
done
rm -rf "$root"/usr/lib/*/gconv "$root/usr/share/man"

# etcdkit locks a database with flock(1). BusyBox provides the shell for `bundle create` and for scheduled jobs.
cp --parents usr/bin/flock usr/share/doc/util-linux/copyright "$root"
for applet in $("$root/bin/busybox" --list); do
  [ -e "$root/bin/$applet" ] || [ -e "$root/usr/bin/$applet" ] || ln -s busybox "$root/bin/$applet"
done

tar -xzf "$archive" --no-same-owner --strip-components=1
mv etcdkit "$root/usr/local/bin/"
mv LICENSE THIRD-PARTY.txt "$root/usr/share/doc/etcdkit/"
printf 'root:x:0:0::/:/bin/sh\netcdkit:x:65532:65532::/:/bin/sh\n' >"$root/etc/passwd"
printf 'root:x:0:\netcdkit:x:65532:\n' >"$root/etc/group"
chmod 1777 "$root/tmp"

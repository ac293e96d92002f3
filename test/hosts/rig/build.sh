#!/bin/bash
# Builds the files that the hosts need, and caches the downloads. The checkout must be built.
# Running hosts see the new programs at once.
set -euo pipefail
source "$(dirname "$0")/settings.sh"

CHECKOUT=${ETCDKIT_HOSTS_CHECKOUT:-$PROJECT}
ORACLES=${ETCDKIT_ORACLE_CACHE:-$PROJECT/test/oracle/.cache}

log() {
  echo "[hosts] $*" >&2
}

# Installs the Debian packages of the programs that this machine lacks.
install_tools() {
  local -A package_of=([debootstrap]=debootstrap [ip]=iproute2 [jq]=jq [cc]=build-essential)
  local program missing=()
  for program in "${!package_of[@]}"; do
    command -v "$program" >/dev/null || missing+=("${package_of[$program]}")
  done
  [ ${#missing[@]} -gt 0 ] || return 0
  log "installing ${missing[*]}"
  apt-get update -qq
  DEBIAN_FRONTEND=noninteractive apt-get install -qq --no-install-recommends "${missing[@]}"
}

# Fills a folder of the cache unless it exists: cached FOLDER FUNCTION. An interrupted build counts as missing.
cached() {
  local folder=$1 staging=$1.new
  [ ! -d "$folder" ] || return 0
  log "building $folder; the output is in $folder.log"
  rm -rf --one-file-system "$staging"
  mkdir "$staging"
  "$2" "$staging" >"$folder.log" 2>&1
  mv "$staging" "$folder"
}

# Writes a Debian root and etcd's packages. Each host installs these itself, so that their scripts run.
build_debian() {
  local root=$1/root mirror
  local isolated=(unshare --mount --pid --fork --kill-child)
  apt-get update -qq
  mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | sed -n 1p)
  "${isolated[@]}" debootstrap --variant=minbase bookworm "$root" "$mirror"
  "${isolated[@]}" --root "$root" --mount-proc bash -c "$(<"$SCRIPTS/debian.sh")" debian.sh "${PACKAGES[@]}"
  mkdir "$1/debs"
  mv "$root"/var/cache/apt/archives/*.deb "$1/debs/"
}

# Writes the programs of a node and the images of the control plane.
build_kubernetes() {
  local prefix=$1/conda part
  micromamba create -y -q -p "$prefix" -c conda-forge kubernetes-{server,node,client}="$KUBERNETES_VERSION"
  mkdir "$1"/{bin,images}
  cp -L "$prefix"/bin/{kubeadm,kubelet,kubectl} "$1/bin/"
  for part in kube-{apiserver,controller-manager,scheduler}; do
    write_image "$1/images" "$part" "v$KUBERNETES_VERSION" "$prefix/bin/$part"
  done
  cc -static -o "$prefix/pause" "$SCRIPTS/pause.c"
  write_image "$1/images" pause 3.10.1 "$prefix/pause"
  rm -r "$prefix"
}

# Writes rclone, which is the server of S3.
build_rclone() {
  micromamba create -y -q -p "$1/conda" -c conda-forge rclone="$RCLONE_VERSION"
  install -D -t "$1/bin" "$1/conda/bin/rclone"
  rm -r "$1/conda"
}

# Prints the shared libraries of programs. ldd calls the programs of Kubernetes static, but they need the loader.
# Debian's libraries come first, because an image does not search the folder of another compiler.
libraries_of() {
  local -x LD_LIBRARY_PATH=/lib/$HOSTTYPE-linux-gnu
  { ldd /bin/true && ldd "$@" || true; } 2>/dev/null | grep -oP '\s\K/[^ ]*'
}

# Writes an image with one program and no shell, for Docker and containerd: write_image FOLDER NAME TAG PROGRAM
write_image() {
  local name=$2 tag=$3 program=$4
  local staging=$1/$name.new library digest
  install -D "$program" "$staging/root/usr/local/bin/$name"
  install -d -m 1777 "$staging/root/tmp"
  for library in $(libraries_of "$staging"/root/usr/local/bin/*); do
    install -D "$library" "$staging/root$library"
  done
  tar -cf "$staging/layer.tar" -C "$staging/root" .
  digest=$(sha256sum <"$staging/layer.tar" | head -c 64)
  jq -n --arg name "$name" --arg layer "sha256:$digest" --arg arch "$(dpkg --print-architecture)" '{
    architecture: $arch,
    os: "linux",
    config: {Env: ["PATH=/usr/local/bin"], Cmd: ["/usr/local/bin/\($name)"]},
    rootfs: {type: "layers", diff_ids: [$layer]}
  }' >"$staging/config.json"
  jq -n --arg tag "localhost/$name:$tag" '[
    {Config: "config.json", RepoTags: [$tag], Layers: ["layer.tar"]}
  ]' >"$staging/manifest.json"
  tar -cf "$1/$name.tar" -C "$staging" manifest.json config.json layer.tar
  rm -r "$staging"
}

# Writes an image of etcd: write_etcd_image FOLDER VERSION
write_etcd_image() {
  local program=$ORACLES/$2/oracle release
  node "$PROJECT/dist/test/oracle/build.js" "$2"
  release=$("$program" etcd --version | sed -n 's/^etcd Version: //p')
  write_image "$1" etcd "$release-0" "$program"
}

# Shares etcd and etcdctl 3.6, and an image of etcd. That of 3.7 lies apart, because the nodes import all other images.
share_etcd() {
  local version
  write_etcd_image "$SHARE/images" 3.6
  write_etcd_image "$SHARE/upgrade" 3.7
  install "$ORACLES/3.6/oracle" "$SHARE/bin/etcd"
  ln -f "$SHARE/bin/etcd" "$SHARE/bin/etcdctl"
  node "$PROJECT/dist/test/oracle/build.js" 3.5
  for version in 3.5 3.6 3.7; do
    install -D "$ORACLES/$version/oracle" "$SHARE/upgrade/$version/oracle"
  done
}

# Shares the release archive, and the binary in it.
share_etcdkit() {
  local name
  name=etcdkit-$(jq -r .version "$CHECKOUT/package.json")-linux-$(node -p process.arch)
  (cd "$CHECKOUT" && node scripts/binary.mjs "${name##*-}" --fast)
  rm -f "$SHARE"/release/*
  install -D -m 644 -t "$SHARE/release" "$CHECKOUT/release/"{"$name.tar.gz",SHA256SUMS}
  install "$CHECKOUT/release/$name/etcdkit" "$SHARE/bin/etcdkit"
}

# Shares an image with the programs of the released one. It lies apart too.
share_etcdkit_image() {
  local root=$SHARE/etcdkit.new/root applet
  install -D -t "$root/usr/local/bin" "$DEBIAN"/root/usr/bin/{busybox,flock}
  for applet in sleep tar gzip; do
    ln -sf busybox "$root/usr/local/bin/$applet"
  done
  write_image "$SHARE" etcdkit "$(jq -r .version "$PROJECT/package.json")" "$SHARE/bin/etcdkit"
}

mkdir -p "$SHARE"
# Another rig may be filling the same cache.
exec {lock}>"$CACHE/lock"
flock "$lock"

if [[ ! -d $KUBERNETES || ! -d $RCLONE ]] && ! command -v micromamba >/dev/null; then
  log 'cannot download Kubernetes and rclone: micromamba is not installed'
  exit 1
fi
install_tools
cached "$DEBIAN" build_debian
cached "$KUBERNETES" build_kubernetes
cached "$RCLONE" build_rclone
cp -alf "$DEBIAN/debs" "$KUBERNETES"/{bin,images} "$SHARE/"
cp -alf "$RCLONE/bin" "$SHARE/"
cp -r "$SCRIPTS/guest" "$SHARE/"
share_etcd
share_etcdkit
share_etcdkit_image

# Installs, controls and breaks three members in one project of Compose. These functions run on h1, for MEMBER.
# With MEMBER=all, etcdkit selects none.
source /rig/guest/member.sh

MEMBER=${MEMBER:-h1}
CONTAINER=app_${MEMBER}_1
DATA_DIR=/var/lib/docker/volumes/app_$MEMBER/_data/data
SETTINGS=~/app/docker-compose.yml
SELECTION=(--installation "$CONTAINER")
[ "$MEMBER" != all ] || SELECTION=()
ETCD_USER=1001

# Selects this member. Pasted commands run in another shell, and must select it themselves.
etcdkit() {
  if [[ $1 =~ ^(doctor|member|backup)$ && ! $* =~ --(facts|installation) ]]; then
    command etcdkit "$@" "${SELECTION[@]}"
  else
    command etcdkit "$@"
  fi
}

compose() {
  quietly docker-compose -f "$SETTINGS" "$@"
}

inspect() {
  docker inspect --format "$1" "$CONTAINER"
}

# The names of the members are also those of other hosts, which only the network of the project overrides.
install_project() {
  local name
  mkdir -p /etc/docker ~/app
  echo '{"exec-opts": ["native.cgroupdriver=cgroupfs"]}' >/etc/docker/daemon.json
  # The hosts have no cgroup controllers.
  printf '[containers]\npids_limit = 0\n' >/etc/containers/containers.conf
  systemctl -q enable --now containerd docker
  quietly docker load -i /rig/images/etcd.tar
  echo services: >"$SETTINGS"
  for name; do
    cat >>"$SETTINGS" <<END
  $name:
    image: $(docker images localhost/etcd --format '{{.Repository}}:{{.Tag}}')
    user: '$ETCD_USER'
    restart: always
    volumes: ['$name:/volume']
    ports: ['${name#h}2379:2379']
    env_file: $name.env
    command: [etcd, --name=$name, --data-dir=/volume/data]
END
    cat >~/app/"$name.env" <<END
ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:2379
ETCD_ADVERTISE_CLIENT_URLS=http://$name:2379
ETCD_LISTEN_PEER_URLS=http://0.0.0.0:2380
ETCD_INITIAL_ADVERTISE_PEER_URLS=http://$name:2380
ETCD_INITIAL_CLUSTER=h1=http://h1:2380,h2=http://h2:2380,h3=http://h3:2380
ETCD_QUOTA_BACKEND_BYTES=$QUOTA_BYTES
END
  done
  printf '%s\n' volumes: "${@/*/  &:}" >>"$SETTINGS"
  compose up --no-start
  chown "$ETCD_USER" /var/lib/docker/volumes/app_*/_data
  compose start
}

# Imports an image with etcd and a shell into an engine. Its script start.sh runs etcd as a child.
import_shell_image() {
  local root library
  root=$(mktemp -d)
  install -D /rig/bin/etcd "$root/bin/etcd"
  install /usr/bin/busybox "$root/bin/sh"
  printf '#!/bin/sh\netcd --name "$HOSTNAME" "$@" &\ntrap "kill $!; wait; exit" TERM\nwait $!\n' >"$root/start.sh"
  chmod 755 "$root" "$root/start.sh"
  for library in $(ldd /rig/bin/etcd | grep -oP '\s\K/[^ ]*'); do
    install -D "$library" "$root$library"
  done
  tar -C "$root" -c . | quietly "$1" import - localhost/shell:latest
}

ctl() {
  /rig/bin/etcdctl --endpoints "http://127.0.0.1:${MEMBER#h}2379" "$@"
}

is_down() {
  [ "$(inspect '{{.State.Pid}}')" = 0 ]
}

stop_etcd() {
  quietly docker stop "$CONTAINER"
}

# Starts etcd, in a new container if its settings have changed.
start_etcd() {
  compose up --detach "$MEMBER"
}

has_started() {
  [ "$(inspect '{{.RestartCount}}')" != 0 ]
}

add_bad_flag() {
  sed -i "s/--name=$MEMBER,/& --no-such-flag=1,/" "$SETTINGS"
}

remove_bad_flag() {
  sed -i 's/ --no-such-flag=1,//' "$SETTINGS"
  compose up --no-start "$MEMBER"
}

print_log() {
  docker logs --tail 10 "$CONTAINER" 2>&1 | cut -c-240
}

# Installs, controls and breaks Debian's etcd with TLS. These functions run on a host.
source /rig/guest/member.sh

DATA_DIR=/var/lib/etcd/default
SETTINGS=/etc/default/etcd
TLS_FLAGS=(--cacert /etc/etcd/ca.crt --cert /etc/etcd/member.crt --key /etc/etcd/member.key)
NEW_KEY=(-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes)

create_ca() {
  quietly openssl req -x509 "${NEW_KEY[@]}" -subj /CN=ca -days 3650 -keyout ~/ca.key -out ~/ca.crt
}

# Signs this member's certificate for the given number of days. With -1, it has already expired.
issue_certificate() {
  quietly openssl x509 -req -in ~/member.csr -copy_extensions copy \
    -CA ~/ca.crt -CAkey ~/ca.key -days "$1" -out /etc/etcd/member.crt
}

install_certificates() {
  mkdir -p /etc/etcd
  cp ~/ca.crt /etc/etcd/
  quietly openssl req "${NEW_KEY[@]}" -subj "/CN=$HOSTNAME" -keyout /etc/etcd/member.key -out ~/member.csr \
    -addext "subjectAltName=IP:$ADDRESS,IP:127.0.0.1" \
    -addext extendedKeyUsage=serverAuth,clientAuth
  issue_certificate 365
  chown -R etcd: /etc/etcd
}

# Installs etcd as a stopped member of a new cluster of the given hosts.
install_etcd() {
  local name address cluster=
  for name; do
    read -r address _ < <(getent hosts "$name")
    cluster+=,$name=https://$address:2380
  done
  # The package starts a cluster of one member.
  quietly dpkg -i /rig/debs/*.deb
  stop_etcd
  rm -r "$DATA_DIR"
  install_certificates
  cat >>"$SETTINGS" <<END
ETCD_LISTEN_CLIENT_URLS="https://$ADDRESS:2379,https://127.0.0.1:2379"
ETCD_ADVERTISE_CLIENT_URLS="https://$ADDRESS:2379"
ETCD_LISTEN_PEER_URLS="https://$ADDRESS:2380"
ETCD_INITIAL_ADVERTISE_PEER_URLS="https://$ADDRESS:2380"
ETCD_INITIAL_CLUSTER="${cluster#,}"
ETCD_INITIAL_CLUSTER_STATE="new"
ETCD_QUOTA_BACKEND_BYTES=$QUOTA_BYTES
ETCD_CERT_FILE=/etc/etcd/member.crt
ETCD_KEY_FILE=/etc/etcd/member.key
ETCD_TRUSTED_CA_FILE=/etc/etcd/ca.crt
ETCD_CLIENT_CERT_AUTH=true
ETCD_PEER_CERT_FILE=/etc/etcd/member.crt
ETCD_PEER_KEY_FILE=/etc/etcd/member.key
ETCD_PEER_TRUSTED_CA_FILE=/etc/etcd/ca.crt
ETCD_PEER_CLIENT_CERT_AUTH=true
END
}

stop_etcd() {
  systemctl stop etcd
}

# Starts etcd. It does not wait, because the unit becomes active only with a quorum.
start_etcd() {
  last_start >/run/etcd-start
  systemctl start --no-block etcd
}

last_start() {
  systemctl show --value -p ExecMainStartTimestampMonotonic etcd
}

# Succeeds if etcd has run since start_etcd.
has_started() {
  local state
  state=$(systemctl show --value -p SubState etcd)
  [ "$(last_start)" != "$(</run/etcd-start)" ] && { [ "$state" != start ] || pidof -q etcd; }
}

# Replaces the program of etcd, as a package does: install_release 3.6
install_release() {
  printf '#!/bin/sh\nexec /rig/upgrade/%s/oracle etcd "$@"\n' "$1" >/usr/bin/etcd.new
  chmod 755 /usr/bin/etcd.new
  mv /usr/bin/etcd.new /usr/bin/etcd
}

# Writes keys through any member for at most 20 minutes, and lists the acknowledged ones in ~/acknowledged.
write_keys() {
  local urls key
  urls=$(ctl member list -w json | jq -r '[.members[].clientURLs[0]] | join(",")')
  for key in /writer/{1..12000}; do
    /rig/bin/etcdctl "${TLS_FLAGS[@]}" --endpoints "$urls" put "$key" x && echo "$key" >>~/acknowledged
    sleep 0.1
  done
}

start_writer() {
  quietly systemd-run --unit writer -p RuntimeMaxSec=20min --setenv HOME="$HOME" --working-directory "$HOME" \
    bash -c 'source rig.sh; write_keys'
}

# Prints the acknowledged keys.
stop_writer() {
  systemctl stop writer
  cat ~/acknowledged
}

add_bad_flag() {
  echo 'DAEMON_ARGS="--no-such-flag=1"' >>"$SETTINGS"
}

remove_bad_flag() {
  sed -i /--no-such-flag/d "$SETTINGS"
}

print_log() {
  journalctl -u etcd -o cat -n 15
}

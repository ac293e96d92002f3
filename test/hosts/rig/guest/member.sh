# Defines the probes and faults that are the same for each installation. These functions run on a host.
# The file of the installation sets DATA_DIR and TLS_FLAGS, and defines stop_etcd, start_etcd and has_started.

ADDRESS=$(hostname -i)
# Quota of each member. It is small, so that a test can fill it without a restart.
QUOTA_BYTES=$((32 * 1024 * 1024))
# The kubelet takes up to 70 s to start etcd.
WAIT_SECONDS=150
# The flags that select this member on its host.
SELECTION=()

# Repeats a command until it succeeds. Fails after WAIT_SECONDS, with the last output.
wait_until() {
  local deadline=$((SECONDS + WAIT_SECONDS)) output
  until output=$("$@" 2>&1); do
    if ((SECONDS > deadline)); then
      echo "$HOSTNAME: \`$*\` still fails after $WAIT_SECONDS s: $output" >&2
      return 1
    fi
    sleep 0.5
  done
}

# Runs a command, and prints the end of its output only if it fails.
quietly() {
  local output
  if ! output=$("$@" 2>&1); then
    tail -n 20 <<<"$output" >&2
    return 1
  fi
}

# Runs etcd's own client against this member.
ctl() {
  /rig/bin/etcdctl "${TLS_FLAGS[@]}" --endpoints https://127.0.0.1:2379 "$@"
}

# Runs the transaction in the given file.
commit() {
  ctl txn <"$1"
}

# Succeeds if this member serves a read through its quorum.
is_serving() {
  ctl --command-timeout 2s get /probe
}

is_down() {
  ! pidof -q etcd
}

# Succeeds if etcd has run and exited since start_etcd.
has_failed() {
  has_started && is_down
}

# Prints the SHA-256 of the database in each given member directory.
hash_databases() {
  local member
  for member; do
    sha256sum <"$member/snap/db"
  done
}

# Overwrites each page of the database that holds the given key with zeros. etcd must be stopped.
zero_pages() {
  local database=$DATA_DIR/member/snap/db offsets offset
  offsets=$(grep -obUaF "$1" "$database" | cut -d: -f1)
  [ -n "$offsets" ]
  for offset in $offsets; do
    dd if=/dev/zero of="$database" bs=4096 seek=$((offset / 4096)) count=1 conv=notrunc status=none
  done
}

# Drops all packets to the given hosts, until reconnect.
disconnect() {
  local name address
  for name; do
    read -r address _ < <(getent hosts "$name")
    ip route add blackhole "$address"
  done
}

reconnect() {
  ip route flush type blackhole
}

# Makes this member the leader.
take_leadership() {
  local members id endpoints
  members=$(ctl member list -w simple)
  id=$(awk -F ', ' -v name="$HOSTNAME" '$3 == name { print $1 }' <<<"$members")
  endpoints=$(awk -F ', ' '{ print $5 }' <<<"$members" | paste -sd,)
  /rig/bin/etcdctl "${TLS_FLAGS[@]}" --endpoints "$endpoints" move-leader "$id"
}

# Deletes the data of this member. etcd must be stopped.
wipe_member() {
  rm -r "$DATA_DIR/member"
}

# Moves the data to a file system of its own, and fills that. etcd must be stopped.
# Each step is checked, because the caller may not have `set -e`, and /var is on the disk of the machine.
fill_disk() {
  local free_bytes
  mv -T /var/lib/etcd /var/lib/etcd.moved || return
  if ! { mkdir /var/lib/etcd && mount -t tmpfs -o size=1g tmpfs /var/lib/etcd && mountpoint -q /var/lib/etcd; }; then
    mv -T /var/lib/etcd.moved /var/lib/etcd
    echo 'cannot mount a tmpfs on /var/lib/etcd; nothing was filled' >&2
    return 1
  fi
  cp -a /var/lib/etcd.moved/. /var/lib/etcd/ || return
  rm -r /var/lib/etcd.moved || return
  rm -f "$DATA_DIR"/member/wal/*.tmp
  free_bytes=$(df -B1 --output=avail /var/lib/etcd | tail -n 1)
  fallocate -l $((free_bytes)) /var/lib/etcd/ballast
}

free_disk() {
  rm /var/lib/etcd/ballast
}

# Shrinks the file system of fill_disk to the files on it.
fit_disk() {
  mount -o "remount,size=$(($(df -B1 --output=used /var/lib/etcd | tail -n 1)))" /var/lib/etcd
}

# Moves the data back from the file system of fill_disk, which a power cut would lose. etcd must be stopped.
restore_disk() {
  cp -a /var/lib/etcd /var/lib/etcd.moved
  umount /var/lib/etcd
  mv -T /var/lib/etcd.moved /var/lib/etcd
}

# Succeeds if more than half of the database is free pages. etcd releases them only at a later commit.
is_mostly_free() {
  ctl put /probe x
  ctl endpoint status -w json | jq -e '.[0].Status | .dbSizeInUse * 2 < .dbSize'
}

# Overwrites one key until its history has filled the quota. Fails after four times as many bytes.
# With a prefix, it writes new keys under that instead, and first drops all history and free pages.
fill_quota() {
  local sent_bytes=0 key=/ballast value_bytes=$((1024 * 1024))
  if (($# > 0)); then
    # etcd rewrites the last leaf at each commit, so large values leave many free pages.
    value_bytes=100000
    ctl put /probe x
    ctl compaction --physical "$(ctl get /probe -w fields | awk '$1 == "\"Revision\"" { print $3 }')"
    ctl defrag --cluster
  fi
  until ctl alarm list | grep -q NOSPACE; do
    if ((sent_bytes > 4 * QUOTA_BYTES)); then
      echo "there is no NOSPACE alarm after $sent_bytes bytes" >&2
      return 1
    fi
    (($# == 0)) || key=$1$sent_bytes
    head -c "$value_bytes" /dev/zero | ctl put "$key" &>/dev/null || true
    sent_bytes=$((sent_bytes + value_bytes))
  done
}

# Makes 40 writes, while each sync of this member takes 50 ms longer.
slow_writes() {
  local pid tracer count
  pid=$(systemctl show -p MainPID --value etcd)
  strace -f -qq -o /dev/null -e trace=fdatasync -e inject=fdatasync:delay_enter=50000 -p "$pid" &
  tracer=$!
  wait_until grep -q "TracerPid:.$tracer" "/proc/$pid/status"
  for count in {1..40}; do ctl put /probe "$count"; done
  kill "$tracer"
  wait "$tracer" || true
}

# Runs a `member` command, and sends it a signal when it reports the start of a step. Fails if it never does.
#   kill_at STEP SIGNAL COMMAND…
kill_at() (
  local output pid line cpu
  # This shell has real-time priority on the only CPU of the command, so the command stands still while it reads a line.
  cpu=$(grep -oP 'Cpus_allowed_list:\s*\K\d+' /proc/self/status)
  taskset --cpu-list --pid "$cpu" "$BASHPID" >/dev/null
  chrt --fifo --reset-on-fork --pid 1 "$BASHPID"
  exec {output}< <(exec etcdkit member "${@:3}" "${SELECTION[@]}" --yes 2>&1)
  pid=$!
  while read -r line <&"$output"; do
    echo "$line"
    if [[ $line == "step $1:"* ]]; then
      kill "-$2" "$pid"
      cat <&"$output"
      wait "$pid" || true
      return 0
    fi
  done
  return 1
)

# Prints the members, the checksum of the settings and the inodes of the data. A refusal must change none of these.
print_fingerprint() {
  ctl member list
  sha256sum "$SETTINGS"
  ls -di "$DATA_DIR"/* "$DATA_DIR/member/snap/db"
}

# Moves a directory to a file system on which no further file can be created.
exhaust() {
  cp -a "$1" "$1.moved" || return
  mount -t tmpfs -o mode=755,size=16m,nr_inodes=1000 tmpfs "$1" || return
  cp -a "$1.moved/." "$1/" || return
  rm -r "$1.moved"
  mount -o "remount,nr_inodes=$(($(df --output=iused "$1" | tail -n 1)))" "$1"
}

# Moves a directory back from the file system of exhaust, which a power cut would lose.
relieve() {
  cp -a "$1" "$1.moved" && umount -l "$1" && rm -r "$1" && mv -T "$1.moved" "$1"
}

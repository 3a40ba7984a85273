# Shared by the scripts of a lab machine.

# Creates the loop device nodes. Those that the host or other machines use are missing from this
# container's /dev.
loop_nodes() {
  [ -e /dev/loop-control ] || mknod /dev/loop-control c 10 237
  for i in $(seq 0 127); do
    [ -e /dev/loop$i ] || mknod -m 660 /dev/loop$i b 7 $i
  done
}

# wait_until_detached FILE...: waits until no loop device uses the files. The kernel releases those
# of a stopped container a moment after it has exited.
wait_until_detached() {
  for file in "$@"; do
    tries=600
    while [ -n "$(losetup --associated "$file")" ]; do
      tries=$((tries - 1))
      [ $tries -gt 0 ] || { echo "$file is still attached to a loop device." >&2 && exit 1; }
      sleep 0.1
    done
  done
}

# mount_system_disk FILE OPTIONS DIRECTORY...: mounts a system disk, and keeps the directories on it.
mount_system_disk() {
  mkdir -p /disk
  mount -o "loop,noatime,$2" "$1" /disk
  shift 2
  for directory in "$@"; do
    mkdir -p "/disk$directory" "$directory"
    mount --bind "/disk$directory" "$directory"
  done
}

# Prepares a cgroup for nested containers, and prints the value for dockerd's --cgroup-parent.
prepare_cgroups() {
  if [ -f /sys/fs/cgroup/cgroup.controllers ]; then
    mount -o remount,rw /sys/fs/cgroup
    # A cgroup that contains processes cannot delegate its controllers.
    mkdir -p /sys/fs/cgroup/machine
    # `docker exec` may add a process at any moment, so this can take several attempts.
    for attempt in $(seq 50); do
      for pid in $(cat /sys/fs/cgroup/cgroup.procs); do
        echo "$pid" > /sys/fs/cgroup/machine/cgroup.procs 2> /dev/null || true
      done
      ! sed 's/ / +/g; s/^/+/' /sys/fs/cgroup/cgroup.controllers > /sys/fs/cgroup/cgroup.subtree_control || break
      [ "$attempt" -lt 50 ] || exit 1
      sleep 0.1
    done
    echo /nested
  else
    # Nest under this container's cgroup, so that the nested ones are removed with it.
    echo "$(sed -n 's/^[0-9]*:memory://p' /proc/self/cgroup)/nested"
  fi
}

# Switches to legacy iptables if the kernel has no nf_tables.
prepare_iptables() {
  iptables -w -L -n > /dev/null 2>&1 && return
  update-alternatives --set iptables /usr/sbin/iptables-legacy > /dev/null
  update-alternatives --set ip6tables /usr/sbin/ip6tables-legacy > /dev/null
}

# start_engine OPTION...: starts dockerd with the image store in LAB_STORE, sets $engine to its PID,
# and returns when it responds.
start_engine() {
  if [ "$LAB_STORE" = containerd ]; then
    mkdir -p /etc/docker
    echo '{ "features": { "containerd-snapshotter": true } }' > /etc/docker/daemon.json
  else
    set -- --storage-driver overlay2 "$@"
  fi
  if [ -e /sys/class/net/eth0 ]; then
    mtu=$(cat /sys/class/net/eth0/mtu)
    set -- --mtu "$mtu" --default-network-opt "bridge=com.docker.network.driver.mtu=$mtu" "$@"
  fi
  dockerd --cgroup-parent "$parent" --log-level warn "$@" &
  engine=$!
  until docker version > /dev/null 2>&1; do
    kill -0 $engine 2> /dev/null || return 1
    sleep 0.1
  done
}

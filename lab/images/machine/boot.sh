#!/bin/sh
# Boots a lab machine: mounts its system disk and volume store, starts DNS and the Docker Engine, and runs
# node/install.sh as at every boot of a node.
set -eu
. /usr/local/lib/covey-lab/lib.sh

# A killed machine leaves no stale sockets or mounts: /run is a tmpfs, and the mounts disappeared
# with their namespace.
mount --make-rshared /
parent=$(prepare_cgroups)
prepare_iptables
system_disk=/store/$LAB_NODE.disk
store=/store/$LAB_NODE.img
loop_nodes
wait_until_detached "$system_disk" "$store"
# A power cut keeps what has reached the file, so flushes to the host's disk would only cost time.
mount_system_disk "$system_disk" discard,nobarrier \
  /var/lib/docker /var/lib/covey /deploy /srv /etc/covey/consul/cluster
# The installer restricts these directories only if it creates them.
chmod 700 /var/lib/covey /deploy
# A power cut can arm a fault point again that the peer has already passed.
rm -rf /var/lib/covey/faults
# The volume store is a sparse file, because all lab machines share the developer's disk.
if [ ! -e "$store" ]; then
  truncate -s 50G "$store.new"
  mkfs.btrfs -q "$store.new"
  mv "$store.new" "$store"
fi
/opt/covey/node/install.sh --storage-only

# Nested containers cannot reach Docker's resolver on this machine's loopback, so dnsmasq forwards
# to it from the machine's address. Drop Docker's "ndots" option, which would stop the nested engine
# from forwarding names without a dot (git, node2).
echo 'nameserver 127.0.0.11' > /etc/resolv.conf
address=$(ip -4 -o address show dev eth0 | awk '{ sub("/.*", "", $4); print $4; exit }')
dnsmasq --keep-in-foreground --no-resolv --no-hosts --cache-size=0 --listen-address="$address" --bind-interfaces \
  --server=127.0.0.11 &

# As with systemd, the watchdog starts before Docker. At the first boot, install.sh starts it.
[ ! -x /usr/local/sbin/covey-watchdog ] || setsid --fork /usr/local/sbin/covey-watchdog >> /var/log/covey-watchdog.log 2>&1

start_engine --dns "$address"
/opt/covey/node/install.sh
touch /run/lab-ready

# tini sends a stop signal to the entire process group. This script only has to outlive the engine,
# which stops its containers.
stopping=''
trap 'stopping=true' TERM INT
while :; do
  wait $engine || true
  [ -z "$stopping" ] || break
  # The engine has exited on its own. Restart it as systemd would, once a test has removed this file.
  while sleep 1 && [ -e /run/lab-engine-off ]; do :; done
  [ -z "$stopping" ] || exit 0
  start_engine --dns "$address" || true # A failed start is repeated.
done
wait $engine

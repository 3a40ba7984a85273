#!/bin/sh
# Boots a plain Docker host: starts the Docker Engine and SSH.
set -eu
. /usr/local/lib/covey-lab/lib.sh
mount --make-rshared /
parent=$(prepare_cgroups)
prepare_iptables

# Builds need the package mirror. See the boot script of a lab machine for why this needs dnsmasq.
echo 'nameserver 127.0.0.11' > /etc/resolv.conf
address=$(ip -4 -o address show dev eth0 | awk '{ sub("/.*", "", $4); print $4; exit }')
dnsmasq --keep-in-foreground --no-resolv --no-hosts --cache-size=0 --listen-address="$address" --bind-interfaces \
  --server=127.0.0.11 &

start_engine --dns "$address"
mkdir -p /run/sshd
/usr/sbin/sshd
touch /run/lab-ready
trap : TERM INT
wait $engine || true
wait $engine

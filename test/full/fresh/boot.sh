#!/bin/sh
# Sets up mounts, devices and cgroups, as the kernel and init do on a real machine, and starts SSH.
set -eu
. /usr/local/lib/fresh/lib.sh
mount --make-rshared /
loop_nodes
parent=$(prepare_cgroups)
# Configure Docker for the test network: DNS servers, MTU and registry mirror.
mkdir -p /etc/docker
sed "s|PARENT|$parent|" /etc/docker/daemon.json.in > /etc/docker/daemon.json
mkdir -p /run/sshd
touch /run/fresh-ready
exec /usr/sbin/sshd -D -e

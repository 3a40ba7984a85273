#!/bin/sh
# Runs the template's engine, only to load images into it. Every machine starts from a copy of
# its disk.
set -eu
. /usr/local/lib/covey-lab/lib.sh
template=/store/$LAB_TEMPLATE.disk
parent=$(prepare_cgroups)
loop_nodes
wait_until_detached "$template"
mount_system_disk "$template" discard /var/lib/docker
start_engine --bridge none --iptables=false --ip6tables=false
rm -f /var/lib/docker/engine-id # Each machine generates its own ID.
touch /run/lab-ready
trap : TERM INT
wait $engine || true
wait $engine

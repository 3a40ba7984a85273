#!/bin/sh
# Runs the template's engine, only to load images into it. Every machine starts from a snapshot of
# its data.
set -eu
. /usr/local/lib/covey-lab/lib.sh
parent=$(prepare_cgroups)
mount_disk /var/lib/docker "$LAB_TEMPLATE"
start_engine --bridge none --iptables=false --ip6tables=false
touch /run/lab-ready
trap : TERM INT
wait $engine || true
wait $engine

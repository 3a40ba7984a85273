#!/bin/sh
# Boots a temporary machine with an empty Docker Engine, and runs one command.
#   once.sh COMMAND...
set -eu
. /usr/local/lib/covey-lab/lib.sh
mount --make-rshared /
parent=$(prepare_cgroups)
prepare_iptables
loop_nodes
start_engine 2> /var/log/dockerd.log || {
  cat /var/log/dockerd.log >&2
  exit 1
}
exec "$@"

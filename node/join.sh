#!/bin/sh
# Runs install.sh with a bundle from standard input, and shows its output. The installation
# continues if the caller's connection drops, because a half-installed package is worse than none. A
# second call waits for the first one to finish.
#
#   sh join.sh OPTION... < BUNDLE     the options are those of install.sh
#   sh join.sh --same OPTION...       for a node that keeps its settings and certificates
set -eu
here=$(CDPATH='' cd -- "$(dirname -- "$0")" && pwd)
log=/var/log/covey-install.log
umask 077
exec 9> /run/covey-install.lock
flock -n 9 || {
  echo 'install: Waiting for an earlier installation to finish'
  flock 9
}
bundle=''
if [ "${1-}" = --same ]; then
  shift
else
  bundle=$(mktemp)
  cat > "$bundle"
  set -- --bundle "$bundle" "$@"
fi
: > $log
# shellcheck disable=SC2016
setsid sh -c '
  umask 022
  status=0
  bundle=$1
  shift
  # Close the lock, so that daemons started by install.sh do not inherit it.
  sh "$0/install.sh" "$@" 9>&- || status=$?
  [ -z "$bundle" ] || rm -f "$bundle"
  exit $status
' "$here" "$bundle" "$@" > $log 2>&1 < /dev/null &
tail -q -n +1 -s 0.2 -f --pid=$! $log
wait $!

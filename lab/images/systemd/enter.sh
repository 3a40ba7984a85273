#!/bin/sh
# Runs a command as root on the server, like its console: it works without SSH and without a network.
set -eu
init=$(pgrep --oldest --exact systemd) || { echo 'The server is not running.' >&2 && exit 1; }
exec nsenter --all --join-cgroup --target "$init" "$@"

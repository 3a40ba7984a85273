#!/bin/sh
# Mosquitto starts as root and then switches to its own user, which must own its directories.
set -eu

chown -R mosquitto:mosquitto /mosquitto
exec "$@"

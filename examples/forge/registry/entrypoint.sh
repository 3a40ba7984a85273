#!/bin/sh
# Starts the registry. Every user of the forge can push and pull images.
set -eu
mkdir -p /run/registry
while IFS=: read -r name password; do
  [ -z "$name" ] || printf '%s' "$password" | htpasswd -niB "$name"
done < /run/secrets/users > /run/registry/htpasswd
exec docker-registry serve /etc/registry.yml

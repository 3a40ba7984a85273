#!/bin/sh
# Reads how many pulls Docker Hub still allows this machine. Changes nothing, and uses up no pull.
#
#   sh pull-limit.sh IMAGE...
#
# Prints "missing: IMAGE" for each image that has to be pulled, and then Docker Hub's response headers
# about the limit. There are no headers if the anonymous limit does not apply or cannot be read, which
# is why all errors are ignored.
missing=$(for image in "$@"; do docker image inspect "$image" > /dev/null 2>&1 || echo "missing: $image"; done)
[ -n "$missing" ] || exit 0
echo "$missing"

# An account, a mirror and a proxy each have their own limit.
! grep -Eqs 'index\.docker\.io|"credsStore"' "${DOCKER_CONFIG:-$HOME/.docker}/config.json" || exit 0
! tr -d ' \t\r\n' 2> /dev/null < /etc/docker/daemon.json | grep -Eq '"registry-mirrors":\["|"https-proxy":"[^"]' || exit 0
! docker info --format '{{range .RegistryConfig.Mirrors}}{{.}}{{end}}{{.HTTPSProxy}}' 2> /dev/null | grep -q . || exit 0

# Docker provides this repository for the purpose, and does not count HEAD requests.
repository=ratelimitpreview/test
request() { curl --disable --silent --max-time 5 "$@" 2> /dev/null; }
token=$(request "https://auth.docker.io/token?service=registry.docker.io&scope=repository:$repository:pull" |
  sed -n 's/.*"token" *: *"\([^"]*\)".*/\1/p')
[ -n "$token" ] || exit 0
request --head --header "Authorization: Bearer $token" "https://registry-1.docker.io/v2/$repository/manifests/latest" |
  tr -d '\r' | grep -i '^[a-z-]*ratelimit' || true

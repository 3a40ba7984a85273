#!/bin/sh
# Runs the Consul CLI, with this node's token if it has one.
token=/etc/covey/consul/token
[ ! -e $token ] || export CONSUL_HTTP_TOKEN_FILE=$token
exec /usr/local/lib/covey-lab/consul "$@"

#!/bin/sh
# Calls this node's Consul HTTP API: consul-api PATH [CURL_OPTION...]
path=$1
shift
token=$(cat /etc/covey/consul/token 2> /dev/null)
exec curl -sS --max-time 5 --header "X-Consul-Token: $token" "$@" "http://127.0.0.1:8500/v1/$path"

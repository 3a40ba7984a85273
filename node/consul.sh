#!/bin/sh
# Prints the configuration of this node's Consul agent, and writes the files that it refers to into
# a directory. install.sh calls this script and passes its options in the environment.
#
#   NAME=node1 ADDRESS=10.0.0.1 JOIN=10.0.0.2 EXPECT=3 ENCRYPT=KEY CONSUL=closed GOSSIP= sh consul.sh /etc/covey/consul
#
# CONSUL specifies who can access Consul:
#   open      anyone who can reach its ports
#   closed    other nodes over TLS, and local clients that have the token from the file `token`
# An open cluster is closed node by node, through two intermediate states. Each state is compatible
# with the previous and the next one:
#   ready     accepts TLS, but requires no token
#   eager     also uses TLS for outgoing connections
# GOSSIP=plain means that the cluster's gossip was not encrypted until now.
#
# The token and the keys are derived from ENCRYPT, a secret that only the nodes share. Every node
# therefore generates the same ones, and nothing has to be distributed. The peers' certificates
# cannot be used instead, because they expire and are renewed through Consul.
set -eu
umask 077
folder=$1

# Use fixed dates, so that a wrong clock cannot produce a certificate that other nodes reject as not
# yet valid.
begin=20200101000000Z
end=21200101000000Z

# settled NAME DEFAULT: prints the value of a setting from the JSON and HCL files that the operator
# may have added to the directory. The last value wins.
settled() {
  found=$(cat "$folder"/*.json "$folder"/*.hcl 2> /dev/null |
    sed -n "s/^\(.*[^a-z_]\)\{0,1\}$1\"\{0,1\}[[:space:]]*[:=][[:space:]]*\"\([^\"]*\)\".*/\2/p" | tail -n 1 | tr '[:upper:]' '[:lower:]')
  found=${found%.}
  printf '%s' "${found:-$2}"
}
# Consul servers expect this name in each other's certificates.
name=server.$(settled datacenter dc1).$(settled domain consul)

secret() { printf '%s\ncovey consul %s\n' "$ENCRYPT" "$1" | sha256sum | cut -c 1-64; }

# Issues the certificates only if the key or the name has changed, because every signature differs.
certificates() {
  work=$(mktemp -d)
  trap 'rm -rf "$work"' EXIT
  openssl asn1parse -genconf /dev/stdin -noout -out "$work/key.der" << END
asn1=SEQUENCE:key
[key]
version=INTEGER:1
secret=FORMAT:HEX,OCTETSTRING:$(secret key)
curve=EXP:0,OID:prime256v1
END
  openssl ec -inform DER -in "$work/key.der" -out "$work/node.key" 2> /dev/null
  if cmp -s "$work/node.key" "$folder/node.key" &&
    openssl x509 -in "$folder/node.pem" -noout -checkhost "$name" | grep -q 'does match'; then return; fi
  cat > "$work/settings" << END
[ca]
default_ca=own
[own]
database=$work/index
new_certs_dir=$work
rand_serial=yes
default_md=sha256
policy=names
[names]
commonName=supplied
[req]
distinguished_name=names
[root]
basicConstraints=critical,CA:TRUE
keyUsage=critical,keyCertSign
subjectKeyIdentifier=hash
[node]
basicConstraints=critical,CA:FALSE
keyUsage=critical,digitalSignature
extendedKeyUsage=serverAuth,clientAuth
subjectAltName=DNS:$name,DNS:localhost,IP:127.0.0.1
END
  : > "$work/index"
  sign root 'covey consul' -selfsign
  sign node "$name" -cert "$work/root.pem"
  mv "$work/root.pem" "$work/node.pem" "$work/node.key" "$folder"
}
# sign NAME SUBJECT OPTION...
sign() {
  file=$1
  openssl req -new -config "$work/settings" -key "$work/node.key" -subj "/CN=$2" -out "$work/$file.csr"
  shift 2
  openssl ca -batch -notext -config "$work/settings" -extensions "$file" -keyfile "$work/node.key" \
    -startdate $begin -enddate $end -in "$work/$file.csr" -out "$work/$file.pem" "$@" 2> "$work/said" || {
    cat "$work/said" >&2
    exit 1
  }
}

verify=false speak=false policy=allow
case $CONSUL in
  open | ready) ;;
  eager) speak=true ;;
  closed) speak=true verify=true policy=deny ;;
  *)
    echo "CONSUL must be open, ready, eager or closed, but is \"$CONSUL\"." >&2
    exit 1
    ;;
esac
doors=''
# This marker shows the nodes' proxies that all other nodes have the token.
if [ "$CONSUL" = closed ]; then : > "$folder/closed"; else rm -f "$folder/closed"; fi
if [ "$CONSUL" = open ]; then
  rm -f "$folder/token"
else
  certificates
  token=$(secret token | sed 's/^\(.\{8\}\)\(.\{4\}\)\(.\{4\}\)\(.\{4\}\)\(.\{12\}\).*/\1-\2-\3-\4-\5/')
  # Consul accepts the token only once no server is open, and it rejects unknown tokens. Write the
  # file atomically, because clients read it for every call.
  if [ "$CONSUL" != ready ] && [ "$(cat "$folder/token" 2> /dev/null)" != "$token" ]; then
    printf '%s\n' "$token" > "$folder/token.new"
    mv "$folder/token.new" "$folder/token"
  fi
  # These key names work in all Consul versions. enable_key_list_policy rejects an unauthorized key
  # listing, because an empty result would look like a cluster without apps.
  doors="
  \"ca_file\": \"$folder/root.pem\",
  \"cert_file\": \"$folder/node.pem\",
  \"key_file\": \"$folder/node.key\",
  \"verify_incoming\": $verify,
  \"verify_outgoing\": $speak,
  \"verify_server_hostname\": $speak,
  \"acl\": {
    \"enabled\": true,
    \"default_policy\": \"$policy\",
    \"enable_key_list_policy\": true,
    \"tokens\": { \"master\": \"$token\", \"agent\": \"$token\" }
  },"
fi
gossip=''
[ -z "$ENCRYPT" ] || gossip="
  \"encrypt\": \"$ENCRYPT\","
if [ "$GOSSIP" = plain ] && [ "$CONSUL" != closed ]; then
  gossip="$gossip
  \"encrypt_verify_incoming\": false,
  \"encrypt_verify_outgoing\": $speak,"
fi

join=$(printf '%s' "$JOIN" | sed 's/,,*/", "/g; s/.*/"&"/; s/^""$//')
# A node that restarts or is disconnected stays a member. It does not leave when it stops, and the
# other nodes do not remove a dead server from the quorum. Consul reads that last setting only when
# the cluster is created.
cat << END
{
  "node_name": "$NAME",
  "bind_addr": "$ADDRESS",
  "bootstrap_expect": ${EXPECT:-1},
  "retry_join": [$join],
  "retry_interval": "2s",$gossip$doors
  "leave_on_terminate": false,
  "skip_leave_on_interrupt": true,
  "rejoin_after_leave": true,
  "autopilot": { "cleanup_dead_servers": false },
  "disable_update_check": true,
  "performance": { "raft_multiplier": 1 }
}
END

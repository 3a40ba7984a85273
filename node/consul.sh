#!/bin/sh
# Prints the configuration of this node's Consul, and puts the files that it names into a folder. install.sh calls it, with its
# options in the environment.
#
#   NAME=node1 ADDRESS=10.0.0.1 JOIN=10.0.0.2 EXPECT=3 ENCRYPT=KEY CONSUL=closed GOSSIP= sh consul.sh /etc/covey/consul
#
# CONSUL says whom it lets in:
#   open      whoever reaches its ports
#   closed    other nodes, by TLS; and on the node itself who has the token, in the file `token`
# An open cluster gets there node by node, by two states that get on with both neighbours:
#   ready     takes TLS, and asks for a token nobody
#   eager     also speaks TLS itself
# GOSSIP=plain: until now the cluster's gossip was not encrypted.
#
# Token and keys are made of ENCRYPT, which all nodes have and nobody else: so each node makes the same ones, and none has to be
# brought. The certificates of the peers would not do: they end, and are renewed through Consul.
set -eu
umask 077
folder=$1

# An old clock must not make a certificate that others don't take yet.
begin=20200101000000Z
end=21200101000000Z

# settled NAME DEFAULT: what the operator's own files beside this one say of a setting, in JSON or HCL; the last one holds.
settled() {
  found=$(cat "$folder"/*.json "$folder"/*.hcl 2> /dev/null |
    sed -n "s/^\(.*[^a-z_]\)\{0,1\}$1\"\{0,1\}[[:space:]]*[:=][[:space:]]*\"\([^\"]*\)\".*/\2/p" | tail -n 1 | tr '[:upper:]' '[:lower:]')
  found=${found%.}
  printf '%s' "${found:-$2}"
}
# Servers expect each other to be called so.
name=server.$(settled datacenter dc1).$(settled domain consul)

secret() { printf '%s\ncovey consul %s\n' "$ENCRYPT" "$1" | sha256sum | cut -c 1-64; }

# Only where the key or the name is another one: each signature differs.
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
# By this the proxies of nodes know that all others have the token.
if [ "$CONSUL" = closed ]; then : > "$folder/closed"; else rm -f "$folder/closed"; fi
if [ "$CONSUL" = open ]; then
  rm -f "$folder/token"
else
  certificates
  token=$(secret token | sed 's/^\(.\{8\}\)\(.\{4\}\)\(.\{4\}\)\(.\{4\}\)\(.\{12\}\).*/\1-\2-\3-\4-\5/')
  # Consul knows it once no server is open any more, and refuses whom it does not know.
  # Whole or not at all: who reads it asks for each call.
  if [ "$CONSUL" != ready ] && [ "$(cat "$folder/token" 2> /dev/null)" != "$token" ]; then
    printf '%s\n' "$token" > "$folder/token.new"
    mv "$folder/token.new" "$folder/token"
  fi
  # By the names that all versions of Consul read. Whom a list is not for is refused it: an empty one would be of no apps.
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
# A node that restarts or is cut off stays a member; it does not leave when it stops, and the others do not take a dead one from
# the quorum (Consul reads that setting when the cluster is made).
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

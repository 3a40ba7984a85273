#!/bin/sh
# Makes the container a cloud provider's router for its server: 1:1 NAT, a firewall and a resolver.
#
#   cloud.sh PUBLIC_ADDRESS    prints the server's private subnet, without the last octet
set -eu
public=$1
number=${public##*.}
subnet=$LAB_PRIVATE_PREFIX.$number
private_range=$LAB_PRIVATE_PREFIX.0.0/16

ip address add "$subnet.1/24" dev switch
# Each server has a subnet of its own, so the firewall also filters the traffic between servers.
ip route add unreachable "$private_range"
for other in $(seq 2 30); do
  [ "$other" = "$number" ] || ip route add "$LAB_PRIVATE_PREFIX.$other.0/24" via "${public%.*}.$other"
done
echo 1 > /proc/sys/net/ipv4/ip_forward
# The bridge would drop a connection from the server to its own public address.
[ ! -e /proc/sys/net/bridge ] || echo 0 > /proc/sys/net/bridge/bridge-nf-call-iptables

nft -f - << END
table ip cloud {
  chain firewall {
  }
  chain prerouting {
    type nat hook prerouting priority dstnat
    ip daddr $public dnat to $subnet.2
  }
  chain postrouting {
    type nat hook postrouting priority srcnat
    ip saddr $subnet.2 ct original ip daddr != $private_range snat to $public
  }
  chain forward {
    type filter hook forward priority filter; policy drop
    ct state established,related accept
    ip daddr != $subnet.2 accept
    tcp dport 22 accept
    jump firewall
  }
}
END
# lab/systemd/cloud.ts writes the rules that a test has added.
[ ! -e /firewall.nft ] || nft -f /firewall.nft

# Docker Hub and the test zone are in the lab. The names of the public CAs do not resolve.
dnsmasq --bind-interfaces --listen-address="$subnet.1" --server="/covey.test/$LAB_NAME_SERVER" \
  --address="/docker.io/$LAB_DOCKER_HUB" --local=/docker.io/test/letsencrypt.org/zerossl.com/ >&2
echo "nameserver $subnet.1" > /server/etc/resolv.conf
echo "$subnet"

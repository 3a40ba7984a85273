"""Sends an unsolicited IPv6 neighbor advertisement (RFC 4861, 7.2.6). arping supports only IPv4."""

import socket
import struct
import sys

ADVERTISEMENT, OVERRIDE_FLAG, TARGET_MAC_OPTION = 136, 0x20000000, 2

address, device, mac = sys.argv[1:]
target = socket.inet_pton(socket.AF_INET6, address)
packet = struct.pack(
    "!BxxxI16sBB6s", ADVERTISEMENT, OVERRIDE_FLAG, target, TARGET_MAC_OPTION, 1, bytes.fromhex(mac.replace(":", ""))
)
with socket.socket(socket.AF_INET6, socket.SOCK_RAW, socket.IPPROTO_ICMPV6) as icmp:
    icmp.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_MULTICAST_HOPS, 255)
    icmp.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_MULTICAST_LOOP, 0)
    icmp.sendto(packet, ("ff02::1", 0, 0, socket.if_nametoindex(device)))

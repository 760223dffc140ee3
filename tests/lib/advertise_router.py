"""advertise_router.py DEVICE LIFETIME: sends one IPv6 router advertisement. A lifetime of 0 withdraws the route."""

import socket
import struct
import sys

with socket.socket(socket.AF_INET6, socket.SOCK_RAW, socket.IPPROTO_ICMPV6) as icmp:
    icmp.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_MULTICAST_HOPS, 255)
    icmp.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_MULTICAST_LOOP, 0)
    message = struct.pack("!BBHBBHII", 134, 0, 0, 64, 0, int(sys.argv[2]), 0, 0)
    icmp.sendto(message, ("ff02::1", 0, 0, socket.if_nametoindex(sys.argv[1])))

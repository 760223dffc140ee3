"""newer_nft_set.py TABLE: add the set `a { type ipv4_addr; }` to the inet TABLE, with the metadata of nftables 1.1.7.

That version records the key as a value expression, for which libnftables 1.0.6 calls a null pointer.
"""
import socket
import struct
import sys

NETLINK_NETFILTER, SUBSYSTEM, BEGIN, END, NEWTABLE, NEWSET, INET = 12, 10, 16, 17, 0, 9, 1
REQUEST, ACK, CREATE = 1, 4, 0x400
KEY_TYPEOF, TYPEOF_EXPR, TYPEOF_DATA, EXPR_VALUE = 3, 0, 1, 4


def message(kind, flags, attributes):
    body = struct.pack("!BBH", INET, 0, SUBSYSTEM)
    for number, value in attributes.items():
        body += struct.pack("HH", 4 + len(value), number) + value + bytes(-len(value) % 4)
    return struct.pack("IHHII", 16 + len(body), kind, REQUEST | flags, 0, 0) + body


def metadata(kind, value):
    return bytes([kind, len(value)]) + value


table, u32 = sys.argv[1].encode() + b"\0", struct.Struct("!I").pack
key = metadata(KEY_TYPEOF, metadata(TYPEOF_EXPR, struct.pack("I", EXPR_VALUE)) + metadata(TYPEOF_DATA, b""))
new_set = {1: table, 2: b"a\0", 4: u32(7), 5: u32(4), 10: u32(1), 13: key}  # NFTA_SET_*
with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, NETLINK_NETFILTER) as kernel:
    kernel.send(message(BEGIN, 0, {}) + message(SUBSYSTEM << 8 | NEWTABLE, CREATE, {1: table})
                + message(SUBSYSTEM << 8 | NEWSET, CREATE | ACK, new_set) + message(END, 0, {}))
    sys.exit(-struct.unpack_from("i", kernel.recv(4096), 16)[0])

"""Multiplies the records of a paused sandbox in a state backup. The copies share its files, as forks do."""

import struct

HEADER_BYTES = 16
FRAME = struct.Struct("<IIQQQ")  # scheduler/raft/snapshot_frame.h
# The fields of Snapshot (proto/schema/raft.proto) with rows of sandboxes and of their snapshots.
TABLES = (3100, 1000)
VARINT, BYTES = 0, 2


def fnv1a(data):
    value = 0xCBF29CE484222325
    for byte in data:
        value = (value ^ byte) * 0x100000001B3 & 0xFFFFFFFFFFFFFFFF
    return value


def read_varint(data, at):
    value = shift = 0
    while data[at] & 128:
        value |= (data[at] & 127) << shift
        at, shift = at + 1, shift + 7
    return value | data[at] << shift, at + 1


def varint(value):
    return bytes([value]) if value < 128 else bytes([value & 127 | 128]) + varint(value >> 7)


def fields(message):
    """Yields the number, the whole encoding and the payload of each field."""
    at = 0
    while at < len(message):
        start = at
        tag, at = read_varint(message, at)
        assert tag & 7 in (VARINT, BYTES)
        value, at = read_varint(message, at)
        size = value if tag & 7 == BYTES else 0
        at += size
        yield tag >> 3, message[start:at], message[at - size : at]


def multiply_rows(table, old, ids):
    rows = [row for _, row, _ in fields(table) if old in row]
    assert len(rows) == 1
    return table + b"".join(rows[0].replace(old, new) for new in ids)


def multiply(backup, sandbox_id, count):
    magic, version, index, _, _ = FRAME.unpack_from(backup, HEADER_BYTES)
    ids = [b"%020x" % (n * 0x9E3779B97F4A7C15F39D % 16**20) for n in range(1, count)]
    state = b""
    for number, encoding, payload in fields(backup[HEADER_BYTES + FRAME.size :]):
        if number in TABLES:
            table = multiply_rows(payload, sandbox_id.encode(), ids)
            encoding = varint(number << 3 | BYTES) + varint(len(table)) + table
        state += encoding

    checksum = fnv1a(state) ^ fnv1a(struct.pack("<Q", index))
    return backup[:HEADER_BYTES] + FRAME.pack(magic, version, index, len(state), checksum) + state

#!/usr/bin/python3
"""port_forward.py CASE PORT [N]: clients of a forwarded port on 127.0.0.1, for port_forward.sh."""
import hashlib
import os
import select
import socket
import struct
import sys

import namespace  # from tests/lib; start this file through its shell script

namespace.require()

PATIENCE_S = 120


def connect():
    return socket.create_connection(("127.0.0.1", int(sys.argv[2])), PATIENCE_S)


def read_all(s):
    return b"".join(iter(lambda: s.recv(1 << 20), b""))


def greet(s, word=b"hello"):
    s.sendall(word)
    assert s.recv(len(word), socket.MSG_WAITALL) == word
    return s


def half_close():
    """sha256sum answers when its input has ended."""
    data, s = os.urandom(3 << 20), connect()
    s.sendall(data)
    s.shutdown(socket.SHUT_WR)
    assert read_all(s).split()[0].decode() == hashlib.sha256(data).hexdigest()


def many():
    """To cat: all are open at once, and none gets another's bytes."""
    every = [greet(connect()) for _ in range(int(sys.argv[3]))]
    for i, s in enumerate(every):
        s.sendall(b"%d" % i)
        s.shutdown(socket.SHUT_WR)
    for i, s in enumerate(every):
        assert read_all(s) == b"%d" % i


def pressure():
    """To cat, without reading: both directions fill, and then nothing more is taken. Others go on, and no byte is lost."""
    s, piece, sent, n = greet(connect()), os.urandom(1 << 16), hashlib.sha256(), 0
    while select.select([], [s], [], 1)[1]:
        taken = s.send(piece)
        sent.update(piece[:taken])
        n += taken
        assert n < 128 << 20, "it takes whatever is sent"
    greet(connect())
    s.shutdown(socket.SHUT_WR)
    assert hashlib.sha256(read_all(s)).digest() == sent.digest()


def leave():
    """From `yes`, which never ends by itself."""
    s = connect()
    assert s.recv(1) == b"y"
    s.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    s.close()


def refused():
    try:
        connect().recv(1)
    except ConnectionResetError:
        return
    sys.exit("it is not reset")


def share():
    """To cat: one more than the share waits, until another has gone."""
    every = [greet(connect()) for _ in range(int(sys.argv[3]))]
    late = connect()
    late.sendall(b"late")
    assert not select.select([late], [], [], 1)[0], "it is let in"
    every.pop().close()
    assert late.recv(4, socket.MSG_WAITALL) == b"late"


def hold():
    """To cat, until that is gone."""
    s = greet(connect())
    print("held", flush=True)
    try:
        assert read_all(s) == b""
    except ConnectionResetError:
        pass


globals()[sys.argv[1]]()

#!/usr/bin/env python3
"""A log server for tests: receiver.py KIND:ADDRESS:FILE... until it is killed.

KIND is udp or tcp with a port of 127.0.0.1, dgram with a path. Each message becomes a line of FILE, with its own
newlines as they are; a journal's has an empty line behind it. Of a port's TCP connections the next one is read when
the last one has ended: what a sender that was killed had sent comes before what its successor sends, and of a line
that it had begun there is nothing.
"""
import os
import selectors
import socket
import sys

selector = selectors.DefaultSelector()


def take(sock, out):
    os.write(out, sock.recv(1 << 18) + b"\n")


def accept(listener, out):
    conn = listener.accept()[0]
    rest = b""

    def take_lines(_, out):
        nonlocal rest
        data = conn.recv(1 << 18)
        if data:
            lines, end, rest = (rest + data).rpartition(b"\n")
            os.write(out, lines + end)
            return
        selector.unregister(conn)
        conn.close()
        selector.register(listener, selectors.EVENT_READ, (accept, out))

    selector.unregister(listener)
    selector.register(conn, selectors.EVENT_READ, (take_lines, out))


for arg in sys.argv[1:]:
    kind, address, path = arg.split(":", 2)
    out = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_APPEND)
    if kind == "dgram":
        sock = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        sock.bind(address)
    else:
        sock = socket.socket(socket.AF_INET, socket.SOCK_STREAM if kind == "tcp" else socket.SOCK_DGRAM)
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        sock.bind(("127.0.0.1", int(address)))
    if kind == "tcp":
        sock.listen()
    selector.register(sock, selectors.EVENT_READ, (accept if kind == "tcp" else take, out))

while True:
    for key, _ in selector.select():
        do, out = key.data
        do(key.fileobj, out)

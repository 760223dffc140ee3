#!/usr/bin/python3
"""Runs Chromium in a network namespace of its own, with the ports $FORWARDED_PORTS of 127.0.0.1 forwarded to the caller's.

Chromium aborts its pending requests with ERR_NETWORK_CHANGED whenever an IP address appears or disappears in its
namespace, and a node adds and removes addresses as apps come and go.
"""
import contextlib
import ctypes
import os
import select
import socket
import subprocess
import sys
import threading

CLONE_NEWNET = 0x40000000
ADDRESSES = [("127.0.0.1", int(port)) for port in os.environ["FORWARDED_PORTS"].split()]
libc = ctypes.CDLL(None, use_errno=True)


def check(result: int) -> None:
    if result != 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))


def copy(source: socket.socket, destination: socket.socket) -> None:
    with contextlib.suppress(OSError):
        destination.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        while data := source.recv(1 << 16):
            destination.sendall(data)
    with contextlib.suppress(OSError):
        destination.shutdown(socket.SHUT_WR)


def forward(client: socket.socket) -> None:
    with client, contextlib.suppress(ConnectionError), socket.create_connection(client.getsockname()) as server:
        upload = threading.Thread(target=copy, args=(client, server), daemon=True)
        upload.start()
        copy(server, client)
        upload.join()


def main() -> None:
    outside = os.open("/proc/self/ns/net", os.O_RDONLY)
    check(libc.unshare(CLONE_NEWNET))
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    listeners = [socket.create_server(address) for address in ADDRESSES]
    browser = os.pidfd_open(os.getpid())
    if os.fork():
        os.execvp("chromium", ["chromium", *sys.argv[1:]])
    check(libc.setns(outside, CLONE_NEWNET))
    while browser not in (ready := select.select([browser, *listeners], [], [])[0]):
        for listener in ready:
            threading.Thread(target=forward, args=(listener.accept()[0],), daemon=True).start()


main()

"""The servers of internet.sh: DNS, which prints each name, and HTTP, which responds with the size of the request body."""

import http.server
import socket
import struct
import threading

NAMES = {"api.example.test": "11.0.0.1", "other.test": "11.0.0.2", "intranet.example.test": "192.168.77.2"}
NAMES6 = {"api.example.test": "2a00::1", "intranet.example.test": "fd77::2"}


def resolve(query):
    labels, at = [], 12
    while query[at]:
        labels.append(query[at + 1 : at + 1 + query[at]].decode())
        at += 1 + query[at]
    name = ".".join(labels)
    print(name, flush=True)
    address = f"11.0.0.{labels[0]}" if labels[0].isdigit() else NAMES.get(name)
    answer = b""
    if address and query[at + 1 : at + 3] == b"\0\1":
        answer = struct.pack("!HHHIH", 0xC00C, 1, 1, 5, 4) + socket.inet_aton(address)
    if name in NAMES6 and query[at + 1 : at + 3] == b"\0\x1c":
        answer = struct.pack("!HHHIH", 0xC00C, 28, 1, 5, 16) + socket.inet_pton(socket.AF_INET6, NAMES6[name])
    header = struct.pack("!HHHHH", 0x8180 if address else 0x8183, 1, bool(answer), 0, 0)
    return query[:2] + header + query[12 : at + 5] + answer


def serve_udp(server):
    while True:
        query, client = server.recvfrom(512)
        server.sendto(resolve(query), client)


def serve_tcp(server):
    while True:
        with server.accept()[0] as client:
            response = resolve(client.recv(514)[2:])
            client.sendall(struct.pack("!H", len(response)) + response)


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.wfile.write(b"HTTP/1.0 200 OK\r\n\r\n%d\n" % len(body))

    do_POST = do_GET


class DualStackServer(http.server.ThreadingHTTPServer):
    address_family = socket.AF_INET6


udp = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
udp.bind(("192.168.77.2", 53))
threading.Thread(target=serve_udp, args=(udp,), daemon=True).start()
threading.Thread(target=serve_tcp, args=(socket.create_server(("", 53)),), daemon=True).start()
web = DualStackServer(("", 80), Handler)
print("ready", flush=True)
web.serve_forever()

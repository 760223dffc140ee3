"""A client of Orlop's HTTP API for tests and benchmarks: requests, server-sent events, WebSockets."""
import base64
import hashlib
import http.client
import json
import os
import socket
import struct
import urllib.parse

PATIENCE_S = 120  # only so that a failure ends


class Api:
    def __init__(self, url, token=None, tls=None, **headers):
        self.url, self.token, self.tls = url, token, tls
        self.place = urllib.parse.urlsplit(url)
        self.headers = {name.replace("_", "-"): value for name, value in headers.items()}

    def connect(self):
        if self.tls:
            return http.client.HTTPSConnection(self.place.netloc, timeout=PATIENCE_S, context=self.tls)
        return http.client.HTTPConnection(self.place.netloc, timeout=PATIENCE_S)

    def send(self, name, body=None, connection=None, method=None, **headers):
        """The response, unread. NAME: below /api/v1/, or a whole path. With a BODY it is a POST."""
        headers = {**({"Authorization": f"Bearer {self.token}"} if self.token else {}), **self.headers,
                   **{name.replace("_", "-"): value for name, value in headers.items()}}
        connection = connection or self.connect()
        connection.request(method or ("GET" if body is None else "POST"), name if name[0] == "/" else "/api/v1/" + name,
                           json.dumps(body) if isinstance(body, dict) else body, headers)
        response = connection.getresponse()
        response.connection = connection
        return response

    def ask(self, name, body=None, **more):
        """The status and the JSON."""
        response = self.send(name, body, **more)
        try:
            return response.status, json.loads(response.read())
        finally:
            if not more.get("connection"):
                response.connection.close()

    def __call__(self, name, body=None, **more):
        status, answer = self.ask(name, body, **more)
        assert status == 200, (name, status, answer)
        return answer

    def events(self, name, body=None):
        """(name, data) of each event; it has begun when this returns."""
        response = self.send(name, body)
        assert response.status == 200, (name, response.status, response.read())
        assert response.headers["Content-Type"] == "text/event-stream"

        def each():
            kind = "message"
            for line in response:
                if line.startswith(b"event: "):
                    kind = line[7:].decode().strip()
                elif line.startswith(b"data: "):
                    yield kind, json.loads(line[6:])
                    kind = "message"
        return each()


class Overview:
    """What a page knows."""
    KEYS = {"app": lambda r: r["name"], "service": lambda r: f"{r['app']}/{r['status']['service']}",
            "node": lambda r: r["name"], "container": lambda r: r["task"]}

    def __init__(self, api):
        self.stream = api.events("overview?follow=true")
        self.rows = {kind: {} for kind in self.KEYS}
        while self.step()["more"]:
            pass

    def step(self):
        name, data = next(self.stream)
        assert name == "message", data
        for kind, key in self.KEYS.items():
            self.rows[kind].update({key(row): row for row in data[kind + "s"]})
        for gone in data["gone"]:
            self.rows[gone["kind"]].pop(gone["key"], None)
        return data

    def running(self):
        return sorted(c["name"] for c in self.rows["container"].values() if c["state"] == "running")

    def until(self, condition):
        while not condition():
            self.step()


class WebSocket:
    """As a browser's: the token is a protocol. `status` is 101, or why not."""

    def __init__(self, api, name, origin=None):
        key = base64.b64encode(os.urandom(16))
        self.socket = socket.create_connection((api.place.hostname, api.place.port), PATIENCE_S)
        if api.tls:
            self.socket = api.tls.wrap_socket(self.socket, server_hostname=api.place.hostname)
        self.socket.sendall(
            f"GET /api/v1/{name} HTTP/1.1\r\nHost: {api.place.netloc}\r\nOrigin: {origin or api.url}\r\nUpgrade: websocket\r\n"
            f"Connection: Upgrade\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: {key.decode()}\r\n"
            f"Sec-WebSocket-Protocol: orlop, bearer.{api.token}\r\n\r\n".encode())
        self.file = self.socket.makefile("rb")
        self.status = int(self.file.readline().split()[1])
        headers = http.client.parse_headers(self.file)
        proof = base64.b64encode(hashlib.sha1(key + b"258EAFA5-E914-47DA-95CA-C5AB0DC85B11").digest()).decode()
        assert self.status != 101 or (headers["Sec-WebSocket-Accept"], headers["Sec-WebSocket-Protocol"]) == (proof, "orlop")

    @staticmethod
    def frame(what):
        """A dict as text, bytes as they are."""
        data = json.dumps(what).encode() if isinstance(what, dict) else what
        mask = os.urandom(4)
        masked = int.from_bytes(data, "big") ^ int.from_bytes((mask * (len(data) // 4 + 1))[:len(data)], "big")
        return struct.pack(">BBQ", 0x81 if isinstance(what, dict) else 0x82, 0xff, len(data)) + mask + masked.to_bytes(len(data), "big")

    def send(self, what):
        self.socket.sendall(self.frame(what))

    def receive(self):
        """The same; None: it is closed."""
        first, n = self.file.read(2)
        if n > 125:
            n = int.from_bytes(self.file.read(2 if n == 126 else 8), "big")
        data = self.file.read(n)
        return None if first == 0x88 else json.loads(data) if first == 0x81 else data

    def rest(self):
        """stdout, stderr, and the last JSON."""
        streams, last = {1: [], 2: []}, None
        while (message := self.receive()) is not None:
            if isinstance(message, dict):
                last = message
            else:
                streams[message[0]].append(message[1:])
        return b"".join(streams[1]), b"".join(streams[2]), last

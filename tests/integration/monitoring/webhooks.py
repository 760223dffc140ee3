#!/usr/bin/python3
"""webhooks.py ADDRESS PORT FOLDER [CERT KEY]: receives for webhooks.sh.

A request for /NAME/... is held against FOLDER/NAME.secret, and is a line of FOLDER/NAME.got: status, id, whether the signature is
right, type, app, name, sender. FOLDER/NAME.status is the answer; without it 204. An accepted chat message goes to FOLDER/NAME.chat.
A chat's status 429 comes with Discord's headers, in which Retry-After is in milliseconds."""
import base64
import hmac
import http.server
import json
import ssl
import sys
import time
from pathlib import Path


class Receiver(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def is_signed(self, secret, body):
        key = base64.b64decode(secret.strip().removeprefix("whsec_"))
        id, moment = self.headers["webhook-id"], self.headers["webhook-timestamp"]
        mac = base64.b64encode(hmac.digest(key, f"{id}.{moment}.".encode() + body, "sha256")).decode()
        return self.headers["webhook-signature"] == f"v1,{mac}" and abs(int(moment) - time.time()) < 300

    def do_POST(self):
        file = Path(sys.argv[3], self.path.split("/")[1]).with_suffix
        body = self.rfile.read(int(self.headers["Content-Length"]))
        event = json.loads(body)
        status = int(file(".status").read_text()) if file(".status").exists() else 204
        if "type" not in event:
            if status == 204:
                with file(".chat").open("ab") as chat:
                    chat.write(body + b"\n")
            self.send_response(status)
            if status == 429:
                self.send_header("Retry-After", "1500")
                self.send_header("X-RateLimit-Reset-After", "1.5")
            self.send_header("Content-Length", "0")
            self.end_headers()
            return
        signed = "signed" if self.is_signed(file(".secret").read_text(), body) else "FORGED"
        assert self.headers["Content-Type"] == "application/json"
        with file(".got").open("a") as got:
            words = (event["type"], event["data"]["app"] or "-", event["data"]["name"] or "-", self.client_address[0])
            print(status, self.headers["webhook-id"], signed, *words, file=got)
        self.send_response(status)
        self.send_header("Location", "/elsewhere")
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *_):
        pass


server = http.server.ThreadingHTTPServer((sys.argv[1], int(sys.argv[2])), Receiver)
if len(sys.argv) > 4:
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(*sys.argv[4:])
    server.socket = tls.wrap_socket(server.socket, server_side=True)
print("listens", flush=True)
server.serve_forever()

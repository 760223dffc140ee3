"""A TLS proxy from port 14000 to Pebble on 14001 that injects faults. It prints "STEP STATUS" for each request.

STEP is the first segment of the path. A file fault.STEP in the working directory lists the faults for the next requests:
  busy     503 with Retry-After: 1; prints "STEP early" if the retry comes sooner
  lost     Pebble handles the request, but the client gets 502
  hang     no response
  limited  429 with a Retry-After date one day ahead
  urgent   the renewal window is in the past, as after a revocation
  leaf     the chain has only its first certificate
"""
import base64
import email.utils
import http.client
import http.server
import json
import pathlib
import ssl
import time

trust = ssl.create_default_context(cafile="acme.crt")
not_before = {}
authorizations = set()


def next_fault(step):
    path = pathlib.Path(f"fault.{step}")
    faults = path.read_text().split() if path.exists() else []
    if not faults:
        return None
    path.write_text(" ".join(faults[1:]))
    return faults[0]


class Proxy(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def log_message(self, *args):
        pass

    def forward(self, body):
        pebble = http.client.HTTPSConnection("acme.test", 14001, context=trust)
        pebble.request(self.command, self.path, body or None, dict(self.headers))
        response = pebble.getresponse()
        headers = {k: v for k, v in response.getheaders() if k not in ("Content-Length", "Transfer-Encoding")}
        return response.status, headers, response.read()

    def response_with(self, step, fault, request):
        if fault == "busy":
            not_before[self.client_address] = time.monotonic() + 1
            return 503, {"Retry-After": "1"}, b"busy"
        if fault == "limited":
            tomorrow = email.utils.formatdate(time.time() + 86400, usegmt=True)
            return 429, {"Retry-After": tomorrow}, b'{"type": "urn:ietf:params:acme:error:rateLimited", "detail": "too many"}'
        status, headers, body = self.forward(request)
        if status == 201 and b'"replaces"' in base64.urlsafe_b64decode(json.loads(request)["payload"] + "=="):
            print(step, "replaces", flush=True)
        if step == "order-plz" and status == 201:
            # Pebble sometimes reuses an authorization despite PEBBLE_AUTHZREUSE=0, which skips the challenge. Have the client order again.
            authorization = json.loads(body)["authorizations"][0]
            if authorization in authorizations:
                return 400, headers, b'{"type": "urn:ietf:params:acme:error:badNonce"}'
            authorizations.add(authorization)
        if fault == "lost":
            return 502, {}, b""
        if fault == "urgent":
            body = b'{"suggestedWindow": {"start": "2020-01-01T00:00:00.5Z", "end": "2020-01-01T03:00:00+02:00"}}'
        if fault == "leaf":
            body = b"".join(body.partition(b"-----END CERTIFICATE-----\n")[:2])
        return status, headers, body

    def do_POST(self):
        step = "renewalInfo" if "renewalInfo" in self.path else self.path.split("/")[1]
        request = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if time.monotonic() < not_before.get(self.client_address, 0):
            print(step, "early", flush=True)
        fault = next_fault(step)
        if fault == "hang":
            print(step, "hang", flush=True)
            return
        status, headers, body = self.response_with(step, fault, request)
        print(step, status, flush=True)
        self.send_response_only(status)
        for name, value in {**headers, "Content-Length": len(body)}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_POST


server = http.server.ThreadingHTTPServer(("", 14000), Proxy)
tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
tls.load_cert_chain("acme.crt", "acme.key")
server.socket = tls.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
server.serve_forever()

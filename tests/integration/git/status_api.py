#!/usr/bin/env python3
"""status_api.py PORT DIRECTORY: a mock of the commit status APIs of GitHub and GitLab, over HTTPS on 127.0.0.1.

Each request adds a line to DIRECTORY/statuses. While DIRECTORY/status_code exists, it holds the response's status.
"""
import http.server
import json
import pathlib
import ssl
import sys

PORT, DIRECTORY = int(sys.argv[1]), pathlib.Path(sys.argv[2])
GITHUB_STATES = {"pending", "success", "failure", "error"}
GITLAB_STATES = {"pending", "running", "success", "failed", "canceled"}


class Handler(http.server.BaseHTTPRequestHandler):
    def status_for(self, body):
        forced = DIRECTORY / "status_code"
        if forced.exists():
            return int(forced.read_text())
        if self.headers["Authorization"] != "Bearer mock-token":
            return 401
        if not self.headers["User-Agent"] or self.headers["Content-Type"] != "application/json":
            return 400
        return 201 if body["state"] in (GITLAB_STATES if "/projects/" in self.path else GITHUB_STATES) else 422

    def do_POST(self):
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        status = self.status_for(body)
        fields = " ".join(f"{key}={body[key]}" for key in ("context", "name", "state") if key in body)
        with open(DIRECTORY / "statuses", "a") as log:
            print(status, self.path, fields, file=log)
        self.send_response(status)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *_):
        pass


tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
tls.load_cert_chain(DIRECTORY / "certs/server.crt", DIRECTORY / "certs/server.key")
server = http.server.HTTPServer(("127.0.0.1", PORT), Handler)
server.socket = tls.wrap_socket(server.socket, server_side=True)
server.serve_forever()

#!/usr/bin/env python3
"""forge.py ADDRESS PORT DIRECTORY: a mock of GitHub (/api/v3) and GitLab (/api/v4) over HTTP, with two entries on a page.

It serves the bare repositories in DIRECTORY/git, and adds a line for each API request to DIRECTORY/requests.
Files in DIRECTORY control it:
  pulls/NUMBER    "STATE ORIGIN TITLE": open or closed; branch, fork or deleted-fork
  fault           what all pages but the first are: an HTTP status, "text", "object", "incomplete" or "endless"
  flaky           N: every Nth request for pull requests fails
  shift           a pull request that is closed after the first page was read
"""
import http.server
import itertools
import json
import os
import pathlib
import subprocess
import sys
import urllib.parse

ADDRESS, PORT, DIRECTORY = sys.argv[1], int(sys.argv[2]), pathlib.Path(sys.argv[3])
PAGE_SIZE, REPOSITORY_ID = 2, 7
HEAD_IDS = {"branch": REPOSITORY_ID, "fork": 8, "deleted-fork": None}
request_numbers = itertools.count(1)
failures = itertools.cycle([(500, {}), (502, b"<html>"), (200, b"[{")])
last_states = {}


def control(name):
    try:
        return (DIRECTORY / name).read_text().strip()
    except FileNotFoundError:
        return ""


def pull(number, is_gitlab):
    text = control(f"pulls/{number}")
    if not text:
        return None
    state, origin, title = text.split(" ", 2)
    is_bot = origin == "bot"
    head = HEAD_IDS["branch" if is_bot else origin]
    if is_gitlab:
        return {"id": 1000 + number, "iid": number, "title": title, "state": "opened" if state == "open" else "merged",
                "author": {"username": "project_7_bot_4ffca233" if is_bot else "ann"}, "source_project_id": head, "target_project_id": REPOSITORY_ID}
    return {"id": 1000 + number, "number": number, "title": title, "state": state, "user": {"login": "updater", "type": "Bot" if is_bot else "User"},
            "head": {"repo": head and {"id": head}}, "base": {"repo": {"id": REPOSITORY_ID}}}


def page_of_pulls(query, is_gitlab):
    page, fault = int(query["page"][0]), control("fault")
    if page > 1 and fault.isdigit():
        return int(fault), {}
    if page > 1 and fault in ("text", "object", "incomplete"):
        return 200, {"text": b"<html>", "object": {}, "incomplete": [{"number": 1, "state": "open", "title": ""}]}[fault]
    if fault == "endless":
        page = 1

    numbers = sorted(int(name) for name in os.listdir(DIRECTORY / "pulls"))
    pulls = [p for p in (pull(n, is_gitlab) for n in numbers) if p and p["state"] == query["state"][0]]
    if page == 1 and control("shift"):
        (DIRECTORY / "pulls" / control("shift")).write_text("closed branch shifted")
        (DIRECTORY / "shift").unlink()
    return 200, pulls[(page - 1) * PAGE_SIZE:page * PAGE_SIZE]


class Handler(http.server.BaseHTTPRequestHandler):
    def respond(self, status, body, content_type="application/json"):
        data = body if isinstance(body, bytes) else json.dumps(body).encode()
        self.send_response(status)
        self.send_header("Content-Type", content_type)
        self.send_header("Content-Length", str(len(data)))
        if status == 429:
            self.send_header("Retry-After", "3600")
        self.end_headers()
        self.wfile.write(data)

    def serve_git(self, url, body):
        env = {"PATH": os.environ["PATH"], "GIT_PROJECT_ROOT": str(DIRECTORY / "git"), "GIT_HTTP_EXPORT_ALL": "1",
               "REQUEST_METHOD": self.command, "PATH_INFO": url.path, "QUERY_STRING": url.query,
               "CONTENT_TYPE": self.headers.get("Content-Type", ""), "GIT_PROTOCOL": self.headers.get("Git-Protocol", ""),
               "HTTP_CONTENT_ENCODING": self.headers.get("Content-Encoding", "")}
        output = subprocess.run(["git", "http-backend"], input=body, env=env, stdout=subprocess.PIPE, check=False).stdout
        head, _, data = output.partition(b"\r\n\r\n")
        fields = dict(line.split(": ", 1) for line in head.decode().split("\r\n"))
        self.respond(int(fields.get("Status", "200")[:3]), data, fields.get("Content-Type", "text/plain"))

    def api_response(self, url, report):
        is_gitlab, last = url.path.startswith("/api/v4/projects/"), url.path.rsplit("/", 1)[1]
        if self.headers["Authorization"] != "Bearer mock-token":
            return 401, {}
        if report:
            key = (url.path, report.get("name"))
            is_repeated = last_states.get(key) == report["state"] == "running"
            last_states[key] = report["state"]
            return 400 if is_gitlab and is_repeated else 201, {}
        if control("flaky") and next(request_numbers) % int(control("flaky")) == 0:
            return next(failures)
        if last == ("merge_requests" if is_gitlab else "pulls"):
            return page_of_pulls(urllib.parse.parse_qs(url.query), is_gitlab)
        found = last.isdigit() and pull(int(last), is_gitlab)
        return (200, found) if found else (404, {})

    def do_GET(self):
        url, body = urllib.parse.urlsplit(self.path), self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if not url.path.startswith("/api/"):
            self.serve_git(url, body)
            return
        report = json.loads(body) if body else {}
        status, response = self.api_response(url, report)
        with open(DIRECTORY / "requests", "a") as log:
            print(status, self.path, *(report[k] for k in ("context", "name", "state", "target_url") if k in report), file=log)
        self.respond(status, response)

    do_POST = do_GET

    def log_message(self, *_):
        pass


http.server.ThreadingHTTPServer((ADDRESS, PORT), Handler).serve_forever()

"""The app that each cell works on, and what a client sees of it."""
import http.client
import json
import os
import subprocess
import time

PATIENCE = int(os.environ.get("ORLOP_MATRIX_PATIENCE", 120))  # seconds; only ends a test that would hang

COMPOSE = r"""
x-base: &base {image: busybox, pull_policy: never, stop_signal: SIGKILL}
services:
  migrate: {<<: *base, command: [test, "$RELEASE", "!=", bad]}
  web:
    <<: *base
    command: [sh, -c, "echo $RELEASE $$(cat /proc/sys/kernel/random/uuid) >/tmp/index.html; exec httpd -f -h /tmp"]
    tmpfs: [/tmp]
    ports: ["$PORT:80"]
    restart: unless-stopped
    deploy: {replicas: 3, resources: {reservations: {memory: $MEMORY}}}
    depends_on: {migrate: {condition: service_completed_successfully}}
  db:
    <<: *base
    command: [sh, -c, "cp /write /www/cgi-bin; chmod +x /www/cgi-bin/write; exec httpd -f -h /www"]
    tmpfs: ["/www/cgi-bin:exec"]
    environment: {SETTING: $SETTING}
    ports: ["1$PORT:80"]
    restart: unless-stopped
    volumes: ["data:/www/data"]
    configs: [write]
    deploy: {placement: {constraints: [node.labels.db == yes]}}
  job: {<<: *base, command: [echo, job done], x-orlop: {schedule: "0 0 29 2 *"}}
volumes: {data: }
configs:
  write:
    content: |
      #!/bin/sh
      echo "$$QUERY_STRING" >>/www/data/rows && sync /www/data/rows && printf '\r\nwritten'
"""


class Failure(Exception):
    pass


def eventually(test, complaint):
    deadline, pause = time.monotonic() + PATIENCE, 0.1
    while not test():
        if time.monotonic() > deadline:
            raise Failure(complaint() if callable(complaint) else complaint)
        time.sleep(pause)
        pause = min(2 * pause, 2)


class App:
    def __init__(self, directory, address, port, memory):
        self.directory, self.address, self.port = directory, address, port
        self.name = directory.name
        self.variables = {"RELEASE": "1", "SETTING": "1", "PORT": str(port), "MEMORY": str(memory)}
        self.rows, self.writes = set(), 0  # acknowledged, attempted
        self.releases = set()  # all that ever responded
        directory.mkdir()
        self.write_file()

    def write_file(self):
        """The release is a literal of the file, because a rollback keeps the values of variables."""
        (self.directory / "compose.yaml").write_text(COMPOSE.replace("$RELEASE", self.variables["RELEASE"]))

    def orlop(self, line):
        """Returns exit code and output. Leading NAME=VALUE words change the Compose file's variables permanently."""
        words = line.split()
        while "=" in words[0]:
            self.variables.update([words.pop(0).split("=")])
            self.write_file()
        try:
            done = subprocess.run(["orlop", *words], cwd=self.directory, env=os.environ | self.variables, timeout=PATIENCE,
                                  stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        except subprocess.TimeoutExpired as e:
            raise Failure(f"`{line}` does not end: {(e.output or b'').decode()[-600:]}") from None
        return done.returncode, done.stdout.decode()

    def must(self, line):
        code, output = self.orlop(line)
        if code:
            raise Failure(f"`{line}` exits with {code}: {output[-600:]}")
        return output

    def why(self):
        """Returns whether the app is called healthy, and the text."""
        code, output = self.orlop("why --format json")
        if code:
            return False, output
        response = json.loads(output)
        return response["healthy"], "\n".join(response["lines"])

    def get(self, port, path):
        connection = http.client.HTTPConnection(self.address, port, timeout=2)
        try:
            connection.request("GET", path)
            response = connection.getresponse()
            return response.read().decode() if response.status == 200 else None
        except (OSError, http.client.HTTPException):
            return None
        finally:
            connection.close()

    def web(self):
        """The release and the process that respond to one request, or None."""
        words = (self.get(self.port, "/") or "").split()
        self.releases.update(words[:1])
        return tuple(words) or None

    def replicas(self):
        """The distinct responses to many requests; empty if one request fails."""
        seen = set()
        for _ in range(16):
            seen.add(self.web())
            if None in seen:
                return set()
        return seen

    def serves(self, release):
        return {seen for seen, _ in self.replicas()} == {release}

    def write(self):
        self.writes += 1
        row = str(self.writes)
        acknowledged = self.get(10000 + self.port, "/cgi-bin/write?" + row) == "written"
        if acknowledged:
            self.rows.add(row)
        return acknowledged

    def read(self):
        return set((self.get(10000 + self.port, "/data/rows") or "").split())

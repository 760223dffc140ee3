"""Runs one case on Docker or Orlop, and returns its facts."""

import http.client
import json
import os
import re
import shutil
import socket
import subprocess
import time
import urllib.parse
from pathlib import Path

import yaml

import images

PATIENCE = int(os.environ.get("ORLOP_COMPARE_PATIENCE", 120))  # seconds; only a failure waits that long
HOST = (Path(__file__).parent / "host.sh").read_text()
CLIENTS = {"docker": "docker-compose", "orlop": "orlop"}
LIFECYCLE = ("create", "start", "die", "destroy")


def parse(text):
    facts = {}
    for line in text.splitlines():
        name, _, value = re.sub(r"\s+", " ", line + " ").partition(": ")
        facts.setdefault(name, []).append(value.strip())
    return {name: " ".join(sorted(set(values))) for name, values in facts.items()}


def check_out(source, target):
    """As Git does: only regular files, with a new modification time."""
    if os.path.isfile(source):
        shutil.copy(source, target)


class Engine:
    def __init__(self, name, options):
        self.name, self.options = name, options
        self.all_capabilities = re.search(r"CapBnd:\s*(\w+)", Path("/proc/self/status").read_text())[1]
        load = ["docker", "load"] if name == "docker" else ["orlop", "image", "import", "-"]
        for archive in images.archives(options.busybox):
            subprocess.run(load, input=archive, check=True, stdout=subprocess.DEVNULL)
        if name == "orlop":
            self.token = subprocess.run(["orlop", "token", "create", "--api", "--role", "admin"], check=True, capture_output=True, text=True).stdout.strip()

    def get(self, path, **query):
        connection = http.client.HTTPConnection("engine")
        with socket.socket(socket.AF_UNIX) as connection.sock:
            connection.sock.connect(self.options.socket)
            connection.request("GET", f"/v1.45{path}?{urllib.parse.urlencode(query)}")
            return [json.loads(line) for line in connection.getresponse().read().splitlines()]


class Run:
    def __init__(self, engine, case, number):
        self.engine, self.case, self.log, self.lines = engine, case, "", []
        self.project = f"case{number}x"
        self.directory = engine.options.work / self.project
        self.filters = json.dumps({"label": [f"com.docker.compose.project={self.project}"]})
        client = os.environ["BUILD_CLIENT"] if engine.name == "docker" and case.get("builds") else CLIENTS[engine.name]
        self.env = dict(os.environ, **case.get("env", {}), ENGINE=engine.name, CLIENT=client, PROJECT=self.project, PWD=str(self.directory),
                        SOCKET=engine.options.socket, DAEMON=engine.options.daemon, PATIENCE=str(PATIENCE))

    def command(self, *argv):
        result = subprocess.run(argv, cwd=self.directory, env=self.env, stdin=subprocess.DEVNULL, capture_output=True, text=True,
                                timeout=120 + 5 * PATIENCE, check=False)
        self.log += result.stderr
        return result

    def compose(self, *arguments):
        return self.command(self.env["CLIENT"], *arguments)

    def script(self, key):
        if key in self.case:
            self.lines += self.command("bash", "-c", HOST + self.case[key]).stdout.splitlines()

    def containers(self):
        return self.engine.get("/containers/json", all=1, filters=self.filters)[0]

    def start(self):
        """`docker compose up -d` returns when the containers have started, and `orlop up -d` before."""
        if self.case.get("up") is False:
            return True
        if self.compose("up", *self.case.get("up", ["-d"])).returncode:
            return False
        deadline = time.monotonic() + PATIENCE
        while time.monotonic() < deadline:
            states = [c["State"] for c in self.containers()]
            if states and "created" not in states:
                return True
            time.sleep(0.05)
        return False

    def check_redeploy(self):
        """Adds facts, which no recording has, if deploying the same project again would change a service."""
        if self.engine.name != "orlop" or self.case.get("up") is False:
            return
        checkout = self.directory.with_suffix(".checkout") / self.project
        shutil.copytree(self.directory, checkout, symlinks=True, copy_function=check_out)
        if not self.check_http_deploy():
            checkout = self.directory  # the path of a bind mount is part of the definition
            for name in self.case.get("files", {}):
                (checkout / name).touch()
        output = self.command("env", "-C", checkout, "orlop", "up", "--dry-run").stderr
        if "DRY-RUN MODE -  Container" not in output:
            self.lines.append(f"new checkout: {output!r}")
        self.lines += [f"new checkout: {line}" for line in output.splitlines() if line.endswith(" changed")]

    def check_http_deploy(self):
        """Returns False if the project mounts its own files, which the HTTP API refuses."""
        files = {str(path.relative_to(self.directory)): path.read_text(errors="replace") for path in self.directory.rglob("*")
                 if path.is_file() and path.stat().st_size < 65536}  # larger files are a case's data
        files[".env"] = files.get(".env", "") + "".join(f"\n{name}='{value}'" for name, value in self.case.get("env", {}).items())
        executable = [name for name in files if os.access(self.directory / name, os.X_OK)]
        request = self.directory.with_suffix(".request")
        request.write_text(json.dumps({"name": self.project, "files": files, "executable": executable, "dry_run": True}))
        result = self.command("curl", "-sS", "--noproxy", "*", "--retry", "8", "--retry-connrefused", "-H", f"Authorization: Bearer {self.engine.token}",
                              "-o", f"../{self.project}.json", "http://127.0.0.1:738/api/v1/deploy",
                              "-d", f"@{request}")
        result.check_returncode()
        response = json.loads(self.directory.with_suffix(".json").read_text())
        if "error" in response:
            if "uploaded files cannot be mounted" in response["error"]["message"]:
                return False
            self.lines.append(f"HTTP deploy: {response}")
        self.lines += [f"HTTP deploy: {c}" for c in response.get("changes", []) if c["text"].endswith(" changed")]
        return True

    def await_serving(self, container):
        """A stop signal is lost until serve.sh has set its traps."""
        if self.engine.name == "docker":
            return  # its root has no ps; a recording with a lost signal shows exit code 137
        top = f"/containers/{container['Id']}/top"
        deadline = time.monotonic() + PATIENCE
        while "sleep 1d" not in str(self.engine.get(top)) and time.monotonic() < deadline:
            time.sleep(0.05)

    def describe(self):
        for container in self.containers():
            if container["State"] == "running" and "serve" in container["Command"]:
                self.await_serving(container)
            name = container["Names"][0].lstrip("/").removeprefix(self.project + "-")
            code = re.match(r"Exited \((\d+)", container["Status"])
            self.lines.append(f"container {name}: {container['State']} {code[1] if code else ''}")

    def events(self, since):
        actions = {}
        for event in self.engine.get("/events", since=since, until=f"{time.time():.6f}", filters=self.filters):
            attributes = event["Actor"]["Attributes"]
            if event["Type"] == "container" and event["Action"] in LIFECYCLE:
                code = f"({attributes.get('exitCode')})" if event["Action"] == "die" else ""
                actions.setdefault(attributes["name"].removeprefix(self.project + "-"), []).append(event["Action"] + code)
        self.lines += [f"events {name}: {' '.join(each)}" for name, each in actions.items()]

    def normalize(self, text):
        text = text.replace(str(self.directory), "DIRECTORY").replace(self.project, "PROJECT")
        text = re.sub(r"\b10\.\d+\.\d+\.\d+", "ADDRESS", text.replace(self.engine.all_capabilities, "ALL"))
        return re.sub(r"\b[0-9a-f]{12}\b", "ID", text)

    def facts(self):
        """Returns None if the machine lacks what the case needs."""
        since = int(time.time()) - 1
        for name, text in {"compose.yaml": yaml.safe_dump(self.case["compose"], sort_keys=False), **self.case.get("files", {})}.items():
            (self.directory / name).parent.mkdir(parents=True, exist_ok=True)
            (self.directory / name).write_text(text)
        if "needs" in self.case and self.command("bash", "-c", HOST + self.case["needs"]).returncode:
            return None
        try:
            self.script("before")
            started = self.start()
            self.lines.append(f"up: {'succeeds' if started else 'fails'}")
            if started and self.case.get("inside") is not False:
                probe = self.compose("exec", "-T", "-e", f"PATIENCE={PATIENCE}", "main", "/probe", self.case.get("inside", ""))
                self.lines += probe.stdout.splitlines()
            if started:
                self.check_redeploy()
                self.script("after")
                self.describe()
        finally:
            self.compose("down", "--volumes", "--remove-orphans")
            self.script("finally")
        if started:
            self.events(since)
        facts = parse(self.normalize("\n".join(self.lines)))
        return {name: value for name, value in facts.items() if not re.match(self.case.get("varies", "$^"), name)}

"""Docker's API as a program in a container has it, and what Traefik's provider asks of it."""
import http.client
import json
import os
import re
import socket
import subprocess


def pid_of(container):
    return subprocess.run(["orlop", "inspect", "-f", "{{.State.Pid}}", container], check=True, capture_output=True, text=True).stdout.strip()


class Inside:
    def __init__(self, pid, path="/var/run/docker.sock"):
        self.pid, self.path = pid, path

    def connect(self):
        """In the root of the container, as nobody."""
        s, ours, cwd = socket.socket(socket.AF_UNIX), os.open("/", os.O_PATH), os.getcwd()
        os.chroot(f"/proc/{self.pid}/root")
        os.seteuid(65534)
        try:
            s.connect(self.path)
        finally:
            os.seteuid(0)
            os.fchdir(ours)
            os.chroot(".")
            os.chdir(cwd)
            os.close(ours)
        s.settimeout(120)
        return s

    def send(self, method, target, body=None):
        c = http.client.HTTPConnection("docker")
        c.sock = self.connect()
        c.request(method, "/v1.44" + target, None if body is None else json.dumps(body), {"Connection": "close"})
        return c.getresponse()

    def ask(self, method, target, body=None):
        answer = self.send(method, target, body)
        return answer.status, answer.read().decode(errors="replace")

    def get(self, target):
        status, text = self.ask("GET", target)
        assert status == 200, (target, status, text)
        return json.loads(text)

    def names(self):
        return sorted(c["Names"][0][1:] for c in self.get("/containers/json"))

    def run(self, container, *command, **more):
        status, text = self.ask("POST", f"/containers/{container}/exec", {"Cmd": command, "AttachStdout": True, **more})
        return (status, text) if status != 201 else self.ask("POST", f"/exec/{json.loads(text)['Id']}/start", {})


class Provider:
    """Traefik's: it lists and inspects all containers at its start, and again at three kinds of events."""

    def __init__(self, api):
        self.api = api
        api.get("/version")
        self.events = api.send("GET", '/events?filters={"type":{"container":true}}')

    def routes(self):
        found = {}
        for listed in self.api.get("/containers/json"):
            status, text = self.api.ask("GET", f"/containers/{listed['Id']}/json")
            c = json.loads(text)
            if status != 200 or not c["State"]["Running"] or c["Config"]["Labels"].get("traefik.enable") != "true":
                continue
            if (c["State"].get("Health") or {"Status": "healthy"})["Status"] != "healthy":
                continue
            labels = c["Config"]["Labels"]
            rule = next(v for k, v in labels.items() if re.fullmatch(r"traefik\.http\.routers\..*\.rule", k))
            ports = [v for k, v in labels.items() if k.endswith(".loadbalancer.server.port")]
            port = (ports or sorted((p.split("/")[0] for p in c["NetworkSettings"]["Ports"]), key=int))[0]
            address = next(iter(c["NetworkSettings"]["Networks"].values()))["IPAddress"]
            found.setdefault(rule, set()).add(f"{address}:{port}")
        return found

    def next_event(self):
        while True:
            e = json.loads(self.events.readline())
            if e["Action"] in ("start", "die") or e["Action"].startswith("health_status"):
                return e

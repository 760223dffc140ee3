"""sandbox_client.py ROUNDS RECORDS: the measurements of tests/bench/sandbox, as one line. Runs in the node's PID namespace."""

import contextlib
import fcntl
import http.client
import json
import os
import re
import socket
import struct
import subprocess
import sys
import time
from pathlib import Path
from statistics import median
from urllib.parse import urlsplit

from sandbox_records import multiply

GUEST_KIB = 192 << 10
TUNSETIFF, TAP_FLAGS = 0x400454CA, 0x5002
RENEW_FRAME_TAG = 8 << 3 | 2  # GuestDown.renew thaws the workload


def request(method, path, body=b"", headers=()):
    connection = http.client.HTTPConnection(urlsplit(os.environ["E2B_API_URL"]).netloc, timeout=300)
    connection.request(method, path, body, {"X-API-Key": os.environ["E2B_API_KEY"], **dict(headers)})
    response = connection.getresponse()
    assert response.status < 300, response.read()
    return response


def control(method, path, **body):
    text = request(method, path, json.dumps(body).encode() if body else b"", {"Content-Type": "application/json"}).read()
    return json.loads(text) if text else None


def create(template="base"):
    return control("POST", "/sandboxes", templateID=template, timeout=3600)


def kill(sandbox):
    control("DELETE", "/sandboxes/" + sandbox["sandboxID"])


def events(sandbox, command):
    message = json.dumps({"process": {"cmd": "/bin/bash", "args": ["-l", "-c", command]}}).encode()
    headers = {"E2b-Sandbox-Id": sandbox["sandboxID"], "X-Access-Token": sandbox["envdAccessToken"], "Content-Type": "application/connect+json"}
    response = request("POST", "/process.Process/Start", struct.pack(">BI", 0, len(message)) + message, headers)
    while True:
        flags, size = struct.unpack(">BI", response.read(5))
        if flags:
            return
        yield json.loads(response.read(size))["event"]


def milliseconds(function, *arguments):
    began = time.monotonic()
    result = function(*arguments)
    return (time.monotonic() - began) * 1000, result


def create_until_output(template):
    sandbox = create(template)
    next(event for event in events(sandbox, "echo hello") if "data" in event)
    return sandbox


def qemu_pids():
    """Those of the benchmark's node."""
    found = []
    for pid in subprocess.run(["pgrep", "^qemu"], stdout=subprocess.PIPE, text=True).stdout.split():
        with contextlib.suppress(OSError):  # it has exited
            found += [pid] * (os.environ["NODE_CGROUP"] in Path(f"/proc/{pid}/cgroup").read_text())
    return found


def await_no_qemu():
    while qemu_pids():
        time.sleep(0.05)


class BareQemu:
    """Saves the only running sandbox through its jail, and restores it without Orlop."""

    def __init__(self):
        (pid,) = qemu_pids()
        jail = re.search(r"PPid:\s*(\d+)", Path(f"/proc/{pid}/status").read_text())[1]
        self.argv = Path(f"/proc/{pid}/cmdline").read_text().split("\0")[:-1]
        self.files, self.writable = {}, set()
        with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as saver:
            saver.connect(f"/proc/{jail}/root/run/save.sock")
            assert not saver.recv(1024)[0]
            socket.send_fds(saver, [b"\0"], [os.open(name, os.O_RDWR | os.O_CREAT) for name in ("facts", "state", "memory")])
            assert not saver.recv(1024)[0]
            arguments = " ".join(self.argv)
            for fd, index in re.findall(r"fd=(\d+),set=(\d+)", arguments):
                self.files[fd] = f"disk{index}"
                if f"id=disk{index},driver=raw,read-only=off" in arguments:
                    self.writable.add(f"disk{index}")
            self.files.update({self.argv[self.argv.index(o) + 1].split("/")[-1]: o[1:] for o in ("-kernel", "-initrd")})
            self.sources = {name: os.open(f"/proc/{jail}/fd/{fd}", os.O_RDONLY) for fd, name in self.files.items()}
            for name, source in self.sources.items():
                subprocess.run(["cp", "--sparse=always", f"/proc/self/fd/{source}", name], pass_fds=[source], check=True)

    def command_line(self, ends, tap):
        fds = [tap, *(end.fileno() for end in ends.values())]

        def reopen(old):
            name = self.files[old]
            fds.append(os.open(name + ".copy", os.O_RDWR) if name in self.writable else os.open(name, os.O_RDONLY))
            return fds[-1]

        rules = [
            (r"socket,id=(\w+),fd=\d+", lambda m: f"socket,id={m[1]},fd={ends[m[1]].fileno()}"),
            (r"^fd=(\d+),set=", lambda m: f"fd={reopen(m[1])},set="),
            (r"^/proc/self/fd/(\d+)$", lambda m: self.files[m[1]]),
            (r"(tap,id=net0,fd=)\d+", rf"\g<1>{tap}"),
        ]
        argv = self.argv
        for pattern, replacement in rules:
            argv = [re.sub(pattern, replacement, argument) for argument in argv]
        return argv, fds

    def first_output_ms(self):
        for name in self.writable:
            subprocess.run(["cp", "--sparse=always", name, name + ".copy"], check=True)
        tap = os.open("/dev/net/tun", os.O_RDWR)
        fcntl.ioctl(tap, TUNSETIFF, struct.pack("16sH22x", b"bare%d", TAP_FLAGS))
        pairs = {name: socket.socketpair() for name in ("control", "monitor", "console")}
        argv, fds = self.command_line({name: pair[1] for name, pair in pairs.items()}, tap)
        state = os.open("state", os.O_RDONLY)
        monitor, console = pairs["monitor"][0].makefile("rw"), pairs["console"][0].makefile("rwb", 0)

        def execute(command, **arguments):
            print(json.dumps({"execute": command, "arguments": arguments}), file=monitor, flush=True)
            response = next(m for m in map(json.loads, monitor) if "return" in m or "error" in m)
            return response["return"]

        began = time.monotonic()
        with subprocess.Popen(argv, pass_fds=[*fds, state]) as qemu:
            try:
                execute("qmp_capabilities")
                execute("migrate-set-capabilities", capabilities=[{"capability": "x-ignore-shared", "state": True}])
                execute("migrate-incoming", uri=f"fd:{state}")
                while execute("query-status")["status"] == "inmigrate":
                    pass
                execute("cont")
                renew = bytes([8, *(time.time_ns() >> 7 * i & 127 | (i < 8) << 7 for i in range(9))])
                frame = bytes([RENEW_FRAME_TAG, len(renew)]) + renew
                pairs["control"][0].sendall(struct.pack("<I", len(frame)) + frame)
                console.write(b"echo hello\n")
                pairs["console"][0].settimeout(60)
                while b"hello" not in console.readline():
                    pass
                return (time.monotonic() - began) * 1000
            finally:
                qemu.kill()
                for fd in {*fds, state} - {pair[1].fileno() for pair in pairs.values()}:
                    os.close(fd)


def start_ms(start, template):
    ms, sandbox = milliseconds(start, template)
    kill(sandbox)
    await_no_qemu()
    return ms


def command_ms(sandbox, rounds):
    through_api = [milliseconds(list, events(sandbox, "echo hello"))[0] for _ in range(4 * rounds)]
    loop = "for ((i = 0; i < %d; i++)); do /bin/bash -l -c 'echo hello'; done >/dev/null"
    short, long = (milliseconds(list, events(sandbox, loop % n))[0] for n in (0, 4 * rounds))
    return median(through_api), (long - short) / (4 * rounds)


def shared_percent():
    sandbox = create("shared")
    own = qemu_pids()
    forks = control("POST", f"/sandboxes/{sandbox['sandboxID']}/fork", count=10, timeout=3600)
    total = {"Rss": 0, "Pss": 0}
    for pid in set(qemu_pids()) - set(own):
        mapping = re.search(rf"Size: +{GUEST_KIB} kB\n(.*?)VmFlags", Path(f"/proc/{pid}/smaps").read_text(), re.S)[1]
        for key in total:
            total[key] += int(re.search(rf"^{key}: +(\d+)", mapping, re.M)[1])
    for fork in forks:
        kill(fork["sandbox"])
    kill(sandbox)
    return 100 - 100 * total["Pss"] / total["Rss"]


def orlop(*arguments):
    subprocess.run([os.environ["ORLOP_BUILD"] + "/cli/orlop", *arguments], check=True, stdout=sys.stderr)


def costs_with_records(backup, count, rounds):
    """Of a creation, and of a page from the middle of the list."""
    Path("records").write_bytes(backup)
    orlop("restore", "--force", "records")
    for _ in range(3):  # until the node has loaded the restored state
        start_ms(create, "base")

    tokens = [""]
    while token := request("GET", f"/v2/sandboxes?limit=50&nextToken={tokens[-1]}").headers["X-Next-Token"]:
        tokens.append(token)
    assert len(tokens) == count // 50
    page = f"/v2/sandboxes?limit=50&state=paused&nextToken={tokens[len(tokens) // 2]}"
    turns = [(start_ms(create, "base"), milliseconds(control, "GET", page)[0]) for _ in range(rounds)]

    sandbox = create()
    print(f"== a pause with {count} records: {milliseconds(control, 'POST', '/sandboxes/' + sandbox['sandboxID'] + '/pause')[0]:.0f} ms", file=sys.stderr)
    return map(median, zip(*turns, strict=True))


def costs_of_growth(rounds, records):
    os.environ["E2B_API_KEY"] = os.environ["TENANT_KEY"]
    paused = create()["sandboxID"]
    control("POST", f"/sandboxes/{paused}/pause")
    await_no_qemu()
    orlop("backup", "state", "--unencrypted", "state.backup")
    backup = Path("state.backup").read_bytes()
    return [cost for count in (100, records) for cost in costs_with_records(multiply(backup, paused, count), count, rounds)]


def main(rounds, records):
    await_no_qemu()
    sandbox = create()
    bare = BareQemu()
    command, own = command_ms(sandbox, rounds)
    kill(sandbox)
    shared = shared_percent()
    await_no_qemu()

    turns = [(start_ms(create_until_output, "base"), start_ms(create_until_output, "shared"), bare.first_output_ms()) for _ in range(rounds)]
    values = (*map(median, zip(*turns, strict=True)), command, own, shared, *costs_of_growth(rounds, records))
    print(*(f"{value:.1f}" for value in values))


main(*map(int, sys.argv[1:]))

"""The clients of tests/bench/http: SOCKET COMPOSE-FILE CONTAINERS CLIENTS PID-OF-ORLOP-HTTP PID-OF-THE-SCHEDULER."""
import concurrent.futures
import glob
import json
import selectors
import socket
import statistics
import subprocess
import sys
import time

ROUNDS = 50  # a median of fewer varies by a factor of two between runs
path, compose = sys.argv[1:3]
containers, clients, holder, scheduler = map(int, sys.argv[3:])


def send(method, target, body=""):
    s = socket.socket(socket.AF_UNIX)
    s.connect(path)
    s.sendall(f"{method} {target} HTTP/1.0\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())
    return s


def ask(method, target, body=""):
    with send(method, target, body) as s:
        head, _, answer = b"".join(iter(lambda: s.recv(1 << 20), b"")).partition(b"\r\n\r\n")
    assert head.split()[1].startswith(b"2"), answer
    return answer


def size_of(target, room=bytearray(1 << 20)):
    """Read to its last byte and not kept: to join megabytes is Python's time, not the answer's."""
    with send("GET", target) as s:
        return sum(iter(lambda: s.recv_into(room), 0))


def worker():
    pid = holder
    while children := open(f"/proc/{pid}/task/{pid}/children").read().split():
        pid = children[0]
    return pid


def cpu_ms(pid):
    return sum(int(open(f).read().split()[0]) for f in glob.glob(f"/proc/{pid}/task/*/schedstat")) / 1e6


def mib(field):
    return next(int(line.split()[1]) for line in open(f"/proc/{worker()}/status") if line.startswith(field)) / 1024


def result(name, ms):
    print(f"result http.{name} {ms:.1f} ms", flush=True)


def list_all(name, count):
    whole = ask("GET", "/containers/json?all=1")
    assert len(json.loads(whole)) == count
    rounds, pid = [], worker()
    for _ in range(ROUNDS):
        before = time.monotonic() * 1000, cpu_ms(pid), cpu_ms(scheduler)
        assert size_of("/containers/json?all=1") > len(whole) * 0.99  # its ages change
        rounds.append([b - a for a, b in zip(before, (time.monotonic() * 1000, cpu_ms(pid), cpu_ms(scheduler)))])
    wall, own, theirs = map(statistics.median, zip(*rounds))
    print(f"{name}: CPU of the worker {own:.0f} ms, of the scheduler {theirs:.0f} ms; the worker's peak {mib('VmHWM'):.0f} MiB")
    result(name, wall)


def create(name):
    ask("POST", f"/containers/create?name={name}", '{"Image": "busybox", "HostConfig": {"NetworkMode": "none"}}')


def events():
    ask("GET", "/_ping")
    idle, pid = mib("VmRSS"), worker()
    deaf, readers, rounds = send("GET", "/events"), selectors.DefaultSelector(), []
    for _ in range(clients - 1):
        s = send("GET", "/events")
        s.recv(4096)  # the head of the answer: it listens
        readers.register(s, selectors.EVENT_READ)
    for n in range(ROUNDS):
        before, waiting = (time.monotonic() * 1000, cpu_ms(pid) + cpu_ms(scheduler)), clients - 1
        create(f"heard-{n}")
        while waiting:
            for key, _ in readers.select():
                data = key.fileobj.recv(65536)
                assert data, "a client was cut off"
                waiting -= b'"name":"heard-%d"' % n in data
        rounds.append((time.monotonic() * 1000 - before[0], cpu_ms(pid) + cpu_ms(scheduler) - before[1]))
    wall, cpu = map(statistics.median, zip(*rounds))
    print(f"events: CPU of worker and scheduler {cpu:.0f} ms for one; {(mib('VmRSS') - idle) * 1024 / clients:.0f} KiB for each client")
    result("event-at-all-clients", wall)
    for s in [deaf] + [key.fileobj for key in readers.get_map().values()]:
        s.close()
    for n in range(ROUNDS):
        ask("DELETE", f"/containers/heard-{n}")


events()
subprocess.run(["orlop", "-f", compose, "create"], check=True, capture_output=True)
list_all("list-of-one-service", containers)
subprocess.run(["orlop", "-f", compose, "down"], check=True, capture_output=True)
began = time.monotonic(), cpu_ms(scheduler)
with concurrent.futures.ThreadPoolExecutor(16) as pool:
    list(pool.map(create, (f"c{n}" for n in range(containers))))
print(f"made by themselves in {time.monotonic() - began[0]:.1f} s; CPU of the scheduler {(cpu_ms(scheduler) - began[1]) / 1000:.1f} s")
list_all("list-of-containers-by-themselves", containers)

"""Of tests/bench/api: api_pages.py LINK SCHEDULER-PID CONTAINERS SECONDS"""
import selectors
import sys
import time

from api_client import Api, Overview

PAGES = 200
url, link = sys.argv[1].split("/#login=")
containers, seconds = int(sys.argv[3]), int(sys.argv[4])
admin = Api(url, Api(url)("login", {"link": link})["token"])
node = admin("node-list")["nodes"][0]["name"]
kept, streams = admin.connect(), selectors.DefaultSelector()


def cpu_s():
    with open(f"/proc/{sys.argv[2]}/stat") as stat:
        return sum(map(int, stat.read().rsplit(")")[1].split()[11:13])) / 100


def read_until(end, heard):
    """HEARD: when the last page got each mark."""
    while (left := end - time.monotonic()) > 0:
        for key, _ in streams.select(left):
            data = key.fileobj.recv(1 << 20)
            assert data, "a stream has ended"
            for part in data.split(b'"mark-')[1:]:
                if b'"' in part:
                    heard[int(part.split(b'"')[0])] = time.monotonic()


def churn(first):
    """Per cent of a core; for each change, the ms until all pages have it or a later one."""
    began, cpu, sent, heard = time.monotonic(), cpu_s(), {}, {}
    for i in range(first, first + 10 * seconds):
        sent[i] = time.monotonic()
        admin("node-label", {"node": node, "set": [{"key": "k", "value": f"mark-{i}"}]}, connection=kept)
        read_until(sent[i] + 0.1, heard)
    load = 100 * (cpu_s() - cpu) / (time.monotonic() - began)
    read_until(time.monotonic() + 2, heard)
    return load, sorted(1000 * (min((t for k, t in heard.items() if k >= i), default=1e9) - at) for i, at in sent.items())


def result(name, value, unit):
    print(f"result api.{name}-{containers} {value:.1f} {unit}")


without = churn(0)[0]
assert len(Overview(admin).rows["container"]) == containers
tokens = [admin("token-make", {"role": "viewer", "ttl_ms": 600_000}) for _ in range(PAGES)]
pages = []
for token in tokens:
    pages.append(Api(url, token["token"]).send("overview?follow=true"))
    while b'"more":false' not in pages[-1].readline():
        pass
    streams.register(pages[-1].connection.sock, selectors.EVENT_READ)
load, waits = churn(10 * seconds)
print(f"{containers} containers: the changes alone take {without:.1f} % of a core, with {PAGES} pages {load:.1f} %")
result("cpu-of-pages", load - without, "%-of-a-core")
result("change-is-seen-p95", waits[len(waits) * 95 // 100], "ms")
for token in tokens:
    admin("token-remove", {"id": token["id"]})

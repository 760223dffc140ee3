"""Of tests/bench/http, FOLDER: how soon a client that asks as Traefik does, in a container, has its new routes."""
import os
import statistics
import subprocess
import sys
import time

from inside import Inside, Provider, pid_of

os.chdir(sys.argv[1])
os.mkfifo("probe")  # a health check that ends when it is written to
open("proxy.yaml", "w").write("""
name: proxy
x-box: &box {image: busybox, command: [sleep, inf], stop_signal: SIGKILL}
services:
  traefik: {<<: *box, volumes: ["/var/run/docker.sock:/var/run/docker.sock:ro"]}
  web:
    <<: *box
    expose: [80]
    volumes: ["./probe:/probe"]
    healthcheck: {test: [CMD, cat, /probe], interval: 1h, timeout: 1h, start_period: 1h, start_interval: 100ms}
    labels: [traefik.enable=true, "traefik.http.routers.web.rule=Host(`web`)"]
""")


def orlop(*args):
    subprocess.run(["orlop", "-f", "proxy.yaml", *args], check=True, capture_output=True)


def until_heard(action, routes, began):
    while traefik.next_event()["Action"] != action:
        pass
    assert len(traefik.routes()) == routes
    return (time.monotonic() - began) * 1000


orlop("up", "--wait", "traefik")
orlop("create", "web")
traefik, healthy, leaving = Provider(Inside(pid_of("proxy-traefik-1"))), [], []
for _ in range(15):
    orlop("start", "web")
    with open("probe", "w"):
        began = time.monotonic()
    healthy.append(until_heard("health_status: healthy", 1, began))
    began, stop = time.monotonic(), subprocess.Popen(["orlop", "-p", "proxy", "stop", "web"], stderr=subprocess.DEVNULL)
    leaving.append(until_heard("health_status: draining", 0, began))
    stop.wait()
orlop("down")
for name, ms in ("route-when-healthy", statistics.median(healthy)), ("route-gone-before-stop", statistics.median(leaving)):
    print(f"result http.{name} {ms:.1f} ms")

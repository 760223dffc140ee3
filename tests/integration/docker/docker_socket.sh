#!/bin/bash
# A docker.sock for each service that mounts one, on a machine without a scheduler: what each may, Traefik's file, restarts.
. "$(dirname "$0")/../../lib/cluster.sh"
cluster_new 2 1
on 1 orlop image import -q "$images/busybox.tar" busybox >/dev/null || fail "import"
cd "$test_dir" || exit 1
cat >compose.yaml <<'YAML'
name: site
x-box: &box
  image: busybox
  command: [sleep, inf]
  stop_signal: SIGKILL
  deploy: {placement: {constraints: [node.hostname == m2]}}
services:
  traefik:
    <<: *box
    read_only: true
    environment: {OWN: mine}
    volumes: ["/var/run/docker.sock:/var/run/docker.sock:ro"]
  admin: {<<: *box, volumes: ["/run/docker.sock:/tmp/docker.sock"]}
  healer: {<<: *box, volumes: ["/var/run/docker.sock:/var/run/docker.sock"], x-orlop: {docker_api: app}}
  whoami:
    <<: *box
    stop_signal: SIGTERM # which it does not hear
    stop_grace_period: 1s
    expose: [8000]
    environment: {PASSWORD: sibling}
    volumes: ["data:/data"]
    healthcheck: {test: [CMD, test, -e, /well], interval: 200ms, start_interval: 200ms, start_period: 10m}
    labels: [traefik.enable=true, "traefik.http.routers.whoami.rule=Host(`whoami.localhost`)"]
volumes: {data: {}}
YAML
cat >other.yaml <<'YAML'
name: other
services:
  db:
    image: busybox
    command: [sh, -c, "sleep inf", canary]
    stop_signal: SIGKILL
    environment: {PASSWORD: canary}
    configs: [jewel]
    volumes: ["safe:/safe"]
    labels: [traefik.enable=true, "traefik.http.routers.db.rule=Host(`db`)", traefik.http.services.db.loadbalancer.server.port=81]
volumes: {safe: {}}
configs: {jewel: {content: canary}}
YAML
on 1 orlop -f other.yaml up -d >out 2>&1 && on 1 orlop up -d >out 2>&1 || fail "up: $(cat out)"
expect "who is warned" "services.admin.volumes[0]" "$(grep 'root access to every node' out | grep -o 'services[^:]*')"
all_run() { [ "$(on 1 orlop ps --status running -q | wc -l)" = 4 ]; }
wait_until 30 all_run || fail "they do not run: $(on 1 orlop ps)"
# check PYTHON: with a client in each of the three.
check() {
    on 1 python3 -c "
from inside import *
read, app = Inside(pid_of('site-traefik-1')), Inside(pid_of('site-healer-1'))
everything = Inside(pid_of('site-admin-1'), '/tmp/docker.sock')
site = ['site-admin-1', 'site-healer-1', 'site-traefik-1', 'site-whoami-1']
def orlop(*args): return subprocess.run(['orlop', *args], check=True, capture_output=True, text=True).stdout.strip()
def same(got, want): assert got == want, got
$1"
}

check '
plain = {"Image": "busybox", "Cmd": ["true"]}
changes = [("POST", "/containers/create", plain), ("POST", "/networks/create", {"Name": "n"}), ("POST", "/volumes/create", {"Name": "v"}),
           ("DELETE", "/volumes/other_safe"), ("DELETE", "/networks/other_default"), ("DELETE", "/images/busybox?force=1"),
           ("POST", "/images/busybox/tag?repo=x"), ("POST", "/secrets/create", {"Name": "s", "Data": "eA=="}), ("POST", "/build/prune?all=1"),
           ("POST", "/containers/other-db-1/stop"), ("DELETE", "/containers/other-db-1?force=1"),
           ("GET", "/containers/other-db-1/archive?path=/jewel")]

# read: sees all but values, changes nothing
same(read.names(), ["other-db-1"] + site)
same(read.get("/containers/other-db-1/json")["Config"]["Env"][:1], ["PASSWORD="])
same(read.get("/containers/site-whoami-1/json")["Config"]["Env"][:1], ["PASSWORD="])
assert "OWN=mine" in read.get("/containers/site-traefik-1/json")["Config"]["Env"]
for target in "/containers/json", "/containers/other-db-1/json", "/containers/other-db-1/top", "/services", "/tasks", "/info", "/volumes":
    assert "canary" not in json.dumps(read.get(target)), target
for change in changes + [("POST", "/containers/site-whoami-1/pause")]:
    assert read.ask(*change)[0] in (403, 501), (change, read.ask(*change))
assert "access is read-only" in read.run("site-whoami-1", "touch", "/well")[1]

# A container can find itself by its host name, and responses have its true identity.
own = read.get("/containers/" + orlop("exec", "-T", "whoami", "hostname") + "/json")
same(own["Config"]["Hostname"], orlop("exec", "-T", "whoami", "hostname"))
def endpoint(container): return container["NetworkSettings"]["Networks"]["site_default"]
listed, = [endpoint(c) for c in read.get("/containers/json") if c["Id"] == own["Id"]]
same(listed["EndpointID"], endpoint(own)["EndpointID"])
same(orlop("inspect", "--format", "{{.NetworkSettings.Networks.site_default.MacAddress}}", "site-whoami-1"),
     orlop("exec", "-T", "whoami", "cat", "/sys/class/net/eth0/address"))

# app: its own containers, and no way out
same(app.names(), site)
for target in "/containers/json?all=1", "/networks", "/volumes", "/services", "/tasks", "/images/json", "/info", "/events?since=1h&until=0s":
    status, text = app.ask("GET", target)
    assert status == 200 and "other" not in text, (target, text)
same([v["Name"] for v in app.get("/volumes")["Volumes"]], ["site_data"])
for name in "other-db-1", read.get("/containers/other-db-1/json")["Id"]:
    for what in "json", "logs?stdout=1", "top", "export":
        same(app.ask("GET", f"/containers/{name}/{what}")[0], 404)
    same(app.run(name, "true")[0], 404)
for change in changes:
    assert app.ask(*change)[0] in (403, 404, 501), (change, app.ask(*change))
assert "PASSWORD=sibling" in app.get("/containers/site-whoami-1/json")["Config"]["Env"]
assert "sibling" in app.run("site-whoami-1", "env")[1]
assert "privileged exec is not allowed" in app.run("site-whoami-1", "true", Privileged=True)[1]
assert "has access outside the app" in app.run("site-admin-1", "true")[1]
same(app.ask("GET", "/containers/site-admin-1/archive?path=/etc")[0], 403)
same([app.ask("GET", f"/containers/site-{name}-1/changes")[0] for name in ("whoami", "admin")], [200, 403])
same([app.ask("POST", f"/containers/site-whoami-1/{verb}")[0] for verb in ("pause", "unpause")], [204, 204])

# all
assert "PASSWORD=canary" in everything.get("/containers/other-db-1/json")["Config"]["Env"]
same([everything.ask(*c)[0] for c in (("POST", "/containers/create?name=made", plain), ("DELETE", "/containers/made"))], [201, 204])

# Traefik: a route once it is healthy, and none while its program still runs to its end
def server(name, port): return {orlop("exec", "-T", name, "hostname", "-i").split()[0] + f":{port}"}
traefik, db = Provider(read), {"Host(`db`)": server("other-db-1", 81)}
same(traefik.routes(), db)
orlop("exec", "-T", "whoami", "touch", "/well")
same(traefik.next_event()["Action"], "health_status: healthy")
same(traefik.routes(), {**db, "Host(`whoami.localhost`)": server("site-whoami-1", 8000)})
stop = subprocess.Popen(["orlop", "-p", "site", "stop", "-t", "120", "whoami"], stderr=subprocess.DEVNULL)
try:
    same(traefik.next_event()["Action"], "health_status: draining")
    same(traefik.routes(), db)
    assert "site-whoami-1" in read.names()
finally:
    orlop("kill", "whoami")
same(traefik.next_event()["Action"], "die")
same(stop.wait(), 0)
' || fail "what each may"

answers() { check 'same(len(read.names()), 4); same(len(app.names()), 3)'; }
workers() { pgrep -f "^orlop-http --for $test_dir/"; }
workers >pids || fail "there is no worker"
xargs kill -9 <pids 2>/dev/null # a second process of each goes with the first
wait_until 30 answers || fail "after its worker's end: $(answers 2>&1)"
for victim in "2 agent" "1 scheduler"; do
    kill -9 "$(as "${victim% *}" holder "${victim#* }")" || fail "kill $victim"
    wait_until 30 answers || fail "after the end of $victim: $(answers 2>&1)"
done

check '
events = read.send("GET", "/events")
orlop("kill", "traefik")
try:
    while events.readline(): pass
except http.client.IncompleteRead: pass
' || fail "a client that has outlived its container is not cut off"
on 1 orlop down -v >out 2>&1 && on 1 orlop -f other.yaml down -v >out 2>&1 || fail "down: $(cat out)"
wait_until 30 eval '! workers' || fail "workers are left"

# The size and state of a container on an unreachable node are unknown.
cat >compose.yaml <<'YAML'
name: split
x-box: &box {image: busybox, command: [sleep, inf], stop_signal: SIGKILL, volumes: ["/var/run/docker.sock:/var/run/docker.sock:ro"]}
services:
  near: {<<: *box, deploy: {placement: {constraints: [node.hostname == m1]}}}
  far: {<<: *box, deploy: {placement: {constraints: [node.hostname == m2]}}}
YAML
expect_code 0 on 1 orlop up --wait
machine_kill 2
is_unknown() {
    on 1 python3 -c "
from inside import *
api = Inside(pid_of('split-near-1'))
assert 'unreachable nodes: 1' in api.get('/info')['Warnings'][0]
sizes = {c['State']: (c['SizeRw'], c['SizeRootFs']) for c in api.get('/containers/json?all=1&size=1')}
assert sizes['unknown'] == (-1, -1) and 0 <= sizes['running'][0] < sizes['running'][1], sizes"
}
has_unknown() { on 1 orlop ps -a --status unknown -q | grep -q .; }
wait_until 60 has_unknown || fail "m2 is still up"
expect_code 0 is_unknown

#!/bin/bash
# Docker's API with Docker's own clients: python3-docker, and the program `docker` where it is installed.
. "$(dirname "$0")/../../lib/node.sh"
. "$test_root/tests/lib/docker.sh"
python3 -c 'import docker' 2>/dev/null || { echo "SKIP: needs python3-docker"; exit 77; }

# A group file of our own, over the machine's: in the mount namespace of this test alone.
sed '/^orlop:/d' /etc/group >"$test_dir/group"
echo "orlop:x:64990:nobody" >>"$test_dir/group"
mount --bind "$test_dir/group" /etc/group
test_cleanup() { umount /etc/group; }
chmod 711 "$test_dir"

node_start
[ ! -e "$ORLOP_RUN_DIR/docker.sock" ] || fail "it is there unasked"
expect_code 1 orlop dev --detach --docker-api
expect_match "it runs without" "without Docker's API" "$out"
node_stop
orlop dev --detach --docker-api || fail "dev --docker-api"

expect "ping" OK "$(ask -0 http://d/_ping)"
as() { setpriv --reuid 65534 --regid 65534 "$@" curl -s --unix-socket "$ORLOP_RUN_DIR/docker.sock" http://d/_ping; }
expect "a member of the group orlop" OK "$(as --groups 64990)"
expect_code 7 as --clear-groups # curl cannot connect
expect_match "what there is not" '^{"message":"page not found"}$' "$(ask http://d/v1.45/nothing)"

import busybox
cat >"$test_dir/compose.yaml" <<'YAML'
name: shop
services:
  web:
    image: busybox
    init: true
    command: ["sh", "-c", "echo out; echo err >&2; sleep inf"]
    ports: ["127.0.0.1:8090:80"]
    expose: ["9000"]
    volumes: ["data:/data"]
    labels: {traefik.enable: "true"}
    healthcheck: {test: ["CMD", "test", "-e", "/well"], interval: 1s}
  job: {image: busybox, command: ["true"]}
volumes: {data: {}}
YAML
orlop up -d -f "$test_dir/compose.yaml" >"$test_dir/out" 2>&1 || fail "up: $(cat "$test_dir/out")"
orlop wait job -p shop >/dev/null || fail "wait"
printed() { orlop logs shop-web-1 | grep err; }
wait_until 60 printed || fail "web prints nothing"
python3 - <<'PY' || fail "python3-docker"
import docker, os, socket, subprocess
client = docker.from_env()
assert client.ping() and client.version()["Version"]
assert client.info()["Containers"] == 2
assert [c.name for c in client.containers.list()] == ["shop-web-1"]
assert {c.name for c in client.containers.list(all=True)} == {"shop-web-1", "shop-job-1"}
assert not client.containers.list(filters={"label": "traefik.enable=false"})
assert [c.name for c in client.containers.list(filters={"status": "exited"})] == ["shop-job-1"]
web = client.containers.get("shop-web-1")
assert web.ports == {"80/tcp": [{"HostIp": "127.0.0.1", "HostPort": "8090"}], "9000/tcp": None}
assert web.attrs["Mounts"][0]["Name"] == "shop_data"
assert web.image.tags == ["busybox:latest"]
network = client.networks.list(names=["shop_default"])[0]
assert [c.name for c in client.networks.get(network.id).containers] == ["shop-web-1"]
assert client.volumes.get("shop_data").name == "shop_data"
assert web.logs(stderr=False) == b"out\n" and web.logs(stdout=False) == b"err\n"
assert web.logs(tail=0) == b""
assert any("sleep inf" in p[-1] for p in web.top()["Processes"])
assert web.stats(stream=False)["memory_stats"]["usage"] > 0
for get in client.containers.get, client.images.get, client.networks.get, client.volumes.get:
    try:
        get("no/such:thing")
        raise SystemExit("it is there")
    except docker.errors.NotFound:
        pass

# Traefik changes its routes at these, and must hear of them as they happen.
events = client.events(decode=True, filters={"type": "container", "container": "shop-web-1"})
subprocess.run(["orlop", "exec", "-T", "shop-web-1", "touch", "/well"], check=True)
while next(events)["Action"] != "health_status: healthy":
    pass
code, output = web.exec_run(["sh", "-c", "echo $A; echo err >&2; exit 3"], environment={"A": "a"}, demux=True)
assert (code, output) == (3, (b"a\n", b"err\n"))
# It loses what comes together with the headers: nothing does, however late it reads them.
raw = socket.socket(socket.AF_UNIX)
raw.connect(os.environ["DOCKER_HOST"].removeprefix("unix://"))
late = client.api.exec_create(web.id, ["echo", "a"])["Id"]
raw.sendall(b"POST /exec/%s/start HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: tcp\r\nContent-Length: 2\r\n\r\n{}" % late.encode())
while client.api.exec_inspect(late)["ExitCode"] is None:
    pass
assert raw.recv(4096).endswith(b"\r\n\r\n") and raw.recv(4096).endswith(b"a\n")
raw.close()
_, cat = web.exec_run("cat", stdin=True, socket=True)
cat = getattr(cat, "_sock", cat)
cat.sendall(b"x" * 100000)
cat.shutdown(socket.SHUT_WR)  # its end is the command's, not ours
assert sum(len(b) for b in iter(lambda: cat.recv(65536), b"")) >= 100000

lines = web.logs(stream=True, follow=True)
assert {next(lines), next(lines)} == {b"out\n", b"err\n"}
subprocess.run(["orlop", "kill", "shop-web-1"], check=True, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
assert list(lines) == []  # it ends with the container
while next(events)["Action"] != "die":
    pass
def status():
    web.reload()  # by its id, which stays
    return web.status
assert status() == "exited" and web.wait()["StatusCode"] == 137
web.start()
assert status() == "running"
web.pause()
assert status() == "paused"
web.unpause()
web.stop(timeout=1)
assert status() == "exited"
PY

# A container by itself is an app like any other.
python3 - <<'PY' || fail "python3-docker makes containers"
import docker, subprocess
client = docker.from_env()
run = client.containers.run
assert run("busybox", ["sh", "-c", "echo $A; pwd"], environment=["A=$B"], working_dir="/tmp", remove=True) == b"$B\n/tmp\n"
try:
    run("busybox", "false", name="failed")
    raise SystemExit("it ends well")
except docker.errors.ContainerError as e:
    assert e.exit_status == 1
for wrong, code in (dict(name="failed"), 409), (dict(links={"missing": "b"}), 400), (dict(image="none/such"), 404):
    try:
        client.containers.create(**{"image": "busybox", **wrong})
        raise SystemExit("%s is taken" % wrong)
    except docker.errors.APIError as e:
        assert e.status_code == code, e
client.images.get("busybox").tag("again", "2")
assert "busybox:latest" in client.images.get("again:2").tags
assert b"manifest.json" in b"".join(client.images.get("again:2").save())
client.images.remove("again:2")
volume = client.volumes.create("made", labels={"a": "b"})
assert volume.attrs["Labels"] == {"a": "b"}
volume.remove()
net = client.networks.create("made", labels={"a": "b"}, ipam=docker.types.IPAMConfig(pool_configs=[docker.types.IPAMPool(subnet="10.99.0.0/24")]))
assert net.attrs["IPAM"]["Config"][0]["Subnet"] == "10.99.0.0/24"
assert b" 10.99.0." in run("busybox", "ip -4 addr show eth0", network="made", remove=True)
net.remove()
for ask in client.networks.get, client.volumes.get, client.images.get:
    try:
        ask("made")
        raise SystemExit("it is still there")
    except docker.errors.NotFound:
        pass
web = run("busybox", "httpd -f", name="alone", detach=True, ports={"80/tcp": ("127.0.0.1", 8091)}, volumes={"mine": {"bind": "/m"}}, labels={"a": "b"})
web.reload()
assert web.labels == {"a": "b"} and web.attrs["HostConfig"]["Binds"] == ["mine:/m:rw"]
assert web.ports == {"80/tcp": [{"HostIp": "127.0.0.1", "HostPort": "8091"}]}
assert client.containers.get("alone").attrs["Mounts"][0]["Name"] == "mine"
PY
post() { ask -w ' %{http_code}' -H 'Content-Type: application/json' -d "$2" "http://d/$1" | tr -d '\n'; }
expect_match "a wrong type" 'Binds must be a list of strings"} 400$' "$(post containers/create '{"Image":"busybox","HostConfig":{"Binds":"/a:/b"}}')"
expect_match "of an exec" 'User must be a string"} 400$' "$(post containers/alone/exec '{"Cmd":["true"],"User":1}')"
expect_match "of a network" 'Internal must be true or false"} 400$' "$(post networks/create '{"Name":"n","Internal":"yes"}')"
expect_match "of a volume" 'Name must be a string"} 400$' "$(post volumes/create '{"Name":1}')"
python3 - <<'PY' || fail "what starts and ends while a client looks"
import docker, io, socket, tarfile
client = docker.from_env()
api = client.api
def wait(c, condition):  # begun, when this returns
    return api._post(api._url("/containers/{0}/wait", c.id), params={"condition": condition}, stream=True)
def status(ask):
    try:
        ask()
    except docker.errors.APIError as e:
        return e.status_code

# Made with --rm, and copied into: it stays until it has run, longer than the one below that ends meanwhile.
unstarted = client.containers.create("busybox", "true", auto_remove=True)
tar = io.BytesIO()
with tarfile.open(fileobj=tar, mode="w") as t:
    t.addfile(tarfile.TarInfo("file"))
unstarted.put_archive("/", tar.getvalue())
unstarted.rename("unstarted")  # which makes the planner look at it
short = client.containers.create("busybox", "true", auto_remove=True)
events = client.events(decode=True, filters={"container": short.id})
short.start()
while next(events)["Action"] != "die":
    pass
assert status(short.start) in (404, 409) and status(short.restart) in (404, 409)

# A restart is an end for who waits for the next one, and none for who waits for the removal.
again = client.containers.run("busybox", ["sh", "-c", "trap 'exit 7' TERM; echo ready; sleep inf & wait"], detach=True, auto_remove=True)
next(again.logs(stream=True, follow=True))
ended, removed = wait(again, "next-exit"), wait(again, "removed")
again.restart()
assert ended.json() == {"StatusCode": 7}
again.rename("renamed")
assert again.exec_run("true").exit_code == 0
again.kill()
assert removed.json() == {"StatusCode": 137}

# Attached before each start, as GitLab's runner does it for each stage.
stage = client.containers.create("busybox", "sh", stdin_open=True)
for code in 3, 4:
    attached = stage.attach_socket(params={"stdin": 1, "stdout": 1, "stream": 1})
    ended = wait(stage, "next-exit")
    stage.start()
    attached._sock.sendall(b"echo stage %d; exit %d\n" % (code, code))
    attached._sock.shutdown(socket.SHUT_WR)
    assert b"".join(data for _, data in docker.utils.socket.frames_iter(attached, False)) == b"stage %d\n" % code
    assert ended.json() == {"StatusCode": code}
stage.remove()

while next(events)["Action"] != "destroy":
    pass
removed = wait(unstarted, "removed")
unstarted.start()
assert removed.json() == {"StatusCode": 0}
PY
expect_match "orlop ps knows it" "^alone +busybox " "$(orlop ps | grep alone)"
expect_match "and why" "^alone is running" "$(orlop why alone)"
expect "and it answers" 404 "$(curl -s -o /dev/null -w '%{http_code}' http://127.0.0.1:8091/)"
if command -v docker >/dev/null; then
    id=$(docker ps -qf name=alone)
    docker create --name beside -p 127.0.0.1:8091:80 busybox httpd -f >/dev/null || fail "a port is taken before it is needed"
    expect_code 1 docker start beside
    expect_match "whose port it is" "port 127.0.0.1:8091/tcp is published by service alone" "$out"
    expect_code 1 docker rename beside alone
    expect_match "a name that is taken" "container alone already exists" "$out"
    docker rename alone other || fail "docker rename"
    expect "it runs on under its new name" "$id other" "$(docker ps --filter name=other --format '{{.ID}} {{.Names}}')"
    expect_code 1 docker inspect alone
    docker rename other alone && docker rm beside >/dev/null || fail "docker rename back"
else
    skip_case "needs the program docker"
fi
expect "gone with a word" 204 "$(ask -X DELETE -o /dev/null -w '%{http_code}' 'http://d/containers/alone?force=1')"
expect_absent "and its app" alone orlop app ls
if command -v docker >/dev/null; then
    expect "docker run" hi "$(docker run --rm busybox echo hi)"
    expect "its input" 2 "$(printf 'a\nb\n' | docker run --rm -i busybox wc -l)"
    expect_code 127 docker run --rm busybox nothing
    expect_code 126 docker run --rm --stop-timeout -1 busybox /etc
    docker create --name later busybox sh -c 'echo later; exit 4' >/dev/null || fail "docker create"
    expect_code 4 docker start -a later
    expect "its output, from the first byte" later "$out"
    docker run -d --rm --name short busybox sleep 0.1 >/dev/null || fail "docker run -d --rm"
    gone() { ! docker inspect short; }
    wait_until 60 gone || fail "it stays, though nobody waits for it"
    docker cp "$test_root/README.md" later:/copied || fail "docker cp to one that does not run"
    docker cp later:/copied "$test_dir/copied" || fail "docker cp"
    cmp -s "$test_root/README.md" "$test_dir/copied" || fail "docker cp: another file comes back"
    expect_code 1 docker cp later:/nothing "$test_dir"
    docker rm later failed >/dev/null || fail "docker rm"
    docker save busybox | docker load >"$test_dir/out" || fail "docker save | docker load"
    expect "docker load" "Loaded image: busybox:latest" "$(cat "$test_dir/out")"
    expect_match "docker ps" "^shop-job-1 busybox Exited \(0\) " "$(docker ps -a --filter name=job --format '{{.Names}} {{.Image}} {{.Status}}')"
    docker start shop-web-1 >/dev/null || fail "docker start"
    expect "docker exec" 2 "$(printf 'a\nb\n' | docker exec -i shop-web-1 wc -l)"
    expect_code 3 docker exec shop-web-1 sh -c 'exit 3'
    expect_match "docker stats" "^shop-web-1 [0-9.]+%\$" "$(docker stats --no-stream --format '{{.Name}} {{.CPUPerc}}')"
    expect "an id as people see it" /shop-web-1 "$(docker inspect -f '{{.Name}}' "$(docker ps -qf name=web)")"
    expect "docker logs" out "$(docker logs --tail 2 shop-web-1 2>/dev/null)"
    expect_code 1 docker inspect nobody
    expect_match "docker inspect" "No such object: nobody" "$out"
else
    skip_case "needs the program docker"
fi

# Docker Compose itself, where there is one: installed, or unpacked by tests/clients/install.
if docker compose version >/dev/null 2>&1; then
    mkdir "$test_dir/two" && cat >"$test_dir/two/compose.yaml" <<'YAML'
services:
  web:
    image: busybox
    init: true
    command: ["sh", "-c", "nslookup db && echo $$SAYS >index.html && exec httpd -f"]
    environment: {SAYS: one}
    ports: ["127.0.0.1:8092:80"]
    depends_on: {db: {condition: service_healthy}}
  db:
    image: busybox
    init: true
    command: ["sleep", "inf"]
    scale: 2
    volumes: ["data:/data"]
    healthcheck: {test: ["CMD", "true"], interval: 1s}
volumes: {data: {}}
YAML
    cd "$test_dir/two" || fail cd
    docker compose up -d --wait >"$test_dir/out" 2>&1 || fail "docker compose up: $(cat "$test_dir/out")"
    expect "docker compose ps" "two-db-1 two-db-2 two-web-1" "$(docker compose ps --format '{{.Name}}' | sort | xargs)"
    expect "one name leads to both" 2 "$(docker compose logs web | grep -c 'Address: 10.80')"
    expect_match "again, nothing changes" "two-web-1 +Running" "$(docker compose up -d 2>&1)"
    served() { [ "$(curl -s http://127.0.0.1:8092/)" = "$1" ]; }
    wait_until 60 served one || fail "it does not answer"
    sed -i 's/SAYS: one/SAYS: two/' compose.yaml
    docker compose up -d >"$test_dir/out" 2>&1 || fail "after a change of the file: $(cat "$test_dir/out")"
    wait_until 60 served two || fail "the changed one does not answer on its port"
    expect "the new one has its name" "two-db-1 two-db-2 two-web-1" "$(docker ps -a --filter name=two --format '{{.Names}}' | sort | xargs)"
    docker compose down -v >"$test_dir/out" 2>&1 || fail "docker compose down: $(cat "$test_dir/out")"
    expect_empty "nothing is left" eval 'docker ps -aqf name=two && docker network ls -qf name=two && docker volume ls -qf name=two'
    cd / || fail cd
fi

# The scheduler is started again: the next client gets a worker that knows the new one.
kill -9 "$(holder scheduler)"
counted() { ask http://d/info >"$test_dir/info" && grep -q '"Containers":2,' "$test_dir/info"; }
wait_until 30 counted || fail "after the scheduler's end: $(cat "$test_dir/info")"
node_stop
[ -z "$(holder http)" ] || fail "orlop-http is still there"
[ ! -e "$ORLOP_RUN_DIR/docker.sock" ] || fail "its socket is still there"

#!/bin/bash
# From nothing to healthy by `orlop login` and `orlop up`: three images of a private registry, and one that is built on a fourth.
# On the way there, the password is wrong, the disk too small, and the registry stops in the middle: each is named, and
# the next `up` goes on from there.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
. "$test_root/tests/lib/registry.sh"
command -v buildah >/dev/null || { echo "SKIP: buildah is not installed"; exit 77; }
buffers=$(cat /proc/sys/net/ipv4/tcp_{r,w}mem)
test_cleanup() { # the namespace goes, too, but not before it is looked at
    head -n 1 <<<"$buffers" >/proc/sys/net/ipv4/tcp_rmem
    tail -n 1 <<<"$buffers" >/proc/sys/net/ipv4/tcp_wmem
    [ -z "${line-}" ] || kill "$line" 2>/dev/null
    registry_stop_all
    umount "$ORLOP_STATE_DIR"
}
export DOCKER_CONFIG=$test_dir/docker ORLOP_CERTS_DIRS=$test_dir/certs.d ORLOP_TEST_PAUSE_MS=1
host=localhost:5000
registry_start private 5001 tls login
mkdir -p "$ORLOP_CERTS_DIRS/$host" "$ORLOP_STATE_DIR"
cp "$test_dir/certs/ca.crt" "$ORLOP_CERTS_DIRS/$host/"
for i in busybox nginx redis; do registry_put private 5001 "oci-archive:$images/$i.tar" "team/$i:1"; done
registry_put private 5001 "oci-archive:$images/busybox.tar" base/box:1
echo "4096 16384 65536" | tee /proc/sys/net/ipv4/tcp_rmem >/proc/sys/net/ipv4/tcp_wmem # little is lost on the way

# line BYTES: people reach the registry at 5000, until so many bytes have come from it.
line() {
    [ -z "${line-}" ] || { kill "$line" 2>/dev/null; wait "$line" 2>/dev/null; }
    rm -f "$test_dir/ready"
    python3 - "$1" "$test_dir" <<'PY' &
import asyncio, os, sys
left, folder = int(sys.argv[1]), sys.argv[2]
async def pipe(reader, writer, counts):
    global left
    try:
        while data := await reader.read(16384):
            if counts:
                left -= len(data)
                if left < 0:
                    os._exit(0)
            writer.write(data)
            await writer.drain()
    except OSError:
        pass
    writer.close()
async def serve(reader, writer):
    r, w = await asyncio.open_connection("127.0.0.1", 5001)
    await asyncio.gather(pipe(reader, w, False), pipe(r, writer, True))
async def main():
    server = await asyncio.start_server(serve, "127.0.0.1", 5000)
    open(folder + "/ready", "w").close()
    await server.serve_forever()
asyncio.run(main())
PY
    line=$!
    wait_until 20 test -e "$test_dir/ready" || fail "nothing leads to the registry"
}

cd "$test_dir" || exit 1
cat >compose.yaml <<Y
name: shop
services:
  web:
    image: $host/team/nginx:1
    healthcheck: &often {test: [CMD, "true"], interval: 1s}
    depends_on: {api: {condition: service_healthy}}
  cache: {image: $host/team/redis:1, healthcheck: *often}
  jobs: {image: $host/team/busybox:1, command: [sleep, "100000"], healthcheck: *often, stop_grace_period: 0s}
  api:
    build: # the name of its base is known to Buildah alone
      {context: ., network: none, args: {TAG: "1"}, dockerfile_inline: "ARG TAG\nFROM $host/base/box:\$\$TAG\nRUN echo built >/is\n"}
    command: [sleep, "100000"]
    healthcheck: {test: [CMD, grep, built, /is], interval: 1s}
    stop_grace_period: 0s
Y
mount -t tmpfs -o size=257m state "$ORLOP_STATE_DIR"
node_start
line 1000000000

refused() { # WHAT PATTERN: `up` fails and says why
    out=$(orlop up 2>&1) && fail "$1: up has worked: $out"
    expect_match "$1" "$2" "$out"
}
login() { printf %s "$1" | orlop login -u "$registry_user" --password-stdin "$host"; }
expect_code 1 login wrong
expect_match "a wrong password" "$host rejected the credentials" "$out"
expect_code 0 login "$registry_password"
refused "a small disk" "its layers need [0-9]+ MiB, and the disk of $ORLOP_STATE_DIR/images has room for 0"

# The failed pull has asked for a garbage collection. If that ran late, it would delete the next pull's partial downloads.
node_stop
mount -o remount,size=2g "$ORLOP_STATE_DIR"
node_start
total=$(find private/data -path '*/blobs/sha256/*' -name data -printf '%s\n' | awk '{n += $1} END {print n}')
line 6000000
refused "a registry that stops" "$host does not respond: Connection refused"
line $((total - 4000000)) # not enough for who begins anew
expect_code 0 orlop up --wait
expect "healthy services" 4 "$(orlop ps | grep -c healthy)"
expect_code 0 orlop down
pulled() { orlop image ls | grep -c "^$host/"; }
before=$(pulled)
node_stop

# Later the disk gets full: what the registry gives again goes by itself, what was built here stays.
find "$ORLOP_STATE_DIR/images/blobs" -type f -exec touch -d '2 hours ago' {} +
mount -o remount,size=400m "$ORLOP_STATE_DIR"
fallocate -l $(($(stat -f -c '%a * %S' "$ORLOP_STATE_DIR") - (50 << 20))) "$ORLOP_STATE_DIR/ballast" || fail "fallocate"
node_start
orlop pull "$host/team/none:1" >/dev/null 2>&1 && fail "there is no such image"
fewer() { [ "$(pulled)" -lt "$before" ]; }
wait_until 20 fewer || fail "the disk stays full: $(orlop image ls)"
expect_code 0 orlop image inspect shop-api
node_stop
echo "from_registry: ok"

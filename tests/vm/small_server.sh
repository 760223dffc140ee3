#!/bin/bash
# A server with 1 GiB of memory, a 4 GiB disk and cgroup v2. Postgres takes writes while other apps leak memory, flood their
# logs, and are built and deployed ORLOP_DEPLOYMENTS times (default 50). No write fails, no command is needed, and `status`
# names each culprit.
#
# An emulated guest is slow. With --host it runs on this machine, with a loop device and a limit on the containers' cgroup.
set -u
root=$(cd "$(dirname "$0")/../.." && pwd)
deployments=${ORLOP_DEPLOYMENTS:-50}

boot_guest() {
    local build=${ORLOP_BUILD:-$root/build/release} files status=0
    work=$(mktemp -d /var/tmp/orlop-small-XXXXXX)
    trap 'rm -rf "$work"' EXIT
    cd "$work"
    ORLOP_VM_IMAGE=$("$root/tests/vm/image")
    export ORLOP_VM_IMAGE
    mkdir job
    truncate -s 4G data.img
    mkfs.ext4 -q data.img
    cat >job/main <<SH
#!/bin/bash -e
set -o pipefail
modprobe -a nf_tables nf_conntrack nf_conntrack_netlink nft_ct veth bridge overlay fuse tun
# In a scope with the OOMPolicy of Orlop's own unit. By default, an OOM kill stops the whole unit or scope.
ORLOP_IN_GUEST=1 ORLOP_TEST_PATIENCE=5 ORLOP_DEPLOYMENTS=$deployments ORLOP_BUILD=$build \\
    systemd-run --quiet --scope --property OOMPolicy=continue $root/tests/vm/small_server.sh 2>&1 |
    tee /dev/console # so that a guest that hangs shows how far it came
SH
    chmod +x job/main
    mapfile -t files < <(find "$build"/{cli,runtime} -type f -perm -u+x -name 'orlop*' ! -name orlop-sim ! -name orlop-client)
    files+=("$root"/tests/{check,lib,vm} "$root"/deploy/images/out/{busybox,postgres}.tar)
    tar -cf job.tar job -C / "${files[@]#/}"
    ORLOP_VM_MEMORY=1G ORLOP_VM_DATA_DISK=data.img "$root/tests/vm/boot" disk job.tar results 14400 || status=$?
    cat results/main.out
    exit $status
}
if [ -z "${ORLOP_IN_GUEST-}" ] && [ "${1-}" != --host ]; then
    set -e
    boot_guest
fi

# shellcheck source=tests/lib/node.sh
. "$root/tests/lib/node.sh"
# shellcheck source=tests/lib/disk.sh
. "$test_root/tests/lib/disk.sh"
if [ -n "${ORLOP_IN_GUEST-}" ]; then
    mkdir "$ORLOP_STATE_DIR" && mount /dev/vdc "$ORLOP_STATE_DIR" && chmod 700 "$ORLOP_STATE_DIR" || fail "mount the data disk"
else
    disk_mount "$ORLOP_STATE_DIR" 4096 262144
fi
test_cleanup() { umount "$ORLOP_STATE_DIR"; }
cd "$test_dir" || exit 1
node_start >/dev/null
import busybox postgres
disk_leave "$ORLOP_STATE_DIR" $((1 << 20)) # other data leaves 1 GiB

# --- the apps ---

mkdir shop leaky chatty site
cat >shop/compose.yaml <<'YAML'
services:
  db:
    image: postgres
    restart: unless-stopped
    environment: [POSTGRES_HOST_AUTH_METHOD=trust]
    volumes: ["data:/var/lib/postgresql/data"]
    healthcheck: {test: [CMD, pg_isready, -h, 127.0.0.1], interval: 1h, start_period: 10m, start_interval: 1s}
  # One session that commits ten times a second. It exits if a write fails.
  writer:
    image: postgres
    depends_on: {db: {condition: service_healthy}}
    deploy: {resources: {reservations: {memory: 32M}}}
    entrypoint: [sh, -c]
    command:
      - |
        orders() {
          echo 'create table orders (n int, details text);'
          n=0
          until [ -e /tmp/stop ]; do
            n=$$((n + 1))
            echo "insert into orders values ($$n, repeat(md5(random()::text), 30));"
            sleep 0.1
          done
          echo "written $$n" >&2
        }
        orders | psql -qh db -U postgres -v ON_ERROR_STOP=1
volumes: {data: }
YAML
# It leaks in bursts, and crashes at its first kill. Its processes are small: by size alone, the kernel would pick Postgres.
cat >leaky/compose.yaml <<'YAML'
services:
  worker:
    image: busybox
    restart: always
    stop_grace_period: 0s
    command:
      - sh
      - -c
      - |
        rm -f /killed
        sleep 240
        until [ -e /killed ]; do
          { dd if=/dev/zero bs=12M count=1 2>/dev/null || touch /killed; } | sleep 1d &
          sleep 0.1
        done
YAML
cat >chatty/compose.yaml <<'YAML'
services:
  web:
    image: busybox
    restart: always
    stop_grace_period: 0s
    command: [sh, -c, "exec yes $$(seq -s '' 500)"]
    logging: {options: {max-size: 100m, max-file: "100"}}
YAML
printf 'FROM busybox\nARG VERSION\nRUN head -c 8m /dev/urandom >/payload && echo $VERSION >/version\n' >site/Dockerfile
cat >site/compose.yaml <<'YAML'
services:
  web:
    build: {context: ., args: [VERSION]}
    image: site:${VERSION}
    restart: always
    stop_grace_period: 0s
    command: [sleep, 1d]
YAML

expect_code 0 orlop -f shop/compose.yaml up --wait
if [ -z "${ORLOP_IN_GUEST-}" ]; then
    read -r limit < <(node_cgroups -name memory.limit_in_bytes -o -name memory.max | grep "/$(node_cgroup)/memory\.")
    echo 800M >"$limit" || fail "cannot limit the containers' memory"
fi
sql() { orlop -p shop exec -T db psql -qAtU postgres -v ON_ERROR_STOP=1 "$@"; }

watch_status() { until [ -e stop ]; do orlop status >>status.log 2>&1; nap 5; done; }
watch_status &
watcher=$!

# --- the careless apps ---

expect_code 0 orlop -f leaky/compose.yaml up -d
expect_code 0 orlop -f chatty/compose.yaml up -d
deploy() { VERSION=$1 orlop -f site/compose.yaml up --build >deploy.log 2>&1 </dev/null; }
failed=0
for ((version = 1; version <= deployments; version++)); do
    # When memory runs out, the kernel first kills the process that unpacks an image. A pipeline would retry.
    deploy "$version" || { tail -n 1 deploy.log && grep -q 'killed\|signal 9' deploy.log && deploy "$version"; } ||
        { failed=$((failed + 1)) && echo "deployment $version has failed: $(tail -n 3 deploy.log)"; }
    echo "deployment $version at $SECONDS s: $(df -m --output=avail "$ORLOP_STATE_DIR" | tail -n 1) MiB free"
done

wait_until 300 grep -q 'ran out of memory.*largest users were leaky/worker' status.log
wait_until 300 grep -q 'largest apps are.*chatty ([0-9]* MiB, mostly logs)' status.log
touch stop
wait $watcher
orlop -p shop exec -T writer touch /tmp/stop </dev/null
eventually 'Exited' orlop -p shop ps -a writer
expect_output 0 'Exited \(0\)' orlop -p shop ps -a writer
written=$(orlop -p shop logs --no-log-prefix writer 2>&1 | sed -n 's/^written //p')

orlop events --since 24h --until 0s | grep node.space_freed | tail -n 10
orlop system df
grep -E 'memory|disk' status.log | sed 's/[0-9]\+/N/g' | sort | uniq -c | sort -rn | head -n 12
expect "orders" "$written" "$(sql -c 'select count(*) from orders' </dev/null)"
expect_empty "problems of the database" awk '/shop-db/' status.log
expect_output 0 . grep -m 1 'ran out of memory.*largest users were leaky/worker' status.log
expect_output 0 . grep -m 1 'largest apps are.*chatty ([0-9]* MiB, mostly logs)' status.log
expect "failed deployments" 0 $failed
expect_output 0 "^$deployments\$" orlop -p site exec -T web cat /version
echo "$written writes and $deployments deployments have succeeded"

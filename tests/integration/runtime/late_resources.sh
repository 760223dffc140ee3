#!/bin/bash
# After a reboot, a container with a restart policy waits for a device, directory or port that it had before.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
cd "$test_dir" || exit 1
test_cleanup() { [ -z "${listener:-}" ] || kill "$listener" 2>/dev/null; }
node_start
import busybox
mkdir -p late/data && mknod late/zero c 1 5 || fail "cannot create the device"
cat >compose.yaml <<YAML
name: a
x-idle: &idle {image: busybox, command: [sleep, inf], stop_signal: SIGKILL, restart: unless-stopped}
services:
  device: {<<: *idle, devices: ["$PWD/late/zero:/dev/late"]}
  stopped: {<<: *idle, devices: ["$PWD/late/zero:/dev/late"]}
  changed: {<<: *idle, devices: ["$PWD/late/zero:/dev/late"]}
  bind: {<<: *idle, volumes: [{type: bind, source: ./late/data, target: /data, bind: {create_host_path: false}}]}
  volume: {<<: *idle, volumes: ["data:/data"]}
  port: {<<: *idle, ports: ["8080:80"]}
volumes:
  data: {driver_opts: {type: none, o: bind, device: "$PWD/late/data"}}
YAML
expect_code 0 orlop up
expect_code 0 orlop exec -T device touch /kept

power_cut
mv late absent
python3 -u -m http.server --bind 127.0.0.1 8080 >listener.log 2>&1 & # in the test's network namespace
listener=$!
wait_until 30 grep -q Serving listener.log || fail "no listener: $(<listener.log)"
node_start
shows() { [[ $(orlop ps -a --format '{{.Status}}' "$1") == *$2* ]]; }
for cause in device=late/zero stopped=late/zero bind=late/data volume=late/data port=8080; do
    wait_until 60 shows "${cause%=*}" "${cause#*=}" || fail "ps does not show $cause: $(orlop ps -a)"
done
unavailable() { [[ $(orlop status) == *service.unavailable* ]]; }
wait_until 20 unavailable || fail "status: $(orlop status)"
expect_output 6 'a-device-1 cannot restart on node .*late/zero' orlop up
expect_code 0 orlop stop stopped
sed -i 's/^  changed:.*/  changed: *idle/' compose.yaml
expect_code 0 orlop up changed

mv absent late
kill "$listener"
wait "$listener"
listener=
for service in device bind volume port; do
    wait_until 60 orlop exec -T "$service" true </dev/null || fail "$service did not start: $(orlop ps -a)"
done
expect_code 0 orlop exec -T device head -c 0 /kept /dev/late
expect "running services" "bind changed device port volume" "$(orlop ps --format '{{.Service}}' | sort | xargs)"
wait_until 60 orlop status || fail "status: $(orlop status)"
expect_code 0 orlop down -v
node_stop

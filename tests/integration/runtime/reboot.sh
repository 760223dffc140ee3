#!/bin/bash
# A simulated reboot: every process killed, network, mounts, cgroups and RUN gone, STATE kept. Everything
# comes back, in depends_on order, and a `restart: no` task is reported as ended.
. "$(dirname "$0")/../../lib/node.sh"
app=$test_dir/r
mkdir "$app"
cd "$app" || exit 1
node_start
import busybox
cat >compose.yaml <<'YAML'
name: r
services:
  first:
    image: busybox
    restart: always
    stop_grace_period: 1s
    command: ["sh", "-c", "echo first >> /log/order; exec sleep 100000"]
    volumes: ["log:/log"]
  second:
    image: busybox
    restart: unless-stopped
    stop_grace_period: 1s
    depends_on: [first]
    command: ["sh", "-c", "echo second >> /log/order; exec sleep 100000"]
    volumes: ["log:/log"]
  once:
    image: busybox
    command: ["sh", "-c", "echo once >> /log/once; exec sleep 100000"]
    volumes: ["log:/log"]
volumes:
  log: {}
YAML
orlop up --wait >"$test_dir/out" 2>&1 || fail "up: $(cat "$test_dir/out")"

running() { [ "$(orlop ps --format json | grep -c '"state": *"running"')" = "$1" ]; }
starts() { orlop exec -T first cat /log/order | sort | uniq -c | xargs; }
all_said() { [ "$(starts)" = "$1 first $1 second" ] && [ "$(orlop exec -T first cat /log/once)" = once ]; }
started() { orlop task inspect "r-$1-1" | sed -n 's/.*"started_unix_ms": *\([0-9]*\).*/\1/p'; }
# in_order WHEN STARTS: a shell that runs may be late to say so, so the order is that of the agent's times.
in_order() {
    wait_until 30 all_said "$2" || fail "starts $1: $(starts)"
    [ "$(started first)" -lt "$(started second)" ] || fail "$1 second was started at $(started second), first at $(started first)"
}
in_order "at first" 1

power_cut
node_start
wait_until 60 running 2 || fail "not back after the power cut: $(orlop ps)"
in_order "after the power cut" 2
expect "starts of the task without a restart policy" 1 "$(orlop exec -T first cat /log/once | wc -l)"
expect_match "its end" "reboot" "$(orlop ps -a) $(orlop why once)"

# Stop and start in good order.
node_stop
node_start
wait_until 60 running 2 || fail "not back after stop and start: $(orlop ps)"
in_order "after stop and start" 3
orlop down -v >/dev/null || fail "down -v"
expect_empty "volumes after down -v" ls "$ORLOP_STATE_DIR/volumes" 2>/dev/null
node_stop

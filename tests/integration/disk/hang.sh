#!/bin/bash
# Volumes whose file system does not answer: `why` names it, all else on the node goes on, and when it answers again, so does what waited.
. "$(dirname "$0")/../../lib/node.sh"
command -v bindfs >/dev/null && [ -c /dev/fuse ] || { echo "SKIP: no bindfs or no FUSE: what else could hang?"; exit 77; }
cd "$test_dir" || exit 1
# The inner one is what stands still. The outer one has taken the request then, and no signal ends who waits for that.
mkdir -p files/sub mid there gone other
bindfs -f "$test_dir/files" "$test_dir/mid" &
server=$!
wait_until 20 mountpoint -q "$test_dir/mid" || fail bindfs
bindfs -f "$test_dir/mid" "$test_dir/there" &
outer=$!
test_cleanup() {
    kill -CONT $server 2>/dev/null
    umount "$test_dir/there" && wait $outer # it has the other one open until then
    umount "$test_dir/mid" && wait $server
}
wait_until 20 mountpoint -q "$test_dir/there" || fail bindfs

cat >compose.yaml <<YAML
name: stuck
services:
  web:
    image: busybox
    command: [sh, -c, "echo x >>/data/all; exec sleep inf"]
    init: true
    volumes: ["data:/data"]
    deploy: {replicas: 6}
  bound: {image: busybox, command: [sleep, inf], init: true, volumes: ["$test_dir/there/sub:/data"]} # that "there" is a folder the kernel may remember
volumes:
  data: {driver_opts: {type: none, o: bind, device: $test_dir/there}}
YAML
sed 's/name: stuck/name: gone/' compose.yaml >gone/compose.yaml
cat >other/compose.yaml <<'YAML'
name: other
services:
  box:
    image: busybox
    command: [sh, -c, "echo hello; echo answer >/tmp/index.html; exec httpd -f -p 80 -h /tmp"]
    init: true
    volumes: ["own:/own"]
    ports: ["127.0.0.1:8090:80"]
volumes: {own: {}}
YAML
in_folder() { (cd "$1" && shift && orlop "$@"); }
answers() { [ "$(curl -s http://127.0.0.1:8090/)" = answer ]; }
lives() { # WHEN: another app starts, answers, logs and stops; each needs the store, the pool and the scheduler's trust
    in_folder other up >said 2>&1 || fail "up of another app $1: $(cat said; in_folder other why)"
    wait_until 10 answers || fail "another app does not answer $1"
    expect "its log $1" hello "$(in_folder other logs --no-log-prefix box)"
    in_folder other down -v >said 2>&1 || fail "down of another app $1: $(cat said)"
    expect_match "the node $1" " up " "$(orlop node ls)"
}
says() { orlop why | grep -Fq "$1"; }
all_say() { [ "$(orlop why | grep -Fc "$test_dir/there of volume data is not responding")" = 6 ]; }

left() { pgrep -x orlop-mount --ns $$ --nslist mnt; }
ended() { ! left; }

node_start
import busybox
kill -STOP $server
orlop up -d >/dev/null 2>&1 || fail "up -d"
in_folder gone up -d >/dev/null 2>&1 || fail "up -d of a second app"
lives "while six hang"
wait_until 30 all_say || fail "why: $(orlop why)"
wait_until 30 says "$test_dir/there/sub is not responding" || fail "why of a folder: $(orlop why bound)"
in_folder gone down >said 2>&1 || fail "down of what hangs: $(cat said)"

before=$(holder agent)
unkillable() { grep -qs '^State:.*D (disk sleep)' $(left | sed 's#.*#/proc/&/status#'); }
kill -KILL "$before"
wait_until 30 unkillable || fail "the dead agent's process can be killed: this test shows less than it should"
again() { now=$(holder agent) && [ -n "$now" ] && [ "$now" != "$before" ]; }
wait_until 30 again || fail "no other agent"
lives "after the agent's death"
wait_until 30 all_say || fail "why, by the next agent: $(orlop why)"

left >/dev/null || fail "no process waits for it"

kill -CONT $server
runs() { [ "$(orlop ps -q | wc -l)" = 7 ] && [ "$(wc -l <files/all)" = 6 ]; }
wait_until 60 runs || fail "it answers again: $(orlop ps; orlop why)"
wait_until 30 ended || fail "a process is left"

# What runs there is stopped while it hangs, and so is the node.
kill -STOP $server
orlop down >said 2>&1 || fail "down of what has a volume that hangs: $(cat said)"
orlop up -d >/dev/null 2>&1 || fail "up -d, again"
wait_until 30 all_say || fail "why, again: $(orlop why)"
node_stop
kill -CONT $server
wait_until 30 ended || fail "a process is left when the node has stopped"

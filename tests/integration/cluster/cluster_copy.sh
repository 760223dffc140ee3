#!/bin/bash
# A machine that was copied with all that it stores, and the copy is started beside it: the original keeps its session, its
# containers and its place among the schedulers; the copy is told what it is, and gets in under a name of its own.
. "$(dirname "$0")/../../lib/cluster.sh"
cluster_new 4
on 1 orlop image import "$images/busybox.tar" busybox >/dev/null || fail import
cd "$test_dir" || exit 1
cat >compose.yaml <<'Y'
name: a
services:
  web: {image: busybox, init: true, stop_grace_period: 1s, restart: always, command: [sleep, "100000"], deploy: {replicas: 4}}
Y
on 1 orlop up --wait >out 2>&1 || fail "up: $(cat out)"
sessions() { cat {1,2,3}/run/logs/scheduler.log | grep -c 'ev=session.hello node="m4"'; }
before=$(sessions) ran=$(as 4 node_processes)
copy() { # FROM TO
    machine_on "$2"
    cp -a "$1/state" "$2/state" && find "$2/state" -name '*.lock' -delete || fail "copy"
}

copy 4 5
machine_boot 5
refused() { grep -q 'ev=session.refused .*cloned' 5/run/logs/agent.log; }
wait_until 30 refused || fail "the copy is not refused: $(on 1 orlop node ls)"
expect "sessions of the original" "$before" "$(sessions)"
expect "its processes" "$ran" "$(as 4 node_processes)"
expect_absent "restarts" restart on 1 orlop ps
token=$(on 1 orlop token create --role node 2>/dev/null) || fail "token create"
on 5 orlop join "$(address 1)" --token "$token" --again >out 2>&1 || fail "join of the copy: $(cat out)"
wait_until 30 cluster_is 5 3 || fail "it does not come: $(on 1 orlop node ls)"

# Of a scheduler: nobody takes it for one that has moved.
copy 2 6
on 6 orlop dev >out 2>&1 &
dev=$!
told() { grep -q 'ev=cluster.hello .*cloned' 6/run/logs/scheduler.log; }
wait_until 30 told || fail "the copy of a scheduler is not refused: $(on 1 orlop node ls)"
on 1 orlop scale web=5 >out 2>&1 || fail "scale beside the copy: $(cat out)"
expect "schedulers that take it for the original" 0 "$(cat {1,3}/state/cluster/members | grep -ac "$(address 6)")"
machine_stop 6 || fail "stop the copy"
wait $dev
cluster_is 5 3 || fail "after the copy: $(on 1 orlop node ls)"

#!/bin/bash
# Snapshots of an app on two machines under load: its three services fit together in each. Who stands still goes on
# without the leader, and without its agent. A node that is away.
# ORLOP_SNAPSHOT_ROUNDS: how many; 2 unless said.
. "$(dirname "$0")/../../lib/cluster.sh"
. "$test_root/tests/lib/ledger.sh"
cluster_new 2 1
orlop() { on 1 env orlop "$@"; }
mkdir "$test_dir/app" && cd "$test_dir/app" || exit 1
import postgres redis
ledger_write m2 m1
expect_code 0 orlop up
ledger_rounds "${ORLOP_SNAPSHOT_ROUNDS:-2}"

expect_code 0 orlop down -t 0

# m2 stands still, and waits for m1, whose agent is stopped.
cat >compose.yaml <<'YAML'
name: held
x-all: &all {image: redis, entrypoint: [sleep, infinity], stop_signal: SIGKILL}
services:
  a: {<<: *all, deploy: {placement: {constraints: [node.hostname == m1]}}}
  b:
    <<: *all
    deploy: {placement: {constraints: [node.hostname == m2]}}
    healthcheck: {test: [CMD, sleep, "0.3"], interval: 100ms, timeout: 4s, retries: 1}
    x-orlop: {snapshot: {before: [sh, -c, "until rm /go; do sleep 0.05; done"], after: [touch, /after]}}
YAML
expect_code 0 orlop up
said() { grep -c "ev=snapshot.$2 app=held" "$test_dir/$1/run/logs/agent.log"; }
has_said() { [ "$(said "$1" "$2")" = "$3" ]; }
hold() {
    orlop snapshot create --name never >/dev/null 2>&1 &
    client=$! agent=$(as 1 holder agent)
    wait_until 60 has_said 1 ready "$1" && orlop exec -T a true || fail "m1 does not get ready" # so the leader has heard it, too
    kill -STOP "$agent" && orlop exec -T b touch /go || fail "the hook of m2 cannot be ended"
    wait_until 60 has_said 2 frozen "$1" || fail "m2 does not stand still"
}
has_gone_on() { prints_nothing find "$test_dir/2/run" -maxdepth 2 -path '*/stilled/*'; }
let_go() {
    wait_until 60 has_gone_on || fail "$1: m2 still waits"
    kill -CONT "$agent" "$(as 1 holder scheduler)"
    wait "$client" && fail "$1: there is a snapshot"
    wait_until 60 orlop exec -T b rm /after || fail "$1: no after-hook"
    wait_until 60 orlop why held && wait_until 60 orlop exec -T a true || fail "$1: $(orlop why held)"
}
hold 1
kill -STOP "$(as 1 holder scheduler)"
let_go "a silent leader"
hold 2
kill -9 "$(as 2 holder agent)"
let_go "a killed agent"
expect_empty "nobody has taken it for sick, or paused" eval "orlop events --since 1h --until 0s | grep 'held-b-1' | grep 'unhealthy\|paused'"

machine_kill 2
is_away() { orlop snapshot ls | grep -Eq '^round-1 .* away +none$'; }
wait_until 60 is_away || fail "ls: $(orlop snapshot ls)"
expect_code 1 orlop restore ledger --from round-1 --no-snapshot --yes
expect_match "its node is down" 'has volume ledger_data on node m2, which is down: start that node' "$out"
expect_empty "nothing half there" eval "orlop snapshot ls -q | grep -Ev '^(round|ledger-removed)-'"

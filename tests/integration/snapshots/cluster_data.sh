#!/bin/bash
# Drains, updates and moves keep the data of anonymous volumes, and unchanged ones pin nothing.
# Node failures and micro-VMs are in tests/unit/scheduler/scenarios/data_*.txt.
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../../lib/cluster.sh"
cluster_new 2 1
mkdir "$test_dir/shop" && cd "$test_dir/shop" || exit 1
o() { on 1 orlop "$@"; }
node_of() { o ps --format '{{.Node}}' "$1" | xargs; }
only_copies() { o node inspect "$1" | jq -c '[.. | .only_copies? // empty | .[]]'; }
cat >compose.yaml <<'YAML'
x-base: &base {image: busybox, command: [sleep, 1d], stop_signal: SIGKILL}
services:
  db: {<<: *base, volumes: [/data], environment: [V]}
  web: {<<: *base, volumes: [/cache, /bin]}
YAML
expect_code 0 o image import "$images/busybox.tar" busybox
expect_code 0 o node cordon m2
expect_code 0 o up
expect_code 0 o node activate m2

case_drain_leaves_only_the_container_with_data() {
    eventually '^\[\]$' only_copies m1
    expect_code 0 o exec -T db sh -c 'mkdir /data/orders && echo 42 >/data/orders/1'
    eventually '^\["anonymous volumes of shop-db-1"\]$' only_copies m1
    expect_output 1 'shop-db-1 stays: its anonymous volume is here.*orlop move' o node drain --wait-timeout 1 m1
    eventually '^m2$' node_of web
    expect "db's node" m1 "$(node_of db)"
}

case_move_and_updates_keep_the_data() {
    expect_code 0 o move db m2
    expect_output 0 '^m1 is empty$' o node drain m1
    expect_code 0 o node activate m1
    o restore --accept >/dev/null 2>&1 # the move may be over already
    for revision in 1 2 3; do V=$revision expect_code 0 o up; done
    expect "after the updates" "m2 42" "$(node_of db) $(o exec -T db cat /data/orders/1)"
}

case_emptied_volume_stops_pinning_after_an_agent_crash() {
    kill -9 "$(as 2 holder agent)"
    wait_until 60 o exec -T db test -e /data/orders/1 || fail "db has lost its data"
    expect_code 0 o node drain -d m2
    eventually '^m1$' node_of web
    expect_code 0 o exec -T db rm /data/orders/1
    eventually '^m1$' node_of db
    eventually '^\[\]$' only_copies m2
}

run_cases "$@"

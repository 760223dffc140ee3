#!/bin/bash
# Nodes of the previous release work until the last one is upgraded, and are refused afterwards. Its client keeps working.
# shellcheck source=tests/lib/older.sh
. "$(dirname "$0")/../../lib/older.sh"
build_older
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../../lib/cluster.sh"
for m in 1 2; do orlop_build[$m]=$ORLOP_OLDER; done
cluster_new 2 1
cd "$test_dir" || exit 1
expect_code 0 on 1 orlop image import "$images/busybox.tar" busybox

# restart_with MACHINE BUILD
restart_with() {
    expect_code 0 on "$1" orlop dev --stop --keep
    orlop_build[$1]=$2
    machine_boot "$1"
}
# start_refused MACHINE: with the previous release, whose `dev --detach` waits for a session that it will not get
start_refused() {
    expect_code 0 on "$1" orlop dev --stop --keep
    orlop_build[$1]=$ORLOP_OLDER
    on "$1" sh -c 'echo $$ >starting.pid; exec orlop dev --detach' >/dev/null 2>&1 &
    starting=$!
}
upgrade_refused() {
    kill "$(<starting.pid)" 2>/dev/null
    wait $starting
    restart_with "$1" "$ORLOP_BUILD"
    wait_until 120 cluster_is 2 1 || fail "machine $1 does not return"
}
# deploy RELEASE CLIENT: with a replica on the worker
deploy() {
    echo "{name: shop, services: {web: {image: busybox, command: sleep 1d, stop_signal: SIGKILL, environment: {RELEASE: '$1'},
        deploy: {update_config: {monitor: 1ms}, placement: {constraints: [node.hostname == m2]}}}}}" >compose.yaml
    expect_code 0 on 1 "$2/cli/orlop" up
    expect_output 0 "^$1\$" on 1 orlop exec -T web sh -c 'echo $RELEASE'
}
raft_snapshots() { find "$test_dir/1/state/raft" -name 'snapshot-*'; }

case_worker_runs_beside_an_upgraded_leader() {
    deploy first "$ORLOP_OLDER"
    restart_with 1 "$ORLOP_BUILD"
    wait_until 120 cluster_is 2 1 || fail "the worker does not return"
    deploy second "$ORLOP_BUILD"
    expect_empty "Raft snapshots before the last upgrade" raft_snapshots
}

case_last_upgrade_takes_a_snapshot() {
    restart_with 2 "$ORLOP_BUILD"
    eventually snapshot- raft_snapshots
    deploy third "$ORLOP_OLDER"
}

case_previous_release_is_then_refused() {
    start_refused 2
    eventually 'node m2 runs a release of Orlop that is too old for this cluster; upgrade it' cat "$test_dir/1/run/logs/scheduler.log"
    eventually 'node m2 is down, and its release is too old' on 1 orlop status

    upgrade_refused 2
    deploy fourth "$ORLOP_BUILD"
}

case_previous_release_cannot_open_the_state() {
    start_refused 1
    eventually 'is from another version of orlop' cat "$test_dir/1/run/logs/scheduler.log"

    upgrade_refused 1
    eventually '^fourth$' on 1 orlop exec -T web sh -c 'echo $RELEASE'
}

case_previous_release_cannot_join() {
    local token
    token=$(on 1 orlop token create --role node 2>/dev/null)
    orlop_build[3]=$ORLOP_OLDER
    machine_on 3
    expect_output 1 'node m3 runs a release of Orlop that is too old' on 3 orlop join "$(address 1)" --token "$token"

    orlop_build[3]=$ORLOP_BUILD
    expect_code 0 on 3 orlop join "$(address 1)" --token "$token"
}

run_cases "$@"

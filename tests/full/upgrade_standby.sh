#!/bin/bash
# While release 0.4.0 (or the build ORLOP_OLDER) runs on a scheduler or on a node that a standby needs, Orlop says so.
# The standby becomes ready once all are upgraded.
# shellcheck source=tests/lib/older.sh
. "$(dirname "$0")/../lib/older.sh"
older_version=0.4.0 build_older
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../lib/cluster.sh"
# shellcheck source=tests/lib/standby.sh
. "$test_root/tests/lib/standby.sh"
orlop_build[1]=$ORLOP_OLDER orlop_build[2]=$ORLOP_OLDER orlop_build[3]=$ORLOP_OLDER
cluster_new 3 1
expect_code 0 o image import "$images/busybox.tar" busybox
o() { on 1 "$ORLOP_BUILD/cli/orlop" "$@" </dev/null; }

upgrade() {
    machine_kill "$1"
    orlop_build[$1]=$ORLOP_BUILD
    machine_boot "$1"
    wait_until 60 cluster_is 3 1 || fail "machine $1 did not return"
    # After a quick reboot, the node counts as up before its new agent has connected.
    eventually "^m$1 $("$ORLOP_BUILD/cli/orlop" version --short)\$" on 1 "$ORLOP_BUILD/cli/orlop" node ls --format '{{.Hostname}} {{.EngineVersion}}'
}

case_old_scheduler() {
    write_shop 1s
    expect_output 1 'standby.*upgrade' o up
    expect_empty "apps" o app ls -q
}

case_old_nodes() {
    upgrade 1
    expect_output 6 'too old for a standby' o up
}

case_old_standby_node() {
    upgrade 2
    expect_output 0 'no usable standby' o up
    put upgraded
    eventually '^missing: .*upgrade' standby '.state + ": " + .reason'
}

case_all_upgraded() {
    upgrade 3
    await_copy
    expect_output 0 'no writes were lost' o failover db
    expect_db 3 upgraded
}

run_cases "$@"

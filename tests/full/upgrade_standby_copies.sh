#!/bin/bash
# A standby of the previous release gets copies and can take over at every stage of an upgrade, in either direction between the releases.
# Copies between them are differences.
# shellcheck source=tests/lib/older.sh
. "$(dirname "$0")/../lib/older.sh"
build_older
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../lib/cluster.sh"
# shellcheck source=tests/lib/standby.sh
. "$test_root/tests/lib/standby.sh"
orlop_build[1]=$ORLOP_OLDER orlop_build[2]=$ORLOP_OLDER orlop_build[3]=$ORLOP_OLDER
cluster_new 3 1
expect_code 0 o image import "$images/busybox.tar" busybox
write_shop 1s
expect_code 0 o up
await_standby

boot_upgraded() {
    orlop_build[$1]=$ORLOP_BUILD
    machine_boot "$1"
    eventually "^m$1 $("$ORLOP_BUILD/cli/orlop" version --short)\$" o node ls --format '{{.Hostname}} {{.EngineVersion}}'
}
# kill_primary_after_copy WORD
kill_primary_after_copy() {
    eventually '^m' o exec -T db hostname
    put "$1"
    await_copy
    machine_kill "$primary"
    await_down "$primary"
}
expect_failover() {
    expect_output 0 "from m$primary to m$second" o failover --force --yes db
    expect_db "$second" "$1"
}
fail_over_both_ways() {
    local word
    for word in "$1-there" "$1-back"; do
        kill_primary_after_copy "$word"
        expect_failover "$word"
        machine_boot "$primary"
    done
}

case_upgraded_standby_starts_an_old_copy() {
    kill_primary_after_copy old
    machine_kill "$second"
    boot_upgraded "$second"
    expect_failover old
    machine_boot "$primary"
}

case_mixed_nodes_with_an_old_scheduler() { fail_over_both_ways old-scheduler; }

case_mixed_nodes_with_a_new_scheduler() {
    await_copy
    machine_kill 1
    boot_upgraded 1
    fail_over_both_ways new-scheduler
    change_each_chunk
    [ "$copy_kib" -lt 2048 ] || fail "a standby of the previous release received $copy_kib KiB for 128 changed bytes"
}

case_all_upgraded() {
    await_copy
    machine_kill "$second"
    boot_upgraded "$second"
    change_each_chunk
    [ "$copy_kib" -lt 2048 ] || fail "the standby received $copy_kib KiB for 128 changed bytes"
    kill_primary_after_copy new
    expect_failover new
}

run_cases "$@"

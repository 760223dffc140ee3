#!/bin/bash
# Release 0.4.0 (or the build ORLOP_OLDER) cannot save the data of a removed container. While it runs on the container's
# node or on the scheduler, each command that removes the container says so.
# shellcheck source=tests/lib/older.sh
. "$(dirname "$0")/../lib/older.sh"
older_version=0.4.0 build_older
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../lib/cluster.sh"
orlop_build[1]=$ORLOP_OLDER orlop_build[2]=$ORLOP_OLDER
cluster_new 2 1
expect_code 0 on 1 orlop image import "$images/busybox.tar" busybox

o() { on 1 "$ORLOP_BUILD/cli/orlop" -p shop "$@"; }
service='image: busybox, command: [sleep, 1d], stop_signal: SIGKILL'
up() {
    expect_code 0 o -f - up <<<"services: {db: {$service, volumes: [/data], deploy: {placement: {constraints: [node.hostname == m2]}}}}"
    expect_code 0 o exec -T db touch /data/table </dev/null
}
each_removal_warns() { # CAUSE
    for command in down "down db" "rm -sf" "scale db=0"; do
        up
        # shellcheck disable=SC2086 # several words
        expect_output 0 "warning: this deletes the anonymous volumes of shop-db-1 without a snapshot, because $1" o $command
        expect_code 0 o down
    done
}
upgrade() {
    machine_kill "$1"
    orlop_build[$1]=$ORLOP_BUILD
    machine_boot "$1"
    wait_until 60 cluster_is 2 1 || fail "machine $1 did not return"
    # After a quick reboot, the node counts as up before its new agent has connected.
    eventually "^m$1 $("$ORLOP_BUILD/cli/orlop" version --short)\$" on 1 "$ORLOP_BUILD/cli/orlop" node ls --format '{{.Hostname}} {{.EngineVersion}}'
}

each_removal_warns "the scheduler runs an older release"
upgrade 1
each_removal_warns "its node or a scheduler runs an older release"
up
expect_output 0 'shop-db-1 is removed; its data is deleted without a snapshot' o -f - up <<<"services: {web: {$service}}"
upgrade 2
up
expect_output 0 'kept as snapshot shop-removed-' o down
expect_empty "warnings after the upgrade" grep warning <<<"$out"

#!/bin/bash
# When a failover is automatic, and when it must not be: a reboot, an upgrade, a stale copy, a full disk.
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../../lib/cluster.sh"
# shellcheck source=tests/lib/disk.sh
. "$test_root/tests/lib/disk.sh"
# shellcheck source=tests/lib/standby.sh
. "$test_root/tests/lib/standby.sh"
# db runs on workers, so that a full disk does not cost the quorum.
for m in 4 5; do disk_mount "$test_dir/$m/state"; done
test_cleanup() { umount "$test_dir"/[45]/state; }
machine_stop() { on "$1" orlop dev --stop >/dev/null && on "$1" umount "$test_dir"/[45]/state; }
cluster_new 5
expect_code 0 o image import "$images/busybox.tar" busybox

deploy() {
    write_shop "$1"
    sed -i 's/node.hostname != m1/node.role == worker/' compose.yaml
    expect_code 0 o up
    put "$2"
    await_copy
}
count_failovers() { failovers | wc -l; }
# As an upgrade does: all of Orlop's processes are replaced, and the containers keep running.
daemons() { for role in anchor keeper proxy scheduler agent; do as "$1" holder $role; done; }
has_no_daemons() { [ -z "$(daemons "$1")" ]; }
replace_daemons() {
    local old
    mapfile -t old < <(daemons "$1")
    kill -STOP "${old[@]}" # a keeper that sees its anchor die would start another
    kill -KILL "${old[@]}"
    wait_until 30 has_no_daemons "$1" || fail "the daemons of m$1 do not end"
    [ "$1" != "$primary" ] || await_down "$1" # outlasts the node's ordinary lease
    machine_boot "$1"
    wait_until 60 cluster_is 5 3 || fail "m$1 does not return: $(o node ls)"
}

case_rolling_upgrade_does_not_stop_it() {
    deploy '{every: 2s, max_loss: 1h, after: 10m}' upgraded
    starts=$(o exec -T db cat /data/starts)
    for m in 1 2 3 4 5; do replace_daemons $m; done
    expect_db "$primary" upgraded
    await_copy
    expect "db's starts" "$starts" "$(o exec -T db cat /data/starts)"
    expect failovers 0 "$(count_failovers)"
}

case_short_reboot_causes_no_failover() {
    deploy '{every: 2s, max_loss: 1h, after: 10m}' rebooted
    machine_kill "$primary"
    await_down "$primary"
    o failover --yes db >waiting 2>&1 &
    command=$!
    eventually '^Waiting ' cat waiting
    machine_boot "$primary"
    wait $command
    expect "the exit code of a command that waited for the lease" 1 $?
    expect_match "its output" "m$primary is up again" "$(<waiting)"
    expect_db "$primary" rebooted
    expect failovers 0 "$(count_failovers)"
}

case_partition_stops_the_old_container_first() {
    local pids pid
    deploy '{every: 2s, max_loss: 1h, after: 15s}' partitioned
    eventually '^true$' standby .automatic
    pids=$(as "$primary" node_processes)
    expect_match "the container's processes" '^[0-9]+$' "$pids"
    machine_cut "$primary"
    eventually "from m$primary to m$second: writes from .*Z to .*Z may be lost" failovers
    for pid in $pids; do [ ! -e "/proc/$pid" ] || fail "process $pid still runs on the old node"; done
    expect_db "$second" partitioned
    eventually '^failover.writes_lost$' problems
    machine_heal "$primary"
    await_salvage
    await_copy
}

# Frozen processes, like suspended ones, handle the kill of the lease's timer only when they resume. The container resumes first.
case_write_after_a_suspension_is_only_in_the_snapshot() {
    local container old freezer
    [ -d /sys/fs/cgroup/freezer ] || { skip_case "a suspension: only cgroup v1 delays a kill"; return; }
    deploy '{every: 2s, max_loss: 1h, after: 15s}' suspended
    eventually '^true$' standby .automatic
    expect_code 0 o exec -d db sh -c 'trap "echo late >/data/word; sync /data/word" CONT; sleep 1d & : >/wal/armed; wait; wait'
    wait_until 60 o exec -T db test -e /wal/armed || fail "the writer does not start"
    for name in $(o snapshot ls -q); do expect_code 0 o snapshot rm "$name"; done
    mapfile -t container < <(as "$primary" node_processes)
    mapfile -t old < <(daemons "$primary")
    freezer=/sys/fs/cgroup/freezer/$(as "$primary" node_cgroup)/suspended
    mkdir "$freezer" || fail "no cgroup"
    for pid in $(pgrep -x orlop-fuse --ns "${holder_of[$primary]}" --nslist net); do echo "$pid" >"$freezer/cgroup.procs"; done
    echo FROZEN >"$freezer/freezer.state"
    kill -STOP "${old[@]}" "${container[@]}"
    machine_cut "$primary"
    await_down "$primary"
    expect_db "$second" suspended
    kill -CONT "${container[@]}"
    wait_until 60 grep -qx late "/proc/${container[0]}/root/data/word"
    local written=$?
    echo THAWED >"$freezer/freezer.state"
    kill -CONT "${old[@]}"
    wait_until 60 rmdir "$freezer" || fail "the lease's watchdog survives"
    expect "the old container's write" 0 $written
    eventually '^0$' eval "as $primary node_processes | wc -l" # without contact to the leader
    machine_heal "$primary"
    await_salvage
    expect_db "$second" suspended
    expect_code 0 o clone shop lost --snapshot "$salvage"
    eventually '^late$' o -p lost exec -T db cat /data/word
    expect_code 0 o -p lost down -v
    await_copy
}

case_command_waits_for_the_lease_and_fails_over_once() {
    deploy '{every: 2s, max_loss: 1h, after: 30s}' waited
    before=$(count_failovers)
    machine_kill "$primary"
    await_down "$primary"
    expect_output 0 'may be lost' o failover --yes db
    expect_db "$second" waited
    machine_boot "$primary"
    await_copy
    expect failovers $((before + 1)) "$(count_failovers)"
}

case_full_disk_leaves_a_stale_copy_for_manual_failover() {
    deploy '{every: 2s, max_loss: 20s, after: 15s}' previous
    before=$(count_failovers)
    disk_leave "$test_dir/$second/state" 20000
    expect_code 0 o exec -T db sh -c 'head -c 30000000 /dev/urandom >/data/bulk'
    put newer
    eventually '^standby.late$' problems
    eventually '^true$' standby '.lag_ms > 10000 and (.automatic | not)'
    machine_kill "$primary"
    rm "$test_dir/$second/state/filler"
    eventually '^failover.blocked$' problems
    # By now an automatic failover would have begun.
    eventually '^true$' standby ".lag_ms > $(standby .lag_ms) + 17000"
    expect failovers "$before" "$(count_failovers)"
    expect_output 0 'may be lost' o failover --yes db
    expect_db "$second" previous
    machine_boot "$primary"
    await_copy
}

case_down_removes_the_copy_while_another_node_is_dead() {
    write_shop 1s $'\n  web: {image: busybox, command: [sleep, 1d], stop_signal: SIGKILL, deploy: {placement: {constraints: [node.hostname == m2]}}}'
    sed -i 's/node.hostname != m1/node.role == worker/' compose.yaml
    expect_code 0 o up
    await_copy
    machine_kill 2
    await_down 2
    expect_code 0 o down
    count_copies() { find "$test_dir"/[45]/state/swaps -name word | wc -l; }
    eventually '^0$' count_copies
    machine_boot 2
    wait_until 60 cluster_is 5 3 || fail "m2 does not return"
}

case_loss_of_quorum_stops_it() {
    deploy '{every: 2s, max_loss: 1h, after: 15s}' quorum
    before=$(count_failovers)
    expect_match "the container's processes" '^[0-9]+$' "$(as "$primary" node_processes)"
    machine_kill 2
    machine_kill 3
    has_no_container() { [ -z "$(as "$primary" node_processes)" ]; }
    wait_until 60 has_no_container || fail "db outlives its lease"
    machine_boot 2
    machine_boot 3
    expect_db "$primary" quorum
    expect failovers "$before" "$(count_failovers)"
}

# The last case, because it destroys the cluster.
case_cluster_is_restored_on_one_machine() {
    # shellcheck source=tests/lib/backup.sh
    . "$test_root/tests/lib/backup.sh"
    write_shop '{every: 2s, max_loss: 1h, after: 10s}'
    expect_code 0 o up
    put saved
    await_copy
    backup_local "$test_dir/repository"
    expect_code 0 o backup setup "${repository[@]}" --schedule "$never"
    expect_code 0 o backup run
    for m in 1 2 3 4 5; do machine_kill $m; done
    machine_boot 6
    o() { on 6 orlop "$@" </dev/null; }
    expect_code 0 o restore --cluster --force --yes "${repository[@]}"
    expect_db 6 saved
    expect_absent "advice to delete the volume" "volume rm" o events --no-follow --since 1h
    starts=$(o exec -T db cat /data/starts)
    expect_code 0 o up
    expect_code 0 o exec -T db sleep 12 # the container outlives its lease
    expect "db's starts" "$starts" "$(o exec -T db cat /data/starts)"
}

[ $# != 0 ] || unset -f case_loss_of_quorum_stops_it case_cluster_is_restored_on_one_machine # long forms, run by name
run_cases "$@"

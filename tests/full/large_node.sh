#!/bin/bash
# A node with ORLOP_CONTAINERS (default 1,500) containers has a tenth of a core for all of Orlop's daemons. After a restart, a
# reconnection and an expired lease, it becomes healthy, stays so, and restarts no container. Then, without that limit, the systemd
# unit's stop command succeeds within the unit's timeout. That needs a quiet machine.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../lib/node.sh"
# shellcheck source=tests/lib/large_node.sh
. "$test_root/tests/lib/large_node.sh"
containers=${ORLOP_CONTAINERS:-1500}
roles=(anchor keeper proxy scheduler agent)

cpu_root=$(findmnt -nt cgroup -O cpu -o TARGET | head -n 1)
[ -n "$cpu_root" ] || cpu_root=$(findmnt -nt cgroup2 -o TARGET | head -n 1)
slow_cgroup=$cpu_root/${test_dir##*/}-slow
mkdir "$slow_cgroup" || fail "cannot create a cgroup"
test_cleanup() { wait_until 20 rmdir "$slow_cgroup"; }

# set_cpu_limit MICROSECONDS|max: in each period of 100 ms
set_cpu_limit() {
    if [ -e "$slow_cgroup/cpu.max" ]; then
        echo "$1 100000" >"$slow_cgroup/cpu.max"
    else
        echo "${1/max/-1}" >"$slow_cgroup/cpu.cfs_quota_us"
    fi || fail "cannot set the CPU limit of $slow_cgroup"
}
is_limited() { grep -qx "$(holder "$1")" "$slow_cgroup/cgroup.procs"; } # ROLE
is_healthy() { [ "$(orlop status --format json | jq -r .health)" = healthy ] && large_app_runs "$containers"; }
times_marked_down() { log_count scheduler 'ev=node.down'; }

# await_recovery FULL-SYNCS-BEFORE. The stored state says "healthy" until the node's lease expires, so a new session must come first.
await_recovery() {
    wait_until 600 has_synced_since "$1" || fail "the agent has no new session"
    wait_until 600 is_healthy || fail "the node is not healthy: $(orlop status 2>&1 | head -n 20)"
}
expect_to_stay_healthy() {
    local end=$((SECONDS + 30)) before # six leases
    before=$(times_marked_down)
    while [ $SECONDS -lt $end ]; do
        is_healthy || fail "the node has not stayed healthy: $(orlop status 2>&1 | head -n 20)"
        nap 5
    done
    expect "times that the node was marked down" "$before" "$(times_marked_down)"
    expect "the containers' processes" "$processes" "$(node_processes | cksum)"
}

node_start
import busybox
large_app_up "$containers"
processes=$(node_processes | cksum)

case_restart_with_a_tenth_of_a_core() {
    local syncs role
    syncs=$(full_syncs)
    expect_code 0 orlop dev --stop --keep
    set_cpu_limit 10000
    holder keeper >"$slow_cgroup/cgroup.procs" || fail "cannot move the keeper"
    (echo $BASHPID >"$slow_cgroup/cgroup.procs" && node_start) || fail "cannot start Orlop in $slow_cgroup"
    await_recovery "$syncs"
    for role in "${roles[@]}"; do is_limited "$role" || fail "the $role has no CPU limit"; done
    expect_to_stay_healthy
}

case_reconnect_with_a_tenth_of_a_core() {
    local syncs
    syncs=$(full_syncs)
    kill -KILL "$(holder scheduler)"
    await_recovery "$syncs"
    expect_to_stay_healthy
}

case_return_after_being_marked_down() {
    local syncs agent
    syncs=$(full_syncs) agent=$(holder agent)
    kill -STOP "$agent"
    wait_until 120 output_matches ' down ' orlop node ls
    local was_down=$?
    kill -CONT "$agent"
    [ $was_down = 0 ] || fail "the node is not marked down"
    await_recovery "$syncs"
    expect_to_stay_healthy
}

case_shutdown_within_the_units_timeout() {
    local timeout
    timeout=$(sed -n 's/^ExecStop=.* --timeout \([0-9]*\).*/\1/p' "$test_root/deploy/systemd/orlop-drain.service")
    set_cpu_limit max
    expect_code 0 orlop dev --stop --shutdown --timeout "${timeout:?the unit has no timeout}"
    expect_empty "processes of containers" node_processes
}

run_cases "$@"

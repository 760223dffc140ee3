#!/bin/bash
# The primary node keeps sending heartbeats, but its disk is full, read-only or hung. A disk that is only slow causes no failover.
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../../lib/cluster.sh"
# shellcheck source=tests/lib/standby.sh
. "$test_root/tests/lib/standby.sh"

# Each machine has a disk that only it has mounted: m5 for its volumes, and the others for all of their state. db runs on m4 and m5.
disk=("" "$test_dir"/{1,2,3,4}/state "$test_dir/5/state/volumes")
eval "plug_in() $(declare -f machine_on | tail -n +2)"
machine_on() {
    local image=$test_dir/$1.img
    plug_in "$1"
    [ -e "$image" ] || { truncate -s 500M "$image" && mkfs.ext4 -q -m 0 "$image"; } || fail "mkfs.ext4"
    install -d -m 700 "$test_dir/$1/state" "${disk[$1]}"
    on "$1" mount -o loop,noinit_itable "$image" "${disk[$1]}" || { echo "SKIP: no loop devices" && exit 77; }
    on "$1" chmod 700 "${disk[$1]}"
}
machine_stop() { on "$1" orlop dev --stop >/dev/null && on "$1" umount "${disk[$1]}"; }
cluster_new 5
expect_code 0 o image import "$images/busybox.tar" busybox

automatic='{every: 2s, max_loss: 5m, after: 10s}'
# deploy MACHINE POLICY WORD: a new app, with that primary.
deploy() {
    local other=$((9 - $1))
    wait_until 90 cluster_is 5 3 || fail "a node is down: $(o node ls)"
    write_shop "$2"
    sed -i 's/node.hostname != m1/node.role == worker/' compose.yaml
    expect_code 0 o down -v
    expect_code 0 o node cordon m$other
    expect_code 0 o up
    expect_code 0 o node activate m$other
    put "$3"
    await_copy
    expect "the primary" "$1" "$primary"
}
# expect_failover WORD: call it just after the fault.
expect_failover() {
    local since=$SECONDS
    wait_until 120 output_matches "^m$second\$" db_node || fail "no failover: $(o status)"
    expect_db "$second" "$1"
    put "after-$1"
    echo "db took writes again after $((SECONDS - since)) s"
}
# Once their disk works again, the old volumes are saved, and their node becomes the standby.
expect_salvage() {
    await_copy
    await_salvage
    expect_code 0 o snapshot rm "$salvage"
}

# leave_mib N: of the primary's disk.
leave_mib() {
    local free_kib
    free_kib=$(on "$primary" df --output=avail "${disk[$primary]}" | tail -n 1)
    on "$primary" fallocate -l $((free_kib - $1 * 1024))k "${disk[$primary]}/.filler-$1" 2>/dev/null
    [ "$1" != 0 ] || on "$primary" dd if=/dev/zero of="${disk[$primary]}/.filler-rest" bs=4k status=none 2>/dev/null
}
remove_fillers() { expect_code 0 on "$1" find "${disk[$1]}" -maxdepth 1 -name '.filler-*' -delete; }

# As ext4 does after an error.
make_read_only() { expect_code 0 on "$primary" mount -o remount,abort "${disk[$primary]}"; }
is_disk_detached() { [ -z "$(losetup -j "$test_dir/$1.img")" ]; }
repair_disk() {
    machine_kill "$1"
    wait_until 60 is_disk_detached "$1" || fail "the disk of m$1 is still in use"
    machine_boot "$1"
}

# freeze [MACHINE]: a guard thaws the disk when its pipe closes, and so however the case ends. Like the watchdog, it outlives a killed test.
freeze() {
    frozen=${1-$primary}
    # shellcheck disable=SC2016 # for the guard's shell
    exec {guard}> >(on "$frozen" env -u ORLOP_TEST_ID setsid --fork sh -c 'read -r _ || fsfreeze --unfreeze "$0"' "${disk[$frozen]}" >/dev/null 2>&1)
    expect_code 0 on "$frozen" fsfreeze --freeze "${disk[$frozen]}"
}
thaw() {
    expect_code 0 on "$frozen" fsfreeze --unfreeze "${disk[$frozen]}"
    echo >&"$guard"
    exec {guard}>&-
}
# Such a process cannot exit until the disk is thawed.
start_blocked_writer() { expect_code 0 o exec -d db sh -c 'while echo >>/data/log; do sleep 0.2; done'; }

case_full_disk() {
    deploy 4 "$automatic" full
    leave_mib 0
    expect_failover full
    expect_output 0 '^node.disk_full$' problems
    remove_fillers 4
    expect_salvage
}

case_filling_disk_loses_nothing() {
    deploy 4 "$automatic" filling
    leave_mib 100
    put copied
    await_copy
    leave_mib 50
    expect_failover copied
    expect_match "the last failover" 'no writes were lost' "$(failovers | tail -n 1)"
    remove_fillers 4
}

case_full_disk_for_volumes() {
    deploy 5 "$automatic" full
    leave_mib 0
    expect_failover full
    expect_output 0 '^volume.disk_full$' problems
    remove_fillers 5
    expect_salvage
}

case_read_only_disk() {
    deploy 4 "$automatic" read-only
    make_read_only
    expect_failover read-only
    expect_output 0 '^node.disk_read_only$' problems
    expect_empty "the old container's processes" as 4 node_processes
    repair_disk 4
    expect_salvage
    expect_absent "problems" 'disk_read_only' problems
}

case_read_only_disk_for_volumes() {
    deploy 5 "$automatic" read-only
    make_read_only
    expect_failover read-only
    expect_output 0 '^volume.disk_read_only$' problems
    expect_output 0 '^m5 +up' o node ls
    repair_disk 5
    expect_salvage
}

case_hung_disk() {
    deploy 4 "$automatic" hung
    start_blocked_writer
    freeze
    expect_failover hung
    thaw
    expect_salvage
}

case_hung_disk_for_volumes() {
    deploy 5 "$automatic" hung
    start_blocked_writer
    freeze
    expect_failover hung
    eventually '^volume.disk_stalled$' problems
    thaw
    expect_salvage
}

# A FIFO makes the agent's probe wait, as it would behind a long queue, while the disk completes the writes of db.
case_busy_disk_causes_no_failover() {
    local probe=${disk[5]}/.disk-probe before since
    deploy 5 "$automatic" busy
    before=$(failovers)
    expect_code 0 o exec -d db sh -c 'while echo >>/data/log; do sync /data/log; sleep 0.2; done'
    expect_code 0 on 5 mkfifo "$probe.fifo"
    expect_code 0 on 5 ln -f "$probe.fifo" "$probe"
    since=$(date +%s%3N)
    await_standby $((since + 30000))
    expect_absent "problems" 'disk_stalled' problems
    expect failovers "$before" "$(failovers)"
    expect_db 5 busy

    expect_code 0 on 5 rm "$probe"
    expect_code 0 on 5 timeout 60 cat "$probe.fifo" # ends only if the probe was waiting
}

case_force_leaves_a_hung_disk() {
    deploy 5 '{every: 2s, after: 10s}' manual
    start_blocked_writer
    freeze
    eventually 'orlop failover --force -p shop db' eval 'o status | cat'
    expect_output 0 'will be lost, because the disk of node m5 is hung' o failover --dry-run db
    expect_output 1 'accept that with --force' o failover --yes db
    expect_output 0 'may be lost' o failover --force --yes db
    expect_db 4 manual
    thaw
    expect_salvage
}

# The disk is healthy, but the primary cannot store the last changes.
case_force_falls_back_to_the_copy() {
    local store=${disk[4]}/snapshots/_/work
    deploy 4 2s copied
    expect_code 0 on 4 chattr +i "$store"
    eventually 'the last copy failed' o failover --dry-run db
    put uncopied
    expect_output 1 'did not fail over' o failover --yes db
    expect_db 4 uncopied
    expect_output 0 'uses the standby copy' o failover --force --yes db
    expect_db 5 copied
    expect_code 0 on 4 chattr -i "$store"
    expect_salvage
}

# Otherwise no failover could be logged.
case_leader_with_a_hung_disk_hands_over() {
    local old other
    old=$(leader)
    other=$((old % 3 + 1))
    freeze "$old"
    eventually "^[^$old]\$" leader $other
    expect_code 0 on $other orlop node cordon m5
    thaw
    expect_code 0 on $other orlop node activate m5
    wait_until 90 cluster_is 5 3 || fail "m$old does not return: $(o node ls)"
}

run_cases "$@"

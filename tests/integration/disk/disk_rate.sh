#!/bin/bash
# A tenant has more on its way to the disk than its --disk-rate lets through in four minutes. Others' containers end all the same,
# images arrive, volumes are made, the node stops; it gets its rate back. STATE is a disk of its own: no other test waits.
# Seen to fail without agent/host/disk_rates.c, and without each of agent_blocked_in_sync, cgroup_each_exiting and disk_rates_lift_for_shutdown.
. "$(dirname "$0")/../../lib/node.sh"
cd "$test_dir" || exit 1
mkdir "$ORLOP_STATE_DIR"
# With smaller blocks the journal of ext4 waits for the data, and so does every fsync.
truncate -s 200M disk && mke2fs -q -t ext4 -b 4096 disk && mount -o loop disk "$ORLOP_STATE_DIR" || { echo "SKIP: no loop devices here"; exit 77; }
test_cleanup() { umount "$ORLOP_STATE_DIR"; }
chmod 700 "$ORLOP_STATE_DIR"
disk=$(stat -c %Hd:%Ld "$ORLOP_STATE_DIR")
cat >compose.yaml <<'YAML'
name: slow
services:
  box: {image: busybox, command: [sleep, inf], init: true, network_mode: none}
YAML
node_start
imported() { orlop image import "$images/busybox.tar" busybox; } # a slow guest misses heartbeats
wait_until 30 imported || fail "import"
orlop tenant create acme --isolation any --disk-rate 16k >out 2>&1 && orlop --tenant acme up -d >out 2>&1 || fail "a tenant: $(cat out)"
wait_until 60 orlop --tenant acme exec -T box true || fail "it does not run: $(orlop --tenant acme why box)"
limit=$(node_cgroups \( -name io.max -o -name blkio.throttle.write_bps_device \) -exec grep -l "^$disk " {} +)
[ -f "$limit" ] || fail "the one file with its rate: $limit"

holds() { grep -qE "(wbps=| )16384( |$)" "$limit"; }
lift() { if [[ $limit = */io.max ]]; then echo "$disk wbps=max"; else echo "$disk 0"; fi >"$limit"; }
is_held() { # with fsync, cgroup v1 holds back as well
    local p
    [ "$(stat -c %s "$ORLOP_STATE_DIR"/tasks/*/upper/f$n 2>/dev/null)" = 4194304 ] || return
    for p in $(<"${limit%/*}/cgroup.procs"); do grep -q '(dd) D' "/proc/$p/stat" && return; done
    return 1
}
write() {
    orlop --tenant acme exec -T box dd if=/dev/zero of=/f$n bs=4M count=1 conv=fsync >/dev/null 2>&1 &
    writer=$!
}
a_writer_is_held() { # one may get through while the agent still clears up behind the last command
    kill -0 "$writer" 2>/dev/null || write
    is_held
}
n=0
beside_a_writer() { # COMMAND...
    n=$((n + 1))
    write
    wait_until 60 a_writer_is_held || fail "its rate does not hold it"
    rm -f code
    { "$@" >out 2>&1; echo $? >code; } &
    wait_until 60 test -s code || { lift; fail "a tenant's rate holds up: $*"; }
    [ "$(<code)" = 0 ] || { lift; fail "$*: $(cat out)"; }
    wait
    [ ! -e "$limit" ] || wait_until 60 holds || fail "it has no rate after: $*"
}
beside_a_writer orlop run --rm --no-deps box true
beside_a_writer orlop volume create new
beside_a_writer imported

agent=$(holder agent)
lift # as an agent leaves it that is killed at that moment
kill -9 "$agent"
wait_until 60 holds || fail "the next agent does not set the rate again"
wait_until 60 orlop --tenant acme exec -T box true || fail "no exec with the next agent"
beside_a_writer orlop dev --stop

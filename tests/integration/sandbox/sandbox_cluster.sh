#!/bin/bash
# Sandboxes in a cluster: a follower's gateway, the loss of the leader, drains, and a node that is down or removed.
ORLOP_TEST_PATIENCE=${ORLOP_TEST_PATIENCE:-2}
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../../lib/cluster.sh"
# shellcheck source=tests/lib/sandbox.sh
. "$test_root/tests/lib/sandbox.sh"
require_guests
cd "$test_dir" || exit 1

# Machines 2 and 3 run micro-VMs. The client is on machine 1.
o() { on 1 orlop "$@"; }
node() { on 1 node "$@"; }
boot_with_vms() {
    has_power "$1" || machine_on "$1"
    expect_code 0 on "$1" orlop dev --detach --microvm-emulation
    wait_until 60 cluster_is 3 3 || fail "machine $1 does not return: $(o node ls)"
}
field() { o sandbox ls --format "{{if eq .ID \"$id\"}}{{.$1}}{{end}}" | xargs; }
is() { [ "$(field "$1")" = "$2" ]; }
expect_memory_kept() { expect "the counter" $((++count)) "$(next_count "$id")"; }

cluster_new 3
for m in 2 3; do machine_stop $m && boot_with_vms $m; done
expect_code 0 o image import "$images/base.tar" base
expect_code 0 o sandbox template create base --image base --memory 192m --disk 100m
variables=$(o sandbox env) || fail "sandbox env"
eval "$variables"
id=$(o sandbox create --timeout 1h) || fail "sandbox create"
keep_counter "$id"
count=0
case_variables+=(count)

case_loss_of_the_leader() {
    for _ in 1 2; do
        kill -9 "$(as "$(leader)" holder scheduler)"
        wait_until 60 sdk 'await (await Sandbox.connect(args[0])).commands.run("true")' "$id" || fail "no command"
        expect_memory_kept
        wait_until 60 cluster_is 3 3 || fail "the scheduler does not return"
    done
}

case_a_drain_moves_it_with_its_memory() {
    local from
    from=$(field Node)
    expect_code 0 o node drain "$from"
    expect_memory_kept
    expect_absent "its node" "$from" field Node
    expect_code 0 o node activate "$from"
}

case_a_drained_node_of_a_paused_sandbox_can_be_switched_off() {
    local from
    from=$(field Node)
    expect_code 0 o sandbox pause "$id"
    expect_output 1 "$id" o node rm "$from"
    expect_code 0 o node drain "$from"
    machine_kill "${from#m}"
    wait_until 60 output_matches "^$from +down" o node ls || fail "the node is not down: $(o node ls)"
    expect_memory_kept
    expect_code 0 o node activate "$from"
    boot_with_vms "${from#m}"
}

case_forks_never_start_without_their_disks() {
    local ballast_mib
    # A sandbox reserves 256 MiB. Each node keeps room for two, so the last fork is one too many.
    ballast_mib=$(awk '/^MemTotal:/ {print int($2 / 1024) - 600}' /proc/meminfo)
    echo "services: {ballast: {image: base, command: [sleep, 1d], stop_signal: KILL,
        deploy: {mode: global, resources: {reservations: {memory: ${ballast_mib}m}}}}}" >compose.yaml
    expect_code 0 o -p ballast up --wait
    sdk 'const forks = await Sandbox.fork(args[0], {count: 4, requestTimeoutMs: 600000});
        const failed = forks.filter((fork) => fork instanceof Error), started = forks.filter((fork) => !failed.includes(fork));
        assert.equal(failed.length, 1, failed.join());
        assert.match(failed[0].message, /no node can run/);
        for (const fork of started) assert(await fork.files.exists("ask"));
        for (const fork of started) await fork.kill()' "$id" || fail "the forks"
    expect_code 0 o -p ballast down
}

case_it_waits_for_its_node() {
    local home
    home=$(field Node)
    expect_code 0 o sandbox exec "$id" sh -c 'echo kept >file && sync'
    machine_kill "${home#m}"
    wait_until 120 is State unavailable || fail "its state: $(o sandbox ls)"
    sdk 'await assert.rejects(Sandbox.connect(args[0]), /is down|waits for its node/)' "$id" || fail "the SDK's error"
    expect_output 9 'service.unavailable +sandbox-' o status
    boot_with_vms "${home#m}"
    wait_until 120 is State running || fail "it does not return: $(o sandbox ls)"
    expect "its file" kept "$(o sandbox exec "$id" cat file)"
}

# The drain has paused it before, and that pause has a second copy.
case_a_lost_disk_is_reported() {
    local home unsaved m
    home=$(field Node)
    for m in m1 m2 m3; do [ $m = "$home" ] || expect_code 0 o node cordon $m; done
    unsaved=$(o sandbox create --timeout 1h) || fail "sandbox create"
    for m in m1 m2 m3; do expect_code 0 o node activate $m; done
    machine_kill "${home#m}"
    wait_until 120 is State unavailable || fail "its state: $(o sandbox ls)"
    expect_code 0 o node demote "$home"
    expect_code 0 o node rm --force "$home"
    wait_until 120 output_matches 'disk was lost.*last pause' field Error || fail "its error: $(o sandbox ls)"
    expect_output 0 'last pause|lost' o sandbox resume "$id"
    id=$unsaved wait_until 120 output_matches 'disk of sandbox .* is lost' field Error || fail "its error: $(o sandbox ls)"
    expect_output 1 'is lost' o sandbox exec "$unsaved" true
    expect_code 0 o sandbox rm "$unsaved"
}

run_cases "$@"
expect_code 0 o sandbox rm "$id"
expect_empty "sandboxes" o sandbox ls -q

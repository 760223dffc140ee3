#!/bin/bash
# On a node that is full, a priority makes another app leave, and the dry run, `why` and the events say so; a tenant's does not.
# A restart does not wait for room. With overcommit both have it.
. "$(dirname "$0")/../../lib/node.sh"
cd "$test_dir" || exit 1
node_start
import busybox
orlop init --address 127.0.0.1 >/dev/null || fail init
node=$(orlop node ls -q)
cpus=$(orlop node ls --format '{{.CPUs}}' | cut -d/ -f2)
# app NAME X-ORLOP: one container that reserves all processors.
app() {
    cat >"$1.yaml" <<YAML
name: $1
services:
  box:
    image: busybox
    command: [sleep, inf]
    init: true
    deploy: {resources: {reservations: {cpus: "$cpus"}}}
    x-orlop: {$2}
YAML
}
runs() { [ -n "$(orlop "${@:2}" -f "$1.yaml" ps -q --status running)" ]; }
app batch "prefer: [node.labels.disk == ssd]"
app shop "priority: 10"
app guest "priority: 1000"
expect_code 0 orlop -f batch.yaml up
first=$(orlop -f batch.yaml ps -q)

expect_code 0 orlop tenant create acme --isolation any
orlop --tenant acme -f guest.yaml up >out 2>&1 && fail "a tenant has made room for itself: $(cat out)"
expect_match "the tenant is told" "preempting containers below priority 1000 would not make room" "$(cat out)"
expect_code 0 orlop --tenant acme -f guest.yaml down

expect_code 0 orlop -f shop.yaml up --dry-run
expect_match "the dry run" "shop-box-1 +Created on $node" "$out"
expect_match "its victim" "batch-box-1 +Preempted on $node: for shop-box-1, which has priority 10; it waits for capacity" "$out"
expect "nobody has left yet" "$first" "$(orlop -f batch.yaml ps -q --status running)"
sed 's/^  box:/  urgent:/; 1,2d' shop.yaml | cat batch.yaml - >both.yaml
expect_code 0 orlop -f both.yaml up --dry-run
expect_match "a victim of the same app" "batch-box-1 +Preempted on $node: for batch-urgent-1" "$out"
expect "is named once" 1 "$(grep -c 'Container batch-box-1' <<<"$out")"

expect_code 0 orlop -f shop.yaml up
runs shop || fail "shop does not run: $(orlop -f shop.yaml why)"
runs batch && fail "both run"
expect_match "why" "batch-box-1: evicted from node $node for shop-box-1, which has priority 10" "$(orlop -f batch.yaml why)"
expect_match "the event" "task.preempted.*batch-box-1.*for shop-box-1" "$(orlop -f batch.yaml events --since 1h --until 0s)"

# Another priority is no other container; nor is a service to avoid that is left out.
before=$(orlop -f shop.yaml ps -q)
app shop "priority: 20, avoid: [service == other]"
echo "  other: {image: busybox}" >>shop.yaml
expect_code 0 orlop -f shop.yaml up box
expect "the container" "$before" "$(orlop -f shop.yaml ps -q)"

# A restart ends as `up` does while a replica lacks room, and takes none away that runs.
orlop -f shop.yaml up --scale box=2 box >out 2>&1
up_code=$?
[ $up_code != 0 ] || fail "two have room: $(cat out)"
for what in shop-box-1 box; do
    expect_code "$up_code" orlop -f shop.yaml restart --wait-timeout 60 $what
    expect_match "restart $what says why" "box needs [0-9.]+ CPUs" "$out"
    [[ $out != *"s waiting for containers"* ]] || fail "it has waited: $out"
    runs shop || fail "the one that ran has gone"
done
expect_code 0 orlop -f shop.yaml scale box=1

expect_code 2 orlop node placement --cpu 5%
expect_code 0 orlop node placement --strategy pack --cpu 200%
expect "the setting" '{"strategy":"pack","cpu_percent":200,"memory_percent":100}' "$(orlop node placement --format json | tr -d ' \n')"
expect_match "node ls" "may add up to 200% of a node's CPU" "$(orlop node ls 2>&1)"
wait_until 30 runs batch || fail "batch does not come back: $(orlop -f batch.yaml why)"
expect "with its files" "$first" "$(orlop -f batch.yaml ps -q)"
expect_code 0 orlop -f shop.yaml down
expect_code 0 orlop -f batch.yaml down
node_stop
echo PASSED

#!/bin/bash
# `down -v` succeeds only once the nodes have deleted the app's volumes.
# shellcheck disable=SC2154 # variables of tests/lib
. "$(dirname "$0")/../../lib/cluster.sh"
cluster_new 2 1
orlop() { on 1 orlop "$@"; }
expect_code 0 orlop node cordon m1
expect_code 0 orlop image import "$images/busybox.tar" busybox
cd "$test_dir" || exit 1
cat >compose.yaml <<'YAML'
services: {a: {image: busybox, command: [sleep, inf], stop_grace_period: 0s, volumes: ["data:/data"]}}
volumes: {data: }
YAML
volumes=$test_dir/2/state/volumes
# The node cannot delete a volume that is a mount point.
block() { expect_code 0 on 2 mount --bind "$volumes/$1" "$volumes/$1"; }
unblock() { expect_code 0 on 2 umount "$volumes/$1"; }
has_no_containers() { [ -z "$(orlop -p "$1" ps -aq)" ]; }

case_waits_for_the_node() {
    expect_code 0 orlop -p slow up
    expect_output 0 '"removing": false' orlop volume inspect slow_data
    block slow_data
    orlop -p slow down -v >down.out 2>&1 &
    local waiting=$!
    eventually '"removing": true' orlop volume inspect slow_data
    eventually 'ev=volume.remove volume=slow_data' cat "$test_dir/2/run/logs/agent.log"
    unblock slow_data
    wait $waiting || fail "down -v: $(cat down.out)"
    expect_empty "volumes" ls "$volumes"
}

case_a_node_that_is_down_is_named() {
    expect_code 0 orlop -p away up
    expect_code 0 orlop -p away scale a=0
    wait_until 60 has_no_containers away || fail "a container remains"
    machine_kill 2
    eventually '^m2 .* down ' orlop node ls
    expect_output 0 "node m2 is down: it keeps any volumes of away until it returns" orlop -p away down -v
    machine_boot 2
    wait_until 60 test ! -e "$volumes/away_data" || fail "the volume remains"
}

case_a_volume_that_remains_is_a_failure() {
    expect_code 0 orlop tenant create acme --isolation container
    export ORLOP_TENANT=acme
    expect_code 0 orlop image import "$images/busybox.tar" busybox
    expect_code 0 orlop -p stuck up
    block acme@stuck_data
    expect_output 1 "is not removed yet; the removal continues" orlop -p stuck down -v --wait-timeout 2s
    eventually '"removing": true' orlop volume inspect stuck_data
    unblock acme@stuck_data
}

run_cases "$@"

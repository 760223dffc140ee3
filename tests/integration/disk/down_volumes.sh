#!/bin/bash
# `down -v` succeeds only once the nodes have deleted the app's volumes.
# shellcheck disable=SC2154 # variables of tests/lib
. "$(dirname "$0")/../../lib/cluster.sh"
boot_options=(--docker-api)
cluster_new 2 1
boot_options=()
orlop() { on 1 orlop "$@"; }
expect_code 0 orlop node cordon m1
expect_code 0 orlop image import "$images/busybox.tar" busybox
expect_code 0 orlop tenant create acme --isolation container
expect_code 0 orlop --tenant acme image import "$images/busybox.tar" busybox
export ORLOP_CONFIG_DIR=$test_dir/config
expect_code 0 orlop context create acme --host "$(address 1)" --token "$(orlop token create --tenant acme 2>/dev/null)"
expect_code 0 orlop context use default
tenant() { orlop --context acme "$@"; }
cd "$test_dir" || exit 1
cat >compose.yaml <<'YAML'
services: {a: {image: busybox, command: [sleep, inf], stop_grace_period: 0s, volumes: ["data:/data"]}}
volumes: {data: }
YAML
volumes=$test_dir/2/state/volumes
# The node cannot delete a volume that is a mount point.
block() { expect_code 0 on 2 mount --bind "$volumes/$1" "$volumes/$1"; }
unblock() { expect_code 0 on 2 umount "$volumes/$1"; }
has_no_containers() { prints_nothing "$1" -p "$2" ps -aq; }
start_node() { machine_boot 2 && eventually '^m2 .* up ' orlop node ls; }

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

case_a_node_that_is_down_deletes_them_later() {
    for client in orlop tenant; do
        expect_code 0 $client -p away up
        expect_code 0 $client -p away scale a=0
        wait_until 60 has_no_containers $client away || fail "a container remains"
    done
    machine_kill 2
    eventually '^m2 .* down ' orlop node ls
    expect_output 0 "cannot confirm that the volumes of away are removed: a node is down" tenant -p away down -v
    expect_output 0 "cannot confirm that the volumes of away are removed: node m2 is down" orlop -p away down -v
    expect_output 0 "incomplete result: node m2 is down" orlop -p away down -v
    for command in "volume ls --all-tenants" "volume prune -f" "image ls" "system df"; do
        # shellcheck disable=SC2086 # several words
        expect_code 0 orlop $command
        expect "warnings of $command" 1 "$(grep -c 'incomplete result: node m2 is down' <<<"$out")"
    done
    expect_output 0 '"Warnings": ?\["incomplete result: node m2 is down"\]' \
        curl -sS --unix-socket "$test_dir/1/run/docker.sock" http://docker/volumes
    start_node
    for volume in away_data acme@away_data; do wait_until 60 test ! -e "$volumes/$volume" || fail "$volume remains"; done
}

# The cluster stores no removal for an app that is already down, so the node would keep the volumes.
case_unreachable_volumes_of_a_removed_app_are_a_failure() {
    for client in orlop tenant; do expect_code 0 $client -p left up && expect_code 0 $client -p left down; done
    machine_kill 2
    expect_output 1 "volume left_data remains on node m2" orlop -p left down -v # usually before the node counts as down
    eventually '^m2 .* down ' orlop node ls
    for client in orlop tenant; do
        expect_output 1 "volume left_data remains on node m2" $client -p left down -v
        expect_output 0 "nothing to remove" $client -p unrelated down -v
    done
    start_node
    for client in orlop tenant; do expect_output 0 "volume left_data removed" $client -p left down -v; done
    expect_absent "volumes" left_data ls "$volumes"
}

case_a_volume_that_remains_is_a_failure() {
    export ORLOP_TENANT=acme
    expect_code 0 orlop -p stuck up
    block acme@stuck_data
    expect_output 1 "is not removed yet; the removal continues" orlop -p stuck down -v --wait-timeout 2s
    eventually '"removing": true' orlop volume inspect stuck_data
    unblock acme@stuck_data
}

run_cases "$@"

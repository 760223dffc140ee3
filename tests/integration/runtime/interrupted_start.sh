#!/bin/bash
# An agent is killed after it has prepared a container that the keeper never started. If the task is removed meanwhile, the
# next agent removes the container's cgroup and private files, although nothing has recorded that attempt.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
node_start
import busybox
cd "$test_dir" || exit 1
replicas=40 # more than the agent starts at once (REC_STARTS), so that the others stay prepared
echo "services: {web: {image: busybox, command: [sleep, infinity], deploy: {replicas: $replicas}}}" >compose.yaml

# find fails if another test's cgroup vanishes meanwhile.
container_cgroups() { { node_cgroups -mindepth 1 -type d -name '*.*-*' -printf '%f\n' || true; } | sort -u; }

case_removed_before_the_start() {
    local keeper up down
    keeper=$(holder keeper)
    kill -STOP "$keeper"
    orlop -p shop up -d >/dev/null 2>&1 &
    up=$!
    eventually "^$replicas\$" eval 'container_cgroups | wc -l'
    orlop -p shop down >/dev/null &
    down=$!
    eventually "^$replicas\$" eval 'orlop -p shop ps -a --format json | jq "map(select(.state == \"stopping\")) | length"'
    kill -KILL "$(holder agent)" "$keeper"
    wait $up
    wait $down || fail "down: exit code $?"
    expect_empty cgroups container_cgroups
    expect_empty "private files" ls "$ORLOP_RUN_DIR/private"
}
run_cases "$@"

#!/bin/bash
# Removing a node does not resolve the loss of its data.
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../../lib/cluster.sh"
cluster_new 2 1
cd "$test_dir" || exit 1
o() { on 1 orlop "$@"; }
remedies() { o status --format json | jq -r '.problems[] | select(.code == "data.lost") | .remedy'; }
cat >compose.yaml <<'YAML'
name: shop
services:
  db: {image: busybox, command: [sleep, 1d], stop_signal: SIGKILL, volumes: ["data:/data"], deploy: {mode: global}}
volumes: {data: {}}
YAML
expect_code 0 o image import "$images/busybox.tar" busybox
expect_code 0 o up

case_node_loses_its_state() {
    machine_kill 2
    eventually 'm2 +down' o node ls
    rm -r 2/state/{agent,tasks,volumes,volume-ids}
    machine_boot 2
    eventually 'data rm --node m2 shop_data' remedies
}

case_loss_outlives_the_node() {
    machine_kill 2
    expect_code 0 o node rm --force m2
    expect_output 0 'm2 .*lost' o data ls
    eventually 'data rm --node m2 shop_data' remedies
    expect_code 0 o data rm --node m2 shop_data
    eventually '^$' remedies
}
run_cases "$@"

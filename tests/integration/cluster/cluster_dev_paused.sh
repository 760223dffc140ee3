#!/bin/bash
# `orlop dev --kill` ends a node that has a paused container. With cgroup v1, SIGKILL alone does not.
. "$(dirname "$0")/../../lib/node.sh"
of_node() { ORLOP_RUN_DIR=$ORLOP_RUN_DIR/nodes/$1 "${@:2}"; }
for node in node1 node2; do LEFTOVERS_CGROUPS+=" $(of_node $node node_cgroup)"; done
cd "$test_dir" || exit 1
cat >compose.yaml <<'YAML'
name: a
services:
  db: {image: busybox, command: [sleep, "100000"], stop_grace_period: 0s}
YAML
expect_code 0 orlop dev --nodes 2 --detach
import busybox
expect_code 0 orlop up
node=$(orlop ps --format '{{.Node}}')
expect_code 0 orlop pause db
mapfile -t cgroups < <(of_node "$node" node_cgroups -type d)
[ ${#cgroups[@]} != 0 ] || fail "cannot find the cgroups of $node"
if ! orlop dev --kill "$node"; then
    for state in $(of_node "$node" node_cgroups -name freezer.state); do echo THAWED >"$state"; done
    wait_until 30 of_node "$node" node_cgroups -depth -type d -exec rmdir {} +
    fail "dev --kill $node"
fi
expect_empty "cgroups of $node" existing "${cgroups[@]}"
node_stop

#!/bin/bash
# The node that imported an image goes silent just before `up`, so the leader still has its connection. The image is found on
# the node that runs a copy.
. "$(dirname "$0")/../../lib/cluster.sh"
cluster_new 2 # only m1 votes
cd "$test_dir" || exit 1
cat >compose.yaml <<'YAML'
services:
  web:
    image: box
    pull_policy: never
    stop_grace_period: 0s
    command: [sleep, "100000"]
    deploy: {placement: {constraints: [node.hostname == m1]}}
YAML
expect_code 0 on 2 orlop image import "$images/busybox.tar" box
expect_code 0 on 1 orlop -p first up
expect_output 1 "used by a container" on 2 orlop image rm box # m2 has the tag, and no container
machine_cut 2
expect_code 0 on 1 orlop -p second up
machine_heal 2

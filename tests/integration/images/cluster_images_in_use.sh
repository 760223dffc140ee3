#!/bin/bash
# The images of stopped containers and of snapshots cannot be removed, even where the only copy has lost its tag.
. "$(dirname "$0")/../../lib/cluster.sh"
cd "$test_dir" || exit 1
cat >compose.yaml <<'YAML'
name: a
services:
  box:
    image: first
    command: [sleep, inf]
    stop_signal: SIGKILL
    deploy: {placement: {constraints: [node.hostname==m4]}}
YAML
cluster_new 4
# Drained nodes get no second copy, which would arrive at any moment, and without tags.
for node in m1 m2; do expect_code 0 on 1 orlop node drain $node; done
expect_code 0 on 3 orlop image import "$images/busybox.tar" first
id=$(on 1 orlop image ls -q)
expect_code 0 on 1 orlop up
expect_code 0 on 1 orlop stop
wait_until 60 grep -q 'name=a-.* to=gone' "$test_dir/4/run/logs/agent.log" || fail "the agent has not released the container"
machine_kill 3
is_down() { on 1 orlop node ls | grep -q "^m3 .* down"; }
wait_until 60 is_down || fail "m3 is not down: $(on 1 orlop node ls)"

# m4 now has the only copy, without the tag.
expect_output 1 'used by a container' on 1 orlop image rm first
expect_code 0 on 1 orlop image tag first second
expect_output 1 'used by a container' on 1 orlop image rm "$id"
expect "one of two tags" "untagged first:latest" "$(on 1 orlop image rm first)"
expect_output 1 'used by a container' on 1 orlop image rm second
expect "a forced removal" "untagged second:latest" "$(on 1 orlop image rm --force second)"

# The image stays protected while m4 cannot read its manifest.
manifest=$(find "$test_dir/4/state" -type f -name "${id#sha256:}*" | head -n 1)
expect_code 0 cp "$manifest" manifest
echo damaged >"$manifest"
expect_output 1 'used by a container' on 1 orlop image rm "$id"
cat manifest >"$manifest"
expect_code 0 on 1 orlop start
expect_code 0 on 1 orlop exec -T box true

expect_code 0 on 1 orlop snapshot create --name saved
expect_code 0 on 1 orlop down
expect_output 1 snapshot on 1 orlop image rm "$id"
expect_code 0 on 1 orlop snapshot rm saved
is_removed() { on 1 orlop image rm "$id" | grep -q deleted; }
wait_until 60 is_removed || fail "the unused image remains: $(on 1 orlop image rm "$id" 2>&1)"

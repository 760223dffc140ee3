#!/bin/bash
# An image stays until its last container and snapshot are removed: their files are only the changes to it.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
cd "$test_dir" || exit 1
node_start
import busybox
echo 'services: {box: {image: busybox, command: [sleep, inf], stop_signal: SIGKILL}}' >other.yaml
expect_code 0 orlop -p other -f other.yaml up
for name in old new mounted spare; do
    expect_code 0 orlop -p other commit --change "ENV NAME=$name" box "$name"
done
cat >compose.yaml <<'YAML'
name: a
services:
  box:
    image: ${IMAGE:-new}
    command: [sleep, inf]
    stop_signal: SIGKILL
    volumes: [{type: image, source: mounted, target: /mounted}]
  plain: {image: busybox, command: [sleep, inf], stop_signal: SIGKILL}
YAML
IMAGE=old expect_code 0 orlop up
expect_code 0 orlop up
expect_code 0 orlop exec -T box touch /kept
expect_code 0 orlop stop
# Until the agent has released a stopped container, it protects the image by itself.
released() { [ "$(grep -c 'name=a-.* to=gone' "$ORLOP_RUN_DIR/logs/agent.log")" = 3 ]; }
wait_until 60 released || fail "the agent has not released the containers"

expect_output 1 'used by a container' orlop image rm new
expect_output 1 'used by a container' orlop image rm mounted
expect_output 0 'cannot remove image busybox.*used by a container' orlop -p other -f other.yaml down --rmi all
expect_output 0 deleted orlop image rm old # its container was replaced
expect "a forced removal" "untagged new:latest" "$(orlop image rm --force new)"
# Each removal also deletes the unused images that an earlier one has untagged.
expect "deleted images" 1 "$(orlop image rm --force spare | grep -c deleted)"
expect_code 0 orlop start
expect_code 0 orlop exec -T box ls /kept /mounted/bin/busybox

expect_code 0 orlop rm --stop --force plain
expect_output 0 deleted orlop image rm busybox

expect_code 0 orlop snapshot create --name saved box
id=$(orlop image ls -q --filter reference=mounted)
expect_output 1 'used by a container' orlop image rm mounted
expect_code 0 orlop down
expect_output 1 'used by .*snapshot' orlop image rm "$id"
expect "an image that only a snapshot needs" "untagged mounted:latest" "$(orlop image rm mounted)"
expect_code 0 orlop image prune --all --force
expect_code 0 orlop restore --from saved
expect_code 0 orlop exec -T box ls /kept /mounted/bin/busybox
orlop restore a --accept # fails if the restore has finished by itself

expect_code 0 orlop down
expect_code 0 orlop snapshot rm saved
expect_output 0 deleted orlop image rm "$id"
expect_empty "images" orlop image ls -q
node_stop

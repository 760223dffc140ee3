#!/bin/bash
# An image stays until its last holder is removed: a container, service, revision or snapshot.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
cd "$test_dir" || exit 1
node_start
import busybox
echo 'services: {box: {image: busybox, command: [sleep, inf], stop_signal: SIGKILL}}' >other.yaml
expect_code 0 orlop -p other -f other.yaml up
for name in old new mounted spare job idle good bad; do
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

# The container of `old` was replaced, but a rollback needs the image.
id=$(orlop image ls -q --filter reference=old)
expect "the image of an earlier revision" "untagged old:latest" "$(orlop image rm old)"
expect_output 0 'not deleted: an earlier revision' orlop image rm "$id"
expect_code 0 orlop app rollback --dry-run
expect_output 0 "^old@${id:0:19} +image +a .* held" orlop data ls
expect_output 0 '^deleted' orlop image rm --force "$id"
eventually "^old@${id:0:19} +image +a .* missing" orlop data ls

expect "a forced removal" "untagged new:latest" "$(orlop image rm --force new)"
# Each removal also deletes the unused images that an earlier one has untagged.
expect "deleted images" 1 "$(orlop image rm --force spare | grep -c deleted)"
expect_code 0 orlop start
expect_code 0 orlop exec -T box ls /kept /mounted/bin/busybox

# These services have no container with the image, but will need one.
later() {
    orlop -p later -f - up "${@:2}" <<YAML
x-base: &base {command: [sleep, inf], stop_signal: SIGKILL, pull_policy: never}
services:
  job: {<<: *base, image: job, command: ["true"], x-orlop: {schedule: "@every 24h"}}
  idle: {<<: *base, image: idle, scale: 0}
  web: {<<: *base, image: $1, init: true, volumes: [/data], deploy: {update_config: {monitor: 1h, failure_action: rollback}}}
YAML
}
expect_code 0 later good
expect_code 0 later bad --detach
eventually '^bad$' orlop -p later exec -T web sh -c 'echo $NAME'
expect_output 1 'used by .*service' orlop image rm "$(orlop image ls -q --filter reference=job)"
for name in job idle good; do expect "the removal of $name" "untagged $name:latest" "$(orlop image rm $name)"; done
orlop -p later exec -T web killall sleep # the container may end before the command does
eventually '^good$' orlop -p later exec -T web sh -c 'echo $NAME'
expect_code 0 orlop -p later job run job
expect_code 0 orlop -p later scale idle=1
expect_code 0 orlop -p later down
expect "deleted images" 4 "$(orlop image rm bad | grep -c deleted)"

expect_code 0 orlop rm --stop --force plain
expect_output 0 '^deleted' orlop image rm --force "$(orlop image ls -q --filter reference=busybox)"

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

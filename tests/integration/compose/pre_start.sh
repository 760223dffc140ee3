#!/bin/bash
# `pre_start` through updates, failures and partial deployments. tests/compose compares a first deployment with Docker.
. "$(dirname "$0")/../../lib/node.sh"
cd "$test_dir" || exit 1
node_start >/dev/null
import busybox
mkdir out

write() { # RELEASE STEPS [SERVICE]
    cat >compose.yaml <<END
name: p
x-box: &box {image: busybox, command: [sleep, inf], stop_signal: SIGKILL, environment: {RELEASE: $1}, x-orlop: {drain: 0s}}
services:
  other: *box
  web: {<<: *box, volumes: ["./out:/out"], pre_start: [$2]}
  ${3-}
END
}
step="{command: [sh, -c, 'echo \$\$RELEASE >>/out/runs']}"
runs() { xargs <out/runs; }
release() { orlop exec -T web sh -c 'echo $RELEASE' </dev/null; }

write 1 "$step"
expect "services in the model" "other web" "$(orlop config --services | sort | xargs)"
expect_code 0 orlop run --rm -T web test ! -e /out/runs </dev/null
expect_code 0 orlop up --no-deps web
expect_code 0 orlop up other
[[ $out != *orphan* ]] || fail "a step is taken for an orphan: $out"
expect_code 0 orlop up --scale web=2 --allow second-writer:web
expect_code 0 orlop up --scale web=1
expect_code 0 orlop restart web
expect "runs of one release" 1 "$(runs)"
expect_code 0 orlop up --force-recreate web
expect "runs after --force-recreate" "1 1" "$(runs)"

write 2 "{command: [sh, -c, 'exit 3']}, $step"
orlop up >log 2>&1 && fail "a failed step is not reported"
expect_match "why" "web-pre_start-0.*code 3" "$(orlop why web 2>&1)"
expect "the old release serves" "1, 1 1" "$(release), $(runs)"

write 3 "$step" "extra: *box"
expect_code 0 orlop up
[[ $out != *orphan* ]] || fail "a removed step is taken for an orphan: $out"
expect "after the repair" "3, 1 1 3" "$(release), $(runs)"

write 4 "$step"
expect_code 0 orlop up
expect "an update beside an orphan" "4, 1 1 3 4" "$(release), $(runs)"

write 4 "{command: [x], per_replica: true}"
expect_match "per_replica" "per_replica. is not supported" "$(orlop up 2>&1)"
write 4 "$step" "web-pre_start-0: *box"
expect_match "a name conflict" "rename that service" "$(orlop up 2>&1)"
write 4 "$step" "extra: *box"
expect_code 0 orlop down
expect_empty "containers after down" orlop ps -aq 2>/dev/null

# A step uses the built image. `volumes_from` includes that image's volumes, also for `run`.
cat >compose.yaml <<'END'
name: built
services:
  web:
    build: {dockerfile_inline: "FROM busybox\nVOLUME /data/"}
    command: [touch, /data/file]
    pre_start: [{command: [test, -d, /data]}]
  reader: {image: busybox, volumes_from: [web], depends_on: {web: {condition: service_completed_successfully}}}
END
expect_code 0 orlop run --rm -T reader test -e /data/file </dev/null

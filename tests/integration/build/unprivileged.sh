#!/bin/bash
# Builds without root, by deploy tokens: what a step is and can read, whose images and caches it gets, and its limits.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
command -v buildah >/dev/null || { echo "SKIP: buildah is not installed"; exit 77; }
export ORLOP_CONFIG_DIR=$test_dir/config
cd "$test_dir" || exit 1
test_cleanup() {
    ip address del 192.0.2.1/32 dev lo
    conntrack -D -p tcp --dport 8000 >/dev/null 2>&1
}
ip address add 192.0.2.1/32 dev lo
ORLOP_BUILD_MEMORY=400m ORLOP_BUILD_PROCESSES=256 ORLOP_BUILD_DISK=128m NODE_SECRET=hunter2 node_start >/dev/null
expect_code 0 orlop init --address 127.0.0.1
import busybox

# compose APP WEB-KEYS
compose() {
    echo "{name: $1, services: {web: {command: [sleep, 1d], stop_signal: SIGKILL, deploy: {update_config: {monitor: 1ms}}, $2}}}" >compose.yaml
}
# context NAME TOKEN-OPTION...
context() { expect_code 0 orlop context create "$1" --host 127.0.0.1 --token "$(orlop token create --user ci "${@:2}" 2>/dev/null)"; }
for app in shop blog; do
    compose $app "image: busybox" && expect_code 0 orlop up -d
    context $app --app $app --build --base-image base --base-image replaced
done
expect_code 0 orlop image tag busybox base
rm compose.yaml

workspace() { cd "$(mktemp -d -p "$test_dir")" || exit 1; }
# build APP [OPTION...]: the Dockerfile is on the standard input
build() { cat >Dockerfile && orlop --context "$1" build -t image "${@:2}" .; }
# step APP COMMAND: a step that is never cached
step() { printf 'FROM base\nRUN %s # %s\n' "$2" "$SRANDOM" | build "$1"; }
digest() { orlop "${@:2}" image inspect "$1" | jq -r .digest; }
# start_endless_build APP: sets $client, which ends with the case
start_endless_build() {
    printf 'FROM base\nRUN echo waiting && sleep 1d\n' >Dockerfile
    "$ORLOP_BUILD/cli/orlop" --context "$1" build -t image . >log 2>&1 &
    client=$!
    trap 'kill $client 2>/dev/null' EXIT
    eventually "^waiting$" cat log
}
has_no_builder() { ! pgrep -f -- "--as-builder $ORLOP_STATE_DIR"; }
serves() { expect_code 0 orlop -p "$1" exec -T web true </dev/null; }

case_a_token_builds_and_deploys_its_app() {
    workspace && compose shop "build: ."
    echo one >file
    printf 'FROM base\nCOPY --chown=5:6 file /\nRUN cat /proc/self/uid_map >/map && cp /bin/busybox /setuid && chmod 4755 /setuid\n' >Dockerfile
    expect_code 0 orlop --context shop up --build
    expect_output 0 '^ *0 +1543503872 +65536$' orlop exec -T web cat /map </dev/null
    expect_output 0 '^5:6 644 0:0 4755 $' orlop exec -T web sh -c 'stat -c "%u:%g %a" /file /setuid | tr "\n" " "' </dev/null
    expect_output 0 "Using cache for all steps" orlop --context shop up --build
    expect_match "an unchanged build" "nothing changed" "$out"
    expect_absent "without --build" "building" sh -c "'$ORLOP_BUILD/cli/orlop' --context shop up 2>&1"
    echo two >file
    expect_code 0 orlop --context shop up --build
    expect_output 0 "^two$" orlop exec -T web cat /file </dev/null
    expect_output 0 "deployer shop, builds" orlop token ls

    # Neither kind of build takes the app back to its own earlier image.
    expect_code 0 orlop up --build
    echo three >file
    expect_code 0 orlop --context shop up
    expect_output 0 "^three$" orlop exec -T web cat /file </dev/null
    echo four >file
    expect_code 0 orlop up
    expect_output 0 "^four$" orlop exec -T web cat /file </dev/null
    # The same holds once a build that was never deployed has taken the deployed image's name.
    echo five >file
    expect_code 0 orlop build
    echo six >file
    expect_code 0 orlop --context shop up
    expect_output 0 "^six$" orlop exec -T web cat /file </dev/null
    # A build that is later than the deployment is used as it is.
    echo seven >file
    expect_code 0 orlop build
    echo eight >file
    expect_code 0 orlop up
    expect_output 0 "^seven$" orlop exec -T web cat /file </dev/null

    context plain --app shop
    expect_output 7 "created without --build" orlop --context plain up --build
    expect_output 2 "--build needs --app" orlop token create --role viewer --build
}

case_a_build_moves_no_shared_tag() {
    workspace
    local before
    before=$(digest busybox)
    printf 'FROM base\nRUN touch /own\n' >Dockerfile
    expect_code 0 orlop --context shop build -t busybox -t second:1 .
    expect "the administrator's tag" "$before" "$(digest busybox)"
    expect "another app's tag" "$before" "$(digest busybox --context blog)"
    expect "both names" "$(digest busybox --context shop)" "$(digest second:1 --context shop)"
    [ "$(digest busybox --context shop)" != "$before" ] || fail "the app does not get its own build"
    expect_output 0 "^own$" build shop <<<$'FROM second:1\nRUN ls /'
}

case_a_token_gets_no_image_that_it_could_not_run() {
    workspace
    printf 'FROM busybox\nRUN echo secret >/secret\n' >Dockerfile
    expect_code 0 orlop build -t private .
    expect_output 1 "base image private was built or imported.*--base-image private" build blog <<<"FROM private"
    expect_output 1 "built or imported" build blog <<<$'FROM base\nCOPY --from='"$(digest private)"' /secret /'
    expect_code 0 build shop <<<$'FROM base\nRUN echo shop >/secret'
    local stored
    stored=$(orlop image ls --format json | jq -r '.[].names[]? | select(endswith("/image:shop"))')
    expect_output 1 "built or imported" build blog <<<"FROM $stored"
    ! orlop --context blog image tag "$(digest private)" mine 2>/dev/null || fail "it has named an image that it has not built"
    compose blog "image: $stored" && expect_output 7 "only an administrator" orlop --context blog up -d
}

case_a_step_reads_nothing_of_the_node_or_of_another_app() {
    workspace
    local mount="--mount=type=cache,id=shared,target=/cache"
    expect_code 0 step shop "$mount echo shop >/cache/owner"
    expect_output 0 "^shop$" step shop "$mount cat /cache/owner"
    expect_output 0 "^empty$" step blog "$mount test ! -e /cache/owner && echo empty"
    expect_output 0 "^hidden$" step shop "! env | grep hunter[2] && ! ls $ORLOP_STATE_DIR /sys/fs/cgroup/*/orlop* && echo hidden"

    # Neither would a process that has left its step.
    printf 'FROM busybox\nRUN echo other >/other\n' >Dockerfile && expect_code 0 orlop build -t other .
    start_endless_build shop
    local job
    job=$(pgrep -f -- "^orlop build --as-unprivileged $ORLOP_RUN_DIR")
    expect "the user of the whole build" 1543503872 "$(stat -c %u "/proc/$job/task")"
    expect_empty "the node's files" existing "/proc/$job/root"{"$ORLOP_STATE_DIR","$ORLOP_RUN_DIR"/{api,build}.sock,/etc/shadow}
    expect_absent "its environment" hunter2 tr '\0' '\n' <"/proc/$job/environ"
    expect_absent "the layers that it sees" "$(orlop image inspect other | jq -r '.layers[-1][7:]')" \
        ls "/proc/$job/root$ORLOP_RUN_DIR/builder/images/layers"

    echo "-- an interrupted build keeps the cache"
    kill "$client"
    wait_until 120 has_no_builder || fail "the builder outlives its client"
    expect_output 0 "^shop$" step shop "$mount cat /cache/owner"
}

case_deleted_files_of_a_base_image_stay_deleted() {
    workspace
    printf 'FROM busybox\nRUN mkdir -p /a/b /a/c && touch /a/b/old /a/c/kept /gone\nRUN rm -r /a/b /gone && mkdir /a/b && touch /a/b/new\n' >Dockerfile
    expect_code 0 orlop build -t replaced .
    expect_output 0 '^/a/b/new /a/c/kept$' build shop <<<$'FROM replaced\nRUN test ! -e /gone && echo /a/*/*'
    expect_output 0 '^/a/b/new /a/c/kept$' build shop <<<$'FROM replaced\nRUN touch /first\nRUN echo /a/*/*'

    echo "-- a base image is not copied into the cache"
    wait_until 120 has_no_builder || fail "the builder does not end"
    expect_code 0 orlop image prune --builds -f
    printf 'FROM replaced\nRUN touch /only\n' >Dockerfile && expect_code 0 orlop build -t child .
    expect "the cached layers" 1 "$(jq length "$ORLOP_STATE_DIR/build/cache/overlay-layers/layers.json")"
}

case_an_image_may_have_a_layer_twice() {
    workspace
    mkdir -p base/bin same/dir other && touch same/dir/file other/gone
    cp "$(command -v busybox)" base/bin && ln -s busybox base/bin/sh && ln -s busybox base/bin/sleep
    local layer layers=({base,same,other,same,same}.tar)
    for layer in base same other; do tar -cf $layer.tar -C $layer .; done
    sha256sum "${layers[@]}" | jq -nR --arg cpu "$(orlop image inspect busybox --format '{{.Architecture}}')" \
        '{os: "linux", architecture: $cpu, config: {}, rootfs: {type: "layers", diff_ids: [inputs | "sha256:" + .[:64]]}}' >config.json
    jq -n '[{Config: "config.json", Layers: $ARGS.positional}]' --args "${layers[@]}" >manifest.json
    tar -cf twice.tar manifest.json config.json {base,same,other}.tar
    expect_code 0 orlop image import twice.tar replaced

    local list="echo /dir/* /gon*" files="^/dir/file /gone$"
    compose twice "image: replaced" && expect_code 0 orlop up
    expect_output 0 "$files" orlop exec -T web sh -c "$list" </dev/null
    expect_code 0 orlop down
    expect_output 0 "$files" build shop <<<$'FROM replaced\nRUN '"$list"
    expect_output 0 "$files" orlop build -t root .
}

case_steps_reach_the_network_but_not_the_node() {
    workspace
    echo served >page
    busybox httpd -f -p 8000 &
    server=$!
    trap 'kill $server' EXIT
    wait_until 120 curl -sf http://192.0.2.1:8000/page || fail "the server does not start"
    expect_output 0 "^served served$" build shop <<<$'FROM base\nADD http://192.0.2.1:8000/page /\nRUN echo $(cat /page; wget -qO- http://192.0.2.1:8000/page)'
    expect_output 0 "^closed$" step shop "! wget -T 5 -qO- http://10.0.2.2:8000/page && httpd -p 80 && echo closed"
    expect_output 3 "without root cannot have .network: host" build shop --network host <<<"FROM base"
    compose shop "build: {context: ., privileged: true}"
    expect_output 3 "without root cannot have .privileged" orlop --context shop build
}

case_a_build_at_its_limits_harms_no_service() {
    workspace
    expect_output 1 "run out of memory; its limit is 400" step shop "dd if=/dev/zero of=/dev/null bs=1000M count=1"
    expect_output 1 "can't fork" step shop 'for i in $(seq 400); do sleep 1d & done'
    expect_output 1 "disk limit of 128" step shop "dd if=/dev/zero of=/big bs=1M count=1000"
    wait_until 120 has_no_builder || fail "the builder does not end"
    expect_empty "the cache after that" find "$ORLOP_STATE_DIR/build/apps/shop" -name 'disk*'
    serves shop && serves blog
    expect_code 0 step shop "dd if=/dev/zero of=/fits bs=1M count=20"

    echo "-- an administrator's build has limits too"
    printf 'FROM busybox\nRUN dd if=/dev/zero of=/dev/null bs=300M count=1\n' >Dockerfile
    ORLOP_BUILD_MEMORY=100m expect_output 1 "limit of ORLOP_BUILD_MEMORY" orlop build -t limited .
    printf 'FROM busybox\nRUN for i in $(seq 400); do sleep 1d & done\n' >Dockerfile
    ORLOP_BUILD_PROCESSES=200 expect_output 1 "can't fork" orlop build -t limited .
    ORLOP_BUILD_MEMORY=lots expect_output 1 "ORLOP_BUILD_MEMORY must be a size" orlop build -t limited .
}

case_a_killed_builder_leaves_nothing_in_the_way() {
    workspace
    start_endless_build blog
    pkill -KILL --oldest --full "^orlop build --as-unprivileged $ORLOP_RUN_DIR" || fail "the job does not run"
    ! wait "$client" || fail "the client has succeeded"
    expect_output 0 "the build was killed by signal 9" cat log

    start_endless_build blog
    kill -KILL "$(pgrep -f -- "--as-builder $ORLOP_STATE_DIR" | tail -n 1)"
    ! wait "$client" || fail "the client has succeeded"
    expect_output 0 "^again$" step blog "echo again"

    wait_until 120 has_no_builder || fail "the builder does not end"
    expect_output 0 "^built.invalid.*:shop " orlop image ls
    expect_output 0 shop existing "$ORLOP_STATE_DIR/build/apps/shop"
    expect_code 0 orlop app rm shop
    expect_empty "the cache of a removed app" existing "$ORLOP_STATE_DIR/build/apps/shop"
    expect_absent "the images of a removed app" '^built.invalid.*:shop ' orlop image ls
    expect_code 0 orlop image prune --builds -f
    expect_empty "the caches" existing "$ORLOP_STATE_DIR/build/apps"
    expect_empty "loop devices" sh -c "losetup -nO BACK-FILE | sed -n '\|$test_dir|p'"

    echo "-- the node stops during a build"
    start_endless_build blog
    node_stop
    ! wait "$client" || fail "the client has succeeded"
}

run_cases "$@"

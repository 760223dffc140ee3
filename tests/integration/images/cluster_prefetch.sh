#!/bin/bash
# A container that must stop before its replacement starts keeps running until its node has the new image.
. "$(dirname "$0")/../../lib/cluster.sh"
. "$test_root/tests/lib/registry.sh"
command -v buildah >/dev/null || { echo "SKIP: buildah is not installed"; exit 77; }
registry_address=$(address 254)
registry=$registry_address:5000
test_cleanup() { registry_stop_all; }
export ORLOP_REGISTRIES=$test_dir/registries.json ORLOP_CONFIG_DIR=$test_dir/config DOCKER_CONFIG=$test_dir/docker
unset {http,https,all}_proxy {HTTP,HTTPS,ALL}_PROXY
echo "{\"insecure-registries\": [\"$registry\"]}" >"$ORLOP_REGISTRIES"
cluster_new 2 1
registry_start registry 5000 login
mkdir "$test_dir/shop" && cd "$test_dir/shop" || exit 1
o() { on 1 orlop "$@"; }
expect_code 0 o image import "$images/busybox.tar" busybox
expect_code 0 o login -u "$registry_user" --password-stdin "$registry" <<<"$registry_password"
token=$(o token create --api --role admin 2>/dev/null) || fail "no token"

build() { # VERSION [FAILURE_ACTION]: on m1, while the database runs on m2
    printf 'FROM busybox\nENV VERSION=%s\n' "$1" >Dockerfile
    expect_code 0 o build -t "$registry/db:$1" .
    cat >compose.yaml <<YAML
services:
  db:
    image: $registry/db:$1
    command: [sleep, 1d]
    stop_signal: SIGKILL
    volumes: ["data:/data"]
    deploy: {placement: {constraints: [node.hostname == m2]}, update_config: {monitor: 1ms, failure_action: ${2-pause}}}
volumes: {data: {}}
YAML
}
publish() { # as build, but in the registry only
    build "$@"
    expect_code 0 o push "$registry/db:$1"
    expect_code 0 o image rm "$registry/db:$1"
}
http_deploy() { # unlike `up`, it leaves the pull to the node
    expect_output 0 '"revision"' on 1 curl -sS --retry 5 --retry-connrefused -H "Authorization: Bearer $token" http://127.0.0.1:738/api/v1/deploy \
        -d "$(jq -Rs --arg registry "$registry" --arg user "$registry_user" --arg password "$registry_password" \
            '{name: "shop", files: {"compose.yaml": .}, logins: [{$registry, $user, $password}]}' compose.yaml)"
}
running() { o ps -q --status running; }
becomes() {
    eventually "^VERSION=$1\$" o exec -T db env </dev/null
    expect_code 0 o up
}
build first
expect_code 0 o up

case_image_from_another_node() {
    build local
    expect_code 0 o up
    becomes local
    expect_code 0 o events --since 1h --until 0s
    expect_match "the events" "task.shutdown" "$out"
    expect "fetches after the stop" 0 "$(sed -n '/task.shutdown/,$p' <<<"$out" | grep -c 'fetching the image')"
}

case_slow_registry_and_restarted_leader() {
    old=$(running)
    publish slow
    expect_code 0 on 2 nft 'table ip slow { chain out { type filter hook output priority 0; tcp dport 5000 drop; }; }'
    http_deploy
    eventually "waiting for image $registry/db:slow on node m2: .*registry" o why db
    machine_kill 1
    machine_boot 1
    eventually "waiting for image" o why db
    expect "the container" "$old" "$(running)"
    expect_code 0 on 2 nft delete table ip slow
    becomes slow
}

case_image_cannot_be_fetched() {
    for action in pause continue; do
        old=$(running)
        publish $action $action
        blob=$(grep -rl "VERSION=$action" "$test_dir/registry/data") || fail "no config in the registry"
        mv "$blob" "$test_dir/blob"
        http_deploy
        eventually "node m2 cannot fetch image $registry/db:$action" o why db
        expect "the container" "$old" "$(running)"
        [ $action = pause ] || break # `continue` retries only after 30 s
        eventually "its update failed" o why db
        mv "$test_dir/blob" "$blob"
        http_deploy
        becomes $action
    done
}

# Runs the database on m1, with an image that m2 lacks.
start_movable() { # VERSION
    expect_code 0 o -p shop down -v
    publish "$1"
    echo "services: {db: {image: '$registry/db:$1', command: [sleep, 1d], stop_signal: SIGKILL, x-orlop: {on_partition: stop}}}" >compose.yaml
    expect_code 0 o node activate m1
    expect_code 0 o node cordon m2
    expect_code 0 o up
    expect_code 0 o node activate m2
}

case_drain() {
    start_movable drained
    since=$(date +%s)
    expect_code 0 o node drain m1
    becomes drained
    expect_output 0 task.shutdown o events --since "$since" --until 0s
    expect "fetches after the stop" 0 "$(sed -n '/task.shutdown/,$p' <<<"$out" | grep -c 'fetching the image')"
}

case_drain_and_move_without_the_image() {
    start_movable lost
    old=$(running)
    grep -rlZ "VERSION=lost" "$test_dir/registry/data" "$test_dir/1/state/images" | xargs -0 rm
    expect_output 1 "node m2 cannot fetch image" o move db m2
    expect "the container after the move" "$old" "$(running)"
    expect_output 1 "shop-db-1 stays: node m2 cannot fetch image" o node drain m1
    expect "the container after the drain" "$old" "$(running)"
}

run_cases "$@"

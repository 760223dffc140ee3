#!/bin/bash
# docker_engine.sh [--record|--live] [SECTION...]: compares Orlop's Engine API with a real dockerd's (tests/clients/engine).
# By default it uses the recorded results. --record rewrites those; --live compares with a new, temporary recording.
[ "${NODE_INSIDE-}" = 1 ] || [[ ${1-} != --* ]] || "$(dirname "$0")/../../lib/dockerd" --install || exit 1
. "$(dirname "$0")/../../lib/node.sh"
. "$test_root/tests/lib/docker.sh"
. "$test_root/tests/lib/dockerd.sh"
. "$test_root/tests/lib/registry.sh"
NODE_PATH=$("$test_root/tests/clients/install" --path)/node_modules
[ -d "$NODE_PATH" ] && [ -d "$unpacked" ] || unfetched
export NODE_PATH
engine=$test_root/tests/clients/engine recording=$test_root/tests/clients/engine/recorded.json
test_cleanup() {
    [ -z "${registry-}" ] || kill "$registry"
    dockerd_stop
}

# compare record|check SECTION...: in a new directory, with an empty registry, in the network namespace of $peer.
compare() {
    mkdir "$test_dir/$1" && cd "$test_dir/$1" || exit 1
    registry_config "$1" 127.0.0.1:5000 >registry.yaml
    nsenter --target "${peer:?}" --net docker-registry serve registry.yaml >registry.log 2>&1 &
    registry=$!
    wait_until 30 grep 'listening on' registry.log || fail "the registry does not start"
    nsenter --target "${peer:?}" --net python3 -B "$engine/compare.py" "$1" "$recording" "${@:2}" || fail "compare.py $1"
    kill "$registry"
    registry=
}

if [[ ${1-} = --* ]]; then
    [ "$1" = --record ] || recording=$test_dir/recorded.json
    DOCKER_SERVICE_PREFER_OFFLINE_IMAGE=1 dockerd_start
    dockerd_load busybox
    DOCKER_HOST=unix://$test_dir/dockerd.sock peer=$dockerd_pid compare record "${@:2}"
    dockerd_stop
    [ "$1" != --record ] || exit 0
    shift
fi
orlop dev --detach --docker-api || fail "dev --docker-api"
import busybox
peer=$$ compare check "$@"

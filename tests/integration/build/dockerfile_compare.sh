#!/bin/bash
# dockerfile_compare.sh [--record|--unprivileged] [REGEX]: each case of tests/dockerfile gives the image that BuildKit gave, or is refused with its line.
# --record builds the cases with a real dockerd instead, and rewrites the recording. --unprivileged builds them without root.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
compare=(python3 -B "$test_root/tests/dockerfile/compare.py")
cd "$test_dir" || exit 1

if [ "${1-}" = --record ]; then
    # shellcheck source=tests/lib/dockerd.sh
    . "$test_root/tests/lib/dockerd.sh"
    tools=$("$test_root/tests/dockerfile/install" --path)/usr
    [ -d "$tools" ] || fail "run tests/dockerfile/install first"
    mkdir docker && ln -s "$tools/libexec/docker/cli-plugins" docker/
    dockerd_start
    dockerd_load busybox
    DOCKER_CONFIG=$test_dir/docker on_dockerd "${compare[@]}" record "$tools/bin/docker" "${@:2}"
    exit
fi

command -v buildah >/dev/null || { echo "SKIP: buildah is not installed"; exit 77; }
node_start
import busybox
if [ "${1-}" = --unprivileged ]; then
    shift
    export ORLOP_CONFIG_DIR=$test_dir/config BUILD_CONTEXT=ci
    ip address add 192.0.2.1/32 dev lo
    # shellcheck disable=SC2317 # called at the end
    test_cleanup() { ip address del 192.0.2.1/32 dev lo && conntrack -D -p tcp --dport 8000 >/dev/null 2>&1; }
    expect_code 0 orlop init --address 127.0.0.1
    expect_code 0 orlop -f - up -d <<<'{name: app, services: {idle: {image: busybox, deploy: {replicas: 0}}}}'
    expect_code 0 orlop context create ci --host 127.0.0.1 --token "$(orlop token create --app app --build 2>/dev/null)"
fi
"${compare[@]}" check "$ORLOP_BUILD/cli/orlop" "$@"

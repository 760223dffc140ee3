#!/bin/bash
# compose_compare.sh [--record] [PATTERN...]: deploys the cases of tests/compose on Orlop, and compares the results with Docker's.
# With --record, it runs them on a real dockerd instead and rewrites tests/compose/recorded.
. "$(dirname "$0")/../../lib/node.sh"
export DOCKER_CONFIG=$test_dir/docker-config
compare=(/usr/bin/python3 "$test_root/tests/compose/compare.py" --work "$test_dir" --busybox "$images/busybox.tar")
# The parent of the macvlan cases. They do not create it, because a new address makes the agent reconnect.
lan=$'link add lan up type veth peer name router\naddress add 172.30.6.1/24 dev router\nlink set router up'
if [ "${1-}" = --record ]; then
    . "$test_root/tests/lib/dockerd.sh"
    clients=$("$test_root/tests/compose/install" --path)
    [ -e "$clients/installed" ] || { echo "SKIP: needs tests/compose/install, which needs micromamba"; exit 77; }
    # For builds: the current Compose rejects both packaged versions of buildx, and Debian's has its own.
    BUILD_CLIENT=$("$test_root/tests/lib/dockerd" --path)/usr/libexec/docker/cli-plugins/docker-compose
    export BUILD_CLIENT
    dockerd_start
    on_dockerd ip -batch - <<<"$lan" || fail "no LAN"
    PATH=$clients/bin:$PATH on_dockerd "${compare[@]}" --socket "$test_dir/dockerd.sock" --daemon "$dockerd_pid" "$@" ||
        fail "recording"
else
    ip -batch - <<<"$lan" || fail "no LAN"
    test_cleanup() { ip link delete lan; }
    orlop dev --detach --docker-api >/dev/null || fail "orlop dev"
    "$ORLOP_BUILD/tests/unit/compose/compose_config" --supported >"$test_dir/supported" || fail "compose_config"
    PATH=$ORLOP_BUILD/cli:$PATH "${compare[@]}" --socket "$ORLOP_RUN_DIR/docker.sock" --daemon $$ "$@" || fail "Orlop differs from Docker"
fi

#!/bin/bash
# manual.sh [PAGE...]: the examples of README.md and of the manual do what their pages show (lib/page.sh). A PAGE is a name as
# `cluster`; without one, all that have examples. ORLOP_MANUAL=long has the micro-VM, too, emulated where there is no KVM.
# tutorial.sh runs the pages tutorial and chores.
. "$(dirname "$0")/../../lib/cluster.sh"
. "$test_root/tests/lib/registry.sh"
. "$test_root/tests/lib/page.sh"
unset DOCKER_CONFIG DOCKER_CONTEXT DOCKER_TLS_VERIFY DOCKER_CERT_PATH XDG_CONFIG_HOME ORLOP_CONFIG_DIR
unpacked=$test_root/build/docker/usr
PATH=$unpacked/bin:$PATH
mkdir -p "$test_dir/home/.docker"
[ ! -d "$unpacked" ] || ln -s "$unpacked/libexec/docker/cli-plugins" "$test_dir/home/.docker/"
export DOCKER_HOST=unix://$ORLOP_RUN_DIR/docker.sock
for i in 1 2 3; do LEFTOVERS_CGROUPS+=" $(ORLOP_RUN_DIR=$ORLOP_RUN_DIR/nodes/node$i node_cgroup)"; done
test_cleanup() { registry_stop_all; }

# --- what a page takes for granted ---
one_node() {
    [ -z "${started-}" ] || return 0
    orlop dev --detach --docker-api >/dev/null || fail "orlop dev"
    [ -n "${imported-}" ] || import nginx redis
    started=1 imported=1
}
# fresh N IMAGE...: a machine on which the package has just been installed
fresh() {
    local image
    machine_boot "$1"
    for image in "${@:2}"; do on "$1" orlop image import "$images/$image.tar" "$image" >/dev/null || fail "import $image"; done
}
# Two schedulers. The first runs shop/db, and the second has its standby.
two_servers() {
    cluster_new 2
    echo 'services: {db: {image: redis, volumes: ["data:/data"], x-orlop: {standby: 2s}}}
volumes: {data: }' >"$test_dir/shop.yaml"
    expect_code 0 on 1 orlop image import "$images/redis.tar" redis
    expect_code 0 on 1 orlop node cordon m2
    expect_code 0 on 1 orlop -p shop -f "$test_dir/shop.yaml" up
    expect_code 0 on 1 orlop node activate m2
    has_new_copy() { on 2 orlop status --format json | jq -e ".standbys[0] | .state == \"ready\" and .copy_unix_ms > $1"; }
    # The second copy shows that m2 has applied the record of the first.
    for _ in 1 2; do wait_until 60 has_new_copy "$(date +%s%3N)" || fail "no standby copy"; done
}
# No node runs, here or on a machine, and no context is known.
clear_away() {
    local m
    each machine_stop && each machine_is_clean || fail "the machines do not stop"
    for m in "${machines[@]}"; do machine_off "$m"; done
    rm -rf "$test_dir"/[0-9] "$test_dir/home/.config"
}
no_node() {
    [ -z "${started-}" ] || node_stop
    started=
}

# --- what pages ask for by <!-- test: --> ---
own_registry() { registry_start own 5000 login && echo "$registry_password" >"$test_dir/home/password"; }
switch_off() {
    machine_kill "$1"
    is_down() { on 1 orlop node ls | grep -q "^m$1 .* down"; }
    wait_until 60 is_down "$1"
}
one_machine() { clear_away && one_node && no_node; }
with_microvms() {
    [ "${ORLOP_MANUAL-}" = long ] || return 77
    on 1 orlop dev --stop >/dev/null &&
        ORLOP_MICROVM_KERNEL=$("$test_root/tests/vm/kernel") on 1 orlop dev --detach --microvm-emulation >/dev/null && fresh 1 redis
}

run() {
    local file=$test_root/deploy/manual/$1.md
    if [ ! -d "$unpacked" ] && grep -qs '^\$ docker ' "$file"; then
        skip_case "$1: tests/clients/install has not fetched Docker's clients"
        return
    fi
    case $1 in
    README) # in a clone, where `orlop` is not in the PATH
        one_node
        mkdir -p "$test_dir/clone/build" && ln -s "$ORLOP_BUILD" "$test_dir/clone/build/quick"
        PATH=${PATH//"$ORLOP_BUILD/cli:"/} page_run "$test_root/README.md" "$test_dir/clone"
        ;;
    cluster) no_node && fresh 1 nginx && fresh 2 && fresh 3 && page_run "$file" ;;
    ci | microvms | team | tenants) no_node && fresh 1 nginx && page_run "$file" && clear_away ;;
    standby) no_node && cluster_new 2 && on 1 orlop image import "$images/redis.tar" redis >/dev/null && page_run "$file" && clear_away ;;
    availability) no_node && two_servers && page_run "$file" && clear_away ;;
    migration) # Docker's own clients; in the place of its engine is a second Orlop
        no_node && ORLOP_DOCKER_API=1 fresh 1 redis && one_node
        DOCKER_HOST=unix://$test_dir/1/run/docker.sock page_run "$file"
        clear_away
        ;;
    *) one_node && page_run "$file" ;;
    esac
}

# Those with machines of their own come last.
pages=("$@")
[ $# != 0 ] || mapfile -t pages < <(echo README && cd "$test_root/deploy/manual" && grep -rl '^```console' . | sed 's,^\./,,; s/\.md$//' |
    sort | grep -vx 'availability\|ci\|cluster\|microvms\|standby\|team\|tenants\|tutorial\|chores' && printf '%s\n' availability ci microvms standby team tenants cluster)
for page in "${pages[@]}"; do
    echo "== $page"
    run "$page"
done
no_node

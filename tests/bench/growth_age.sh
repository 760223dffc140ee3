# Part of tests/bench/growth: whether one node gets slower or larger with the number of deployments.
#
# Five apps are deployed concurrently. Each deployment pulls an image with a new tag, and each twentieth builds one instead. At both
# ages, the CPU time of the client, the daemons and their child programs is measured for 24 more deployments and 24 builds, one
# at a time, which includes garbage collection. Memory is the anonymous memory of the agent, the scheduler and the keeper.
# Needs root, Buildah and docker-registry.
# shellcheck shell=bash
# shellcheck disable=SC2154 # variables of lib.sh
export ORLOP_BUILD=$build
# shellcheck source=tests/lib/node.sh
. "$bench_dir/../lib/node.sh"
# shellcheck source=tests/lib/registry.sh
. "$test_root/tests/lib/registry.sh"
apps=5 samples=24 build_every=20
cd "$test_dir" || exit 1

cgroup_root=$(findmnt -nt cgroup2 -o TARGET | head -n 1)
meter=$cgroup_root/${test_dir##*/}-meter
mkdir "$meter" || fail "cannot create a cgroup"
test_cleanup() {
    registry_stop_all
    wait_until 20 rmdir "$meter"
}
metered() (echo $BASHPID >"$meter/cgroup.procs" && "$@")
cpu_us() { awk '$1 == "usage_usec" {print $2}' "$meter/cpu.stat"; }

# publish VERSION: a manifest of its own, with the layers of busybox and a configuration of its own.
publish() {
    local url=https://localhost:5001/v2/shop digest location
    jq -c --arg v "VERSION=$1" '.config.Env += [$v]' base-config.json >config.json
    digest=sha256:$(sha256sum <config.json | cut -c 1-64)
    location=$(curl -fsk -X POST -o /dev/null -w '%header{location}' "$url/blobs/uploads/") &&
        curl -fsk -T config.json "$location&digest=$digest" &&
        jq -c --arg d "$digest" --argjson n "$(stat -c %s config.json)" '.config += {digest: $d, size: $n}' base-manifest.json |
        curl -fsk -X PUT -H 'Content-Type: application/vnd.oci.image.manifest.v1+json' --data-binary @- "$url/manifests/$1" ||
        fail "cannot publish version $1"
}

version=0
# deploy IMAGE-KEYS [OPTION...]
deploy() {
    cat >compose.yaml <<YAML
services:
  web: {$1, command: [sleep, 1000d], stop_signal: SIGKILL, deploy: {update_config: {monitor: 1ms}}}
YAML
    metered orlop -p "app$((version % apps))" up "${@:2}" >log 2>&1 </dev/null || fail "deployment $version: $(cat log)"
}
deploy_pulled() {
    publish $((++version))
    deploy "image: 'localhost:5001/shop:$version'"
}
deploy_built() {
    echo $((++version)) >site/version
    deploy "image: 'site:$version', build: site" --build
}

deploy_next() { if ((version % build_every)); then deploy_pulled; else deploy_built; fi; }

# From one build to the next. Each app gets a process, and a directory for its files.
deploy_concurrently() {
    local app next pid pids=() first=$version
    for ((app = 0; app < apps; app++)); do
        (
            ((app == 0)) || { mkdir -p "app$app" && cp base-*.json "app$app" && cd "app$app"; } || exit 1
            for ((next = first + app; next < first + build_every; next += apps)); do
                version=$next
                deploy_next
            done
        ) &
        pids+=($!)
    done
    for pid in "${pids[@]}"; do wait "$pid" || exit 1; done
    version=$((first + build_every))
}

# mean_cpu_ms FUNCTION: sets cpu_ms.
mean_cpu_ms() {
    local i before
    before=$(cpu_us)
    for ((i = 0; i < samples; i++)); do "$1"; done
    cpu_ms=$((($(cpu_us) - before) / samples / 1000))
}
anonymous_kib() { awk '$1 == "RssAnon:" {print $2}' "/proc/$(holder "$1")/status"; }

# measure_at AGE: sets up_ms, build_ms and memory_kib.
measure_at() {
    local daemon
    while ((version < $1)); do
        if ((version % build_every == 0 && version + build_every <= $1)); then deploy_concurrently; else deploy_next; fi
    done
    mean_cpu_ms deploy_pulled
    up_ms=$cpu_ms
    mean_cpu_ms deploy_built
    build_ms=$cpu_ms

    memory_kib=0
    for daemon in agent scheduler keeper; do
        figure "growth.$daemon-after-$1" "$(anonymous_kib $daemon)" KiB
        memory_kib=$((memory_kib + $(anonymous_kib $daemon)))
    done
    figure "growth.up-after-$1" "$up_ms" ms
    figure "growth.build-after-$1" "$build_ms" ms
    figure "growth.images-after-$1" "$(orlop image ls -q | wc -l)" images
}

# bench_deployments [YOUNG OLD]
bench_deployments() {
    local young=${1:-500} old=${2:-5000} young_up_ms young_build_ms young_memory_kib
    registry_start plain 5001 tls
    registry_put plain 5001 "oci-archive:$images/busybox.tar" shop:base
    skopeo inspect --raw --tls-verify=false docker://localhost:5001/shop:base >base-manifest.json
    skopeo inspect --raw --config --tls-verify=false docker://localhost:5001/shop:base >base-config.json
    mkdir site
    printf 'FROM busybox\nRUN echo dependencies >/dependencies\nCOPY version /\n' >site/Dockerfile
    metered node_start >/dev/null
    import busybox

    measure_at "$young"
    young_up_ms=$up_ms young_build_ms=$build_ms young_memory_kib=$memory_kib
    measure_at "$old"
    result "growth.up-$old-to-$young" "$(ratio "$up_ms" "$young_up_ms")" x "<=" 1.2
    result "growth.build-$old-to-$young" "$(ratio "$build_ms" "$young_build_ms")" x "<=" 1.2
    result "growth.memory-$old-to-$young" "$(ratio "$memory_kib" "$young_memory_kib")" x "<=" 1.2
}

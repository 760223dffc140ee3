# Sourced after node.sh: a real dockerd in its own namespaces, without outside network. It sees $test_dir at the same path.
#
#   dockerd_start [OPTION...]     skips the test unless `tests/lib/dockerd --install` has run
#   dockerd_load IMAGE...         from deploy/images
#   on_dockerd COMMAND...         a program of the host, in dockerd's network namespace and with its DOCKER_HOST
#   in_dockerd COMMAND...         a program of dockerd's root file system
#
# A test with its own test_cleanup must call dockerd_stop there.
# shellcheck shell=bash disable=SC2154
dockerd_cgroup=docker-peer-$$

on_dockerd() { DOCKER_HOST=unix://$test_dir/dockerd.sock nsenter --target "$dockerd_pid" --net "$@"; }
in_dockerd() { nsenter --target "$dockerd_pid" --mount --net --pid --ipc --root env -u DOCKER_HOST -u DOCKER_CONFIG -C "$test_dir" "$@"; }

# shellcheck disable=SC2120
dockerd_start() {
    if [ ! -e "$("$test_root/tests/lib/dockerd" --path)/usr/sbin/dockerd" ]; then
        echo "SKIP: needs tests/lib/dockerd --install"
        exit 77
    fi
    unshare --net --mount --pid --ipc --uts --cgroup --propagation private --fork --kill-child \
        "$test_root/tests/lib/dockerd" --run "$test_dir/dockerd" "$test_dir" "$dockerd_cgroup" "$@" >"$test_dir/dockerd.log" 2>&1 &
    dockerd_parent=$!
    wait_until 60 curl -f --unix-socket "$test_dir/dockerd.sock" http://docker/_ping ||
        fail "dockerd does not start: $(tail -n 5 "$test_dir/dockerd.log")"
    dockerd_pid=$(pgrep -P "$dockerd_parent")
}

dockerd_stop() {
    local file
    [ -n "${dockerd_parent-}" ] || return 0
    kill -9 "${dockerd_pid:-$dockerd_parent}"
    for file in "/sys/fs/cgroup/freezer/$dockerd_cgroup"/*/freezer.state; do # cgroup v1 keeps paused processes alive
        [ ! -e "$file" ] || echo THAWED >"$file"
    done
    wait "$dockerd_parent" 2>/dev/null
    dockerd_parent='' dockerd_pid=''
    find /sys/fs/cgroup -depth -type d -regex ".*/$dockerd_cgroup\(/.*\)?" -exec rmdir {} + 2>/dev/null
}
test_cleanup() { dockerd_stop; }

# The images are OCI layouts, and the classic image store needs a manifest.json.
dockerd_load() {
    local name digest dir=$test_dir/dockerd/load
    for name; do
        mkdir "$dir" && tar -C "$dir" -xf "$images/$name.tar" || fail "cannot unpack $name"
        digest=$(jq -r '.manifests[0].digest' "$dir/index.json")
        jq --arg name "$name:latest" 'def blob: "blobs/" + (.digest | sub(":"; "/"));
            [{Config: (.config | blob), RepoTags: [$name], Layers: [.layers[] | blob]}]' "$dir/blobs/${digest/://}" >"$dir/manifest.json"
        tar -C "$dir" -c manifest.json blobs | in_dockerd docker load -q >/dev/null || fail "dockerd cannot load $name"
        rm -rf "$dir"
    done
}

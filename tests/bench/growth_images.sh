# Part of tests/bench/growth: what a node receives for a small change of a large image.
# shellcheck shell=bash
# shellcheck disable=SC2154 # variables of lib.sh
export ORLOP_BUILD=$build
# shellcheck source=tests/lib/cluster.sh
. "$bench_dir/../lib/cluster.sh"
cd "$test_dir" || exit 1

# add_layer NAME MIB: incompressible data on top of the image, which is then imported on m1.
add_layer() {
    head -c "$2M" /dev/urandom >layer
    umoci insert --image layout:1 layer "/$1" || fail "add the layer $1"
    expect_code 0 on 1 orlop image import layout large
}
bytes_sent_to_worker() { ip -s -j link show m2 | jq '.[0].stats64.tx.bytes'; }

# bench_layer [MIB]: all bytes that reach the worker during the update, with packet headers.
bench_layer() {
    local before
    cluster_new 2 1
    skopeo copy -q --insecure-policy "oci-archive:$images/busybox.tar" oci:layout:1 || fail "copy busybox"
    echo 'services: {web: {image: large, command: [sleep, 1d], stop_grace_period: 0s, deploy: {mode: global}}}' >compose.yaml
    add_layer base "${1:-500}"
    expect_code 0 on 1 orlop -p shop up --wait

    before=$(bytes_sent_to_worker)
    add_layer change 1
    expect_code 0 on 1 orlop -p shop up --wait
    result growth.new-layer-sent "$(ratio $(($(bytes_sent_to_worker) - before)) $((1 << 20)))" MiB "<=" 2
}

#!/bin/bash
# Orlop's own files leave the disk's reserve to the data of apps, and give way in the documented order.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
# shellcheck source=tests/lib/disk.sh
. "$test_root/tests/lib/disk.sh"
# shellcheck source=tests/lib/registry.sh
. "$test_root/tests/lib/registry.sh"
command -v buildah >/dev/null || { echo "SKIP: buildah is not installed"; exit 77; }

disk=$ORLOP_STATE_DIR
disk_mount "$disk" 1200 65536
test_cleanup() {
    registry_stop_all
    umount "$disk"
}
registry_start plain 5001 tls
node_start
import busybox
cd "$test_dir" || exit 1

idle='command: [sleep, 1d], stop_grace_period: 0s, deploy: {update_config: {monitor: 1ms}}'
free_mib() { echo $(($(disk_free_kib "$disk") / 1024)); }
leave_mib() { disk_leave "$disk" $(($1 * 1024)); }
events() { orlop events --since 1h --until 0s; }
tags() { orlop image ls | awk -v name="$1" '$1 ~ name {print $1}' | sort | xargs; }
clean_up() {
    rm -f "$disk/filler"
    expect_code 0 orlop -p "$1" down
    expect_code 0 orlop image prune --all --force
    import busybox
}

# publish VERSION [MIB]: shop:VERSION in the registry, with 10 MiB of its own. The node stores them twice.
publish() {
    [ -d layout ] || skopeo copy -q --insecure-policy "oci-archive:$images/busybox.tar" oci:layout:base || fail "copy busybox"
    head -c "${2-10}M" /dev/urandom >payload
    umoci insert --image layout:base --tag "$1" payload /payload || fail "add a layer"
    registry_put plain 5001 "oci:layout:$1" "shop:$1"
}
deploy_shop() {
    echo "services: {web: {image: 'localhost:5001/shop:$1', $idle}}" >shop.yaml
    orlop -p shop -f shop.yaml up --wait
}

case_old_releases_give_way_to_a_pull() {
    for v in 1 2 3 4 5; do publish $v; done
    for v in 1 2 3 4; do expect_code 0 deploy_shop $v; done
    expect_output 0 '^shop +8[0-9.]+ ?Mi?B +8[0-9.]+ ?Mi?B' orlop system df

    # Not even all of them would make room for this image.
    publish large 70
    leave_mib 258
    expect_output 1 'its layers need 7[0-9] MiB' orlop pull localhost:5001/shop:large
    expect "images" "$(echo localhost:5001/shop:{1,2,3,4})" "$(tags shop)"

    leave_mib 258 # not nearly full, but too little for the pull
    expect_code 0 deploy_shop 5
    expect "images" "localhost:5001/shop:3 localhost:5001/shop:4 localhost:5001/shop:5" "$(tags shop)"
    eventually 'node.space_freed.*2 images of old releases' events

    # The previous release stays however full the disk is, and the problem names the app.
    leave_mib 100
    eventually 'nearly full.*its largest apps are shop \([0-9]+ MiB, mostly images\)' orlop status
    expect "images" "localhost:5001/shop:4 localhost:5001/shop:5" "$(tags shop)"
    expect_output 0 '^busybox' orlop image ls

    rm "$disk/filler"
    expect_code 0 orlop -p shop app rollback --to 1
    clean_up shop
}

case_an_interrupted_pull_gives_its_space_back() {
    local parts=$disk/images/tmp/parts
    leave_partial_download() { mkdir -p "$parts" && head -c 20M /dev/zero >"$parts/$(printf '%064d.%016d' 1 1)"; }
    leave_partial_download
    expect_output 0 'freed 20(\.0)? ?MiB' orlop image prune --force

    leave_partial_download
    leave_mib 150
    eventually 'node.space_freed.*partial downloads' events
    expect_code 1 test -e "$parts"
    rm "$disk/filler"
}

case_a_build_stops_at_the_reserve() {
    mkdir large && printf 'FROM busybox\nRUN while :; do head -c 1m /dev/zero; usleep 5000; done >/dependencies\n' >large/Dockerfile
    echo 'services: {web: {build: .}}' >large/compose.yaml
    leave_mib 320
    expect_output 1 'the build was stopped, because it would leave less than 256 MiB' orlop -f large/compose.yaml build
    [ "$(free_mib)" -ge 310 ] || fail "the build has left only $(free_mib) MiB free"
    rm "$disk/filler"
}

case_a_build_gets_the_space_of_old_releases() {
    mkdir site && printf 'FROM busybox\nARG MIB\nRUN head -c ${MIB}m /dev/urandom >/payload\n' >site/Dockerfile
    echo "services: {web: {build: {context: ., args: [MIB]}, $idle}}" >site/compose.yaml
    for mib in 11 12 1 2; do MIB=$mib expect_code 0 orlop -f site/compose.yaml up --build --wait; done
    leave_mib 262
    MIB=10 expect_output 0 'freed disk space; building again' orlop -f site/compose.yaml up --build --wait
    eventually 'node.space_freed.*the build cache, 2 images of old releases' events

    # Nothing can bring a built image back, so the rollback changes nothing.
    rm "$disk/filler"
    expect_output 5 'no available node or registry has the earlier image' orlop -p site app rollback --to 1
    expect_output 0 '^10485760 ' orlop -p site exec -T web wc -c /payload
    expect_code 0 orlop -p site app rollback
    clean_up site
}

case_logs_stay_out_of_the_reserve() {
    cat >logs.yaml <<'YAML'
x-logger: &logger
  image: busybox
  stop_grace_period: 0s
  logging: {options: {max-size: 4m, max-file: "50"}}
services:
  quiet:
    <<: *logger
    command: [sh, -c, "yes $$(seq -s '' 500) | head -c 10m; echo; echo done; exec sleep 1d"]
  flood:
    <<: *logger
    command: [sh, -c, "until [ -e /go ]; do sleep 0.1; done; yes $$(seq -s '' 500) | head -c 40m; echo; echo done; exec sleep 1d"]
YAML
    expect_code 0 orlop -p chatty -f logs.yaml up --wait
    eventually 'done$' orlop -p chatty logs --tail 1 quiet
    expect_output 0 '^chatty .* 10(\.[0-9]+)? ?Mi?B$' orlop system df

    leave_mib 100
    eventually 'node.space_freed.*rotated container logs' events
    expect_output 0 'done$' orlop -p chatty logs --tail 1 quiet

    local before
    before=$(free_mib)
    expect_code 0 orlop -p chatty exec -T flood touch /go
    eventually 'done$' orlop -p chatty logs --tail 1 flood
    [ "$(free_mib)" -ge $((before - 2)) ] || fail "the log took $((before - $(free_mib))) MiB of the reserve"
    clean_up chatty
}

run_cases "$@"

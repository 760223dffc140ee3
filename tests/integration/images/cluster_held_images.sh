#!/bin/bash
# An imported image is data while something holds it, even without a container or a tag. It gets a second copy, and neither
# a drain nor `node rm` loses it.
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../../lib/cluster.sh"
cluster_new 2 # only m1 votes
cd "$test_dir" || exit 1
o() { on 1 orlop -p reports "$@"; }
mkdir root && cp /bin/busybox root/ || fail "busybox-static is not installed"

deploy_job() { # NAME: imports a new image on m2, and uses it for a scheduled job
    echo "$1" >root/name && tar -C root -cf image.tar . || fail "cannot make an image"
    expect_code 0 on 2 orlop image import image.tar "$1"
    echo "services: {nightly: {image: $1, ${2-} command: [/busybox, cat, /name], x-orlop: {schedule: '@every 24h'}}}" >compose.yaml
    wait_until 60 o up || fail "up: $(o up 2>&1)"
}
nodes_with() { o data ls --format json | jq -r --arg name "$1@" '.[] | select(.name | startswith($name)) | [.node] + .copies | sort | join(" ")'; }
kill_m2() {
    machine_kill 2
    eventually '^m2 +down' o node ls
}

case_job_gets_a_second_copy() {
    deploy_job first
    eventually '^m1 m2$' nodes_with first
}

case_only_copy_blocks_the_removal() {
    expect_code 0 o node cordon m1
    deploy_job second
    expect_code 0 o image rm second
    deploy_job third 'pull_policy: never,'
    eventually 'nightly: its image is only on m2' o why nightly
    expect_output 0 'image third@' o node drain m2
    expect_match "the drain" "still has data" "$out"
    kill_m2

    # A new leader cannot ask m2, and `second` has no tag.
    machine_kill 1
    machine_boot 1
    eventually '^third@.* m2 +node down' o data ls
    expect_output 0 'incomplete result: node m2 is down' o image prune --force
    expect_code 0 o node demote m2
    expect_output 1 'only copy of .*image second@.*--force' o node rm m2
}

case_drain_waits_for_the_copies() {
    machine_boot 2
    eventually '^true$' eval 'o node inspect m2 | jq ".. | .connected? // empty"'
    expect_code 0 o node activate m1
    expect_output 0 '^m2 is empty$' o node drain m2
    kill_m2
    expect_code 0 o node rm m2

    expect_code 0 o image prune --all --force
    expect_code 0 o job run nightly
    eventually third o logs nightly
    expect_code 0 o app rollback
    expect_code 0 o job run nightly
    eventually second o logs nightly
}

case_status_reports_a_lost_image() {
    machine_kill 1
    rm -r "$test_dir/1/state/images" || fail "cannot delete the image store"
    machine_boot 1
    eventually '^second@.* missing' o data ls
    eventually 'no node has image second@' o status

    expect_code 0 o image import image.tar third
    expect_code 0 o up
    eventually '^0$' eval 'o status | grep -c image.missing'
}

case_down_releases_the_images() {
    expect_code 0 o down
    expect_absent "images" @sha256 o data ls
}

run_cases "$@"

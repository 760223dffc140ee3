#!/bin/bash
# The images of superseded releases and the build cache expire although the disk has space. A person's tags stay.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
# shellcheck source=tests/lib/registry.sh
. "$test_root/tests/lib/registry.sh"
command -v buildah >/dev/null || { echo "SKIP: buildah is not installed"; exit 77; }
test_cleanup() { registry_stop_all; }
registry_start plain 5001 tls
node_start
import busybox
cd "$test_dir" || exit 1
skopeo copy -q --insecure-policy "oci-archive:$images/busybox.tar" oci:layout:base || fail "copy busybox"

idle='command: [sleep, 1d], stop_grace_period: 0s, deploy: {update_config: {monitor: 1ms}}'
has_image() { orlop image inspect "$1" >/dev/null 2>&1; }
lacks_image() { output_matches 'no (such )?image' orlop image inspect "$1"; }
publish() {
    umoci config --image layout:base --tag "$1" --config.env "VERSION=$1" || fail "make version $1"
    registry_put plain 5001 "oci:layout:$1" "shop:$1"
}
deploy() {
    echo "services: {web: {image: '$1', environment: [RUN=${2-}], $idle}}" >compose.yaml
    expect_code 0 orlop -p shop up --wait
}
# An agent collects after the first image that arrives.
collect() {
    node_stop
    node_start
    import busybox
}

case_superseded_images_expire() {
    mkdir site && printf 'FROM busybox\nENV BUILT=1\n' >site/Dockerfile
    expect_code 0 orlop build -t built:1 site
    for v in 1 2 3 4 unused; do publish $v; done
    expect_code 0 orlop image pull localhost:5001/shop:unused

    deploy built:1
    for v in 1 2 3 4; do deploy localhost:5001/shop:$v; done
    expect_code 0 orlop image tag localhost:5001/shop:2 mine:2
    for run in $(seq 10); do deploy busybox "$run"; done

    collect
    for image in built:1 localhost:5001/shop:{1,3}; do wait_until 120 lacks_image "$image" || fail "$image stays"; done
    for image in busybox mine:2 localhost:5001/shop:{4,unused}; do has_image "$image" || fail "$image is gone"; done
}

case_older_revisions_remain_without_their_images() {
    expect "revisions" 15 "$(orlop -p shop app history --format json | jq length)"
    expect "revisions without images" "4 2 1" "$(orlop -p shop app history | awk '/images removed/ {print $1}' | xargs)"
    expect_code 0 orlop -p shop app rollback --to 2
    expect_output 0 '^1$' orlop -p shop exec -T web sh -c 'echo $VERSION'
}

case_images_of_remote_builds_expire() {
    export ORLOP_CONFIG_DIR=$test_dir/config
    expect_code 0 orlop init --address 127.0.0.1
    expect_code 0 orlop context create remote --host 127.0.0.1 --token "$(orlop token create --role admin 2>/dev/null)"
    printf 'FROM busybox\nENV BUILT=remotely\n' >site/Dockerfile
    expect_code 0 orlop --context remote build -t built:2 site
    deploy built:2
    for run in $(seq 11); do deploy busybox "again-$run"; done
    collect
    wait_until 120 lacks_image built:2 || fail "built:2 stays"
}

case_the_build_cache_expires() {
    [ -d "$ORLOP_STATE_DIR/build/cache" ] || fail "a new build cache was removed"
    touch -d '31 days ago' "$ORLOP_STATE_DIR/build/made/since"
    collect
    wait_until 120 test ! -e "$ORLOP_STATE_DIR/build/cache" || fail "the old build cache stays"
}

run_cases "$@"

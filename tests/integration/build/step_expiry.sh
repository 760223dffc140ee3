#!/bin/bash
# The build cache drops the steps that later builds of the same image have superseded, and keeps those that are still in use.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
command -v buildah >/dev/null || { echo "SKIP: buildah is not installed"; exit 77; }
node_start
import busybox
cd "$test_dir" && mkdir rare frequent || exit 1
cache=$ORLOP_STATE_DIR/build/cache

# The first stage is no ancestor of the image. Its file tells whether it ran again.
for name in rare frequent; do
    cat >$name/Dockerfile <<DOCKERFILE
FROM busybox AS tools
RUN cat /proc/sys/kernel/random/uuid >/$name
FROM busybox
COPY --from=tools /$name /stamp
COPY version /
DOCKERFILE
done
# build NAME VERSION
build() {
    echo "$2" >"$1/version"
    expect_code 0 orlop build -t "$1:$2" --network none "$1"
}
# content IMAGE FILE
content() {
    echo "services: {a: {image: '$1', network_mode: none}}" >compose.yaml
    orlop -p read run --rm -T a cat "$2" </dev/null
}

build rare 1
for version in {1..16}; do build frequent "$version"; done

# Two shared steps for each image, and a last step for one version of `rare` and eleven of `frequent`.
case_superseded_steps_are_removed_with_their_files() {
    expect "steps" 16 "$(jq length "$cache/overlay-images/images.json")"
    expect "directories of steps" 16 "$(find "$cache/overlay-images" -mindepth 1 -type d | wc -l)"
    expect "layers" 16 "$(jq length "$cache/overlay-layers/layers.json")"
    expect "directories of layers" 16 "$(find "$cache/overlay" -mindepth 2 -maxdepth 2 -name diff | wc -l)"
    expect "links to layers" 16 "$(find "$cache/overlay/l" -type l | wc -l)"
}

case_old_steps_that_are_in_use_stay() {
    expect_output 0 "^$(content frequent:1 /stamp)$" content frequent:16 /stamp
}

case_steps_of_another_image_stay() {
    build rare 2
    expect_output 0 "^$(content rare:1 /stamp)$" content rare:2 /stamp
}

case_a_removed_step_is_built_again() {
    echo "LABEL again=yes" >>frequent/Dockerfile
    build frequent 2
    expect_output 0 '^2$' content frequent:2 /version
}

run_cases "$@"

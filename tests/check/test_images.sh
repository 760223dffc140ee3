#!/bin/bash
# When deploy/images/build keeps an image, and when it builds it again. The recipe needs no packages.
set -u
# shellcheck source=tests/lib/expect.sh
. tests/lib/expect.sh
script=$PWD/deploy/images/build
test_dir=$(mktemp -d)
trap 'rm -rf "$test_dir"' EXIT
unset ORLOP_IMAGES_OUT
image=deploy/images/out/note.tar

build() { deploy/images/build note; }
new_tree() {
    cd "$(mktemp -d -p "$test_dir")" || exit
    mkdir -p deploy/images/recipes bin
    cp "$script" deploy/images
    touch deploy/images/recipes/common.sh
    cat >deploy/images/recipes/note.sh <<'RECIPE'
layers_note=note sources_note=note config_note=
layer_note() { cp "$root/note" "$1"; }
RECIPE
    echo first-text >note
    expect_code 0 build
    cp $image first.tar
}
expect_first_image() { expect_code 0 build && expect_code 0 cmp first.tar $image; }

case_unchanged() {
    new_tree
    ln $image same-inode
    expect_first_image
    [ $image -ef same-inode ] || fail "the image was built again"
}
case_changed_source() {
    new_tree
    echo second-text >note
    expect_code 0 build
    expect_code 0 grep -q second-text $image
}
case_deleted() { new_tree; rm $image; expect_first_image; }
case_truncated() { new_tree; truncate -s 512 $image; expect_first_image; }
case_killed_before_the_stamp() {
    new_tree
    echo second-text >note
    cat >bin/mv <<'SCRIPT'
#!/bin/sh
/bin/mv "$@"
case $2 in */note.tar) kill -KILL $PPID ;; esac
SCRIPT
    chmod +x bin/mv
    PATH=$PWD/bin:$PATH expect_code 137 build
    expect_code 0 grep -q second-text $image
    echo first-text >note
    expect_first_image
    expect_absent "temporary directories" '^work' ls deploy/images/out
}
run_cases "$@"

#!/bin/bash
# A compiler or Node.js that is too old gets a message that names the version and the remedy. A missing toolchain is a counted skip.
set -u
# shellcheck source=tests/lib/expect.sh
. tests/lib/expect.sh
test_dir=$(mktemp -d)
trap 'rm -rf "$test_dir"' EXIT

case_old_compiler() {
    expect_output 1 "Orlop needs GCC 16" cmake -G Ninja -S . -B "$test_dir/build" -DCMAKE_C_COMPILER=/usr/bin/gcc
}

case_old_node() {
    mkdir "$test_dir"/{bin,page}
    printf '#!/bin/sh\necho 18\n' >"$test_dir/bin/node"
    chmod +x "$test_dir/bin/node"
    PATH=$test_dir/bin:$PATH expect_output 0 "needs Node.js 26, not 18" cli/dashboard/tools/bundle "$test_dir/page"
}

case_directory_in_use() {
    mkdir -p "$test_dir/usr/bin"
    expect_output 1 "exists already|only Linux on amd64" deploy/install-toolchain "$test_dir/usr"
    expect "its contents" bin "$(ls "$test_dir/usr")"
}

case_debian_13_is_skipped_without_micromamba() {
    mkdir "$test_dir/path"
    find /usr/bin/ -mindepth 1 ! -name micromamba -exec ln -st "$test_dir/path" {} +
    debian() { PATH=$test_dir/path XDG_CACHE_HOME=$test_dir/cache tests/debian "$@"; }
    expect_output 77 "SKIP: micromamba" debian trixie
    expect_code 0 debian root trixie
    expect_code 0 debian build trixie "$test_dir/root"
    expect_code 0 debian test trixie "$test_dir/root" "$test_dir/trixie.xml"
    expect_output 0 '^1 passed, 0 failed, 1 skipped$' tests/report tests/skips 1 0 "$test_dir/trixie.xml"
}

run_cases "$@"

#!/bin/bash
# A compiler or Node.js that is too old gets a message that names the version and the remedy.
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

run_cases "$@"

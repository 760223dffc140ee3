#!/bin/bash
# tests/check/macos.sh [DIRECTORY]: builds the client for arm64 macOS with its CMake configuration, and inspects the executable.
# Nothing on Linux can run it. DIRECTORY keeps the build.
set -euo pipefail
export LC_ALL=C
. tests/lib/expect.sh
macos=$(tests/release/fetch macos-arm64)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
build=${1:-$work}

cmake -G Ninja -Wno-unused-cli -S . -B "$build" --toolchain tests/release/macos.cmake -DMACOS="$macos" -DORLOP_WERROR=ON \
    -DCMAKE_BUILD_TYPE=Debug -DCMAKE_C_FLAGS=-g0 >/dev/null
ninja --quiet -k 0 -C "$build"
clang-tidy-22 --quiet --warnings-as-errors='*' -p "$build" proto/platform/darwin/*.c

client=$build/cli/orlop
expect_output 0 'ARM64 .* EXECUTE .*NOUNDEFS .*TWOLEVEL .*PIE' llvm-otool-22 -hv "$client"
expect_output 0 LC_CODE_SIGNATURE llvm-otool-22 -l "$client" # arm64 macOS runs nothing without one
expect libraries "System crypto iconv jansson nng protobuf-c ssl uv yaml" \
    "$(llvm-otool-22 -L "$client" | sed -n 's|^\t\(.*/\)\?lib\([^./]*\)\..*|\2|p' | sort | xargs)"
symbols=$(llvm-nm-22 -m --undefined-only "$client")
expect_empty "symbols that no library defines" grep -v '(from lib' <<<"$symbols"
echo "the client links for macOS, and imports $(wc -l <<<"$symbols") symbols"

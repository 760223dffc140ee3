#!/bin/bash
# tests/check/licenses.sh BUILD: lists each linked library's licence and fails on a conflict. Then shows that the check
# rejects programs that it must reject.
# shellcheck disable=SC2154 # expect_code sets $out
set -eu
. "$(dirname "$0")/../lib/expect.sh"
check=$PWD/deploy/packaging/check_licenses.py
"$check" "$1"

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
sed "s|^\(CMAKE_HOME_DIRECTORY:INTERNAL=\).*|\1$work|" "$1/CMakeCache.txt" >"$work/CMakeCache.txt"
cd "$work"
rejects() { # PATTERN LICENCE STATEMENT LIBRARIES...
    printf '// SPDX-License-Identifier: %s\n#include <dlfcn.h>\nint main(void) { %s; }\n' "$2" "$3" >main.c
    cc -o orlop-sample main.c -Wl,--no-as-needed "${@:4}"
    echo "build ./orlop-sample: C_EXECUTABLE_LINKER main.c.o ${*:4}" >build.ninja
    expect_code 1 "$check" .
    expect_match "the error" "$1" "$out"
}
rejects 'Apache-2.0 conflicts with libnftables.*libxtables' Apache-2.0 '' -lnftables
rejects 'Apache-2.0 conflicts with libnftables' Apache-2.0 'dlopen("libnftables.so.1", RTLD_NOW)'
rejects 'GPL-2.0-only conflicts with libcrypto.a' 'Apache-2.0 OR GPL-2.0-only' '' -lnftables "$(cc -print-file-name=libcrypto.a)"
rejects 'libcmocka.* is unknown' Apache-2.0 '' -lcmocka

#!/bin/bash
# tests/check/macos.sh BUILD: the client compiles with the headers of macOS. Nothing is linked or run.
# ORLOP_FULL=1 also generates code, and checks that Orlop, libSystem or one of the client's libraries defines each symbol.
set -euo pipefail
export LC_ALL=C
tree=$PWD build=$(realpath "$1")
sdk=$(tests/release/fetch macos)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

# The sources are those that the linker selects for the client on Linux, with the other platform layer.
link=$(ninja -C "$build" -t commands -s cli/orlop-client)
(cd "$build" && sh -c "${link/-o cli\/orlop-client/-o $work/client -Wl,-t,-t}") >inputs
jq -r --rawfile inputs inputs '.[] | (.command | capture(" -o (?<path>[^ ]*CMakeFiles/(?<target>[^/]*)\\.dir/([^ ]*/)?(?<name>[^ /]*)) ")) as $o |
    select($inputs | index($o.path + "\n") or index("/lib\($o.target).a)\($o.name)\n")) | .file' "$build/compile_commands.json" |
    grep -vE 'cmake_pch|/proto/platform/(.*_linux|sys|host_subnets_scan)\.c$' >sources
grep -q proto/base/err.c sources
printf '%s\n' "$tree"/proto/platform/darwin/*.c >>sources

mkdir include
cp -rL /usr/include/{uv.h,uv,nng,protobuf-c,yaml.h,jansson*.h,openssl} "/usr/include/$(cc -print-multiarch)/openssl" include
: >include/uv/darwin.h # Debian omits it; it adds only private structure members
flags=(-target arm64-apple-macos13 -std=gnu17 -nostdlibinc -isystem "$sdk/include" -isystem include -isystem "$build/generated"
    -isystem "$build/generated/proto" -I "$tree" -I "$tree/proto/platform/darwin" -Wall -Werror -DORLOP_VERSION='"0"')
# The generated headers are most of what each file parses. They include no system header that could hide a missing one.
printf '#include "%s"\n' "$tree/proto/platform/darwin/compat.h" "$build"/generated/proto/*.pb-c.h >common.h
clang-22 "${flags[@]}" -x c-header common.h -o compat.pch
flags+=(-include-pch compat.pch)
clang-tidy-22 --quiet --warnings-as-errors='*' "$tree"/proto/platform/darwin/*.c -- "${flags[@]}"
if [ -z "${ORLOP_FULL-}" ]; then
    xargs -a sources clang-22 "${flags[@]}" -fintegrated-cc1 -fsyntax-only
else
    awk '{print $0, "-o", NR ".o"}' sources | xargs -L 1 clang-22 "${flags[@]}" -c
    {
        llvm-nm-22 -j --defined-only --extern-only ./*.o
        grep -o '_[[:alnum:]_$]*' "$sdk/libSystem.tbd"
        ldd client | awk '/=>/ && $1 !~ /^lib[cm]\.so/ {print $3}' | xargs nm -Dj --defined-only --without-symbol-versions | sed 's/^/_/'
    } | sort -u >defined
    missing=$(llvm-nm-22 -j --undefined-only ./*.o | grep ^_ | sort -u | comm -23 - defined)
    [ -z "$missing" ] || { echo "undefined on macOS: $missing" && exit 1; }
fi
echo "$(wc -l <sources) files compile for macOS"

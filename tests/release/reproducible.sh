#!/bin/bash
# tests/release/reproducible.sh [OPTIONS of deploy/release]: two builds of HEAD from a Git URL, with different directories, umasks
# and time zones, give the same checksums. Each archive is at most 20 MB, and the one for amd64 runs the shop in each bare root.
set -eu
tree=$(cd "$(dirname "$0")/../.." && pwd)
. "$tree/tests/lib/expect.sh"
work=$(mktemp -d /var/tmp/orlop-release-XXXXXX)
trap 'rm -rf "$work"' EXIT
options=(--from "file://$tree" --commit "$(git -C "$tree" rev-parse HEAD)" "$@")
"$tree/deploy/release" "${options[@]}" "$work/first"
(umask 077 && TZ=Asia/Tokyo TMPDIR=$work "$tree/deploy/release" "${options[@]}" "$work/second")
diff -r "$work/first" "$work/second"
ls -l "$work/first"
expect_empty "archives over 20 MB" find "$work/first" -name '*-linux-*.tar.gz' -size +20000000c
for system in glibc-2.34 bookworm trixie; do
    ORLOP_RELEASE=$work/first "$tree/tests/integration/release/release.sh" $system
done

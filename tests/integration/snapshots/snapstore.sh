#!/bin/bash
# The tests of the store of snapshots, on file systems of their own: XFS has reflinks, a tmpfs has times that tell nothing
# of mappings, and a disk of one's own can be filled, and can lose its power.
. "$(dirname "$0")/../../lib/namespace.sh"
here=$(cd "$(dirname "$0")" && pwd)
. "$here/../../lib/expect.sh"
tests=${ORLOP_BUILD:-$here/../../../build/quick}/tests/unit/snapshot/test_snapstore
dir=$(mktemp -d /tmp/orlop-snapstore-XXXXXX)
trap 'umount -q "$dir/fs"; umount "$dir"; rmdir "$dir"' EXIT
mount -t tmpfs orlop-test "$dir" && mkdir "$dir/fs" || fail "a tmpfs"
export ORLOP_TEST_FOLDER=$dir/fs

mount -t tmpfs -o size=200m orlop-test "$dir/fs" || fail "a tmpfs"
"$tests" '*mapping*' || fail "on a tmpfs"
umount "$dir/fs"

for fs in ${ORLOP_SNAPSTORE_FS:-ext4 xfs}; do
    rm -f "$dir/disk"
    truncate -s 400M "$dir/disk" && "mkfs.$fs" -q "$dir/disk" || fail "mkfs.$fs"
    mount -o loop "$dir/disk" "$dir/fs" || { echo "SKIP: no loop devices, or no $fs in this kernel" && exit 77; }
    export ORLOP_TEST_REMOUNT="umount $dir/fs && mount -o loop $dir/disk $dir/fs"
    [ "$fs" != btrfs ] || unset ORLOP_TEST_REMOUNT # it cannot be told to stop
    "$tests" || fail "on $fs"
    umount "$dir/fs"
done

# Small file systems for tests of a full disk. Source it after node.sh or cluster.sh.
# shellcheck shell=bash

# disk_mount DIR [MIB INODES]: 400 MiB, and 8192 inodes. ext4 on a loop device; a tmpfs with ORLOP_DISK_FS=tmpfs or without loop devices.
disk_mount() {
    mkdir -p "$1"
    { [ "${ORLOP_DISK_FS:-ext4}" = ext4 ] && truncate -s "${2:-400}M" "$1.img" && mkfs.ext4 -q -m 0 -b 4096 -N "${3:-8192}" "$1.img" && mount -o loop "$1.img" "$1"; } ||
        mount -t tmpfs -o "size=${2:-400}m,nr_inodes=${3:-8192}" orlop-test-disk "$1" || fail "mount a file system on $1"
    chmod 0700 "$1"
}
disk_free_kib() { df --output=avail "$1" | tail -n 1; }
# disk_leave DIR KIB: grows DIR/filler until that much is free.
disk_leave() {
    local n=$(($(disk_free_kib "$1") - $2))
    [ $n -le 0 ] || fallocate -o "$(stat -c %s "$1/filler" 2>/dev/null || echo 0)" -l $((n * 1024)) "$1/filler"
}
# disk_fill_bytes DIR, disk_fill_inodes DIR: until none is left.
disk_fill_bytes() {
    disk_leave "$1" 256
    dd if=/dev/zero bs=4k status=none >>"$1/filler" 2>/dev/null || true
}
disk_files=0
disk_fill_inodes() { while ((++disk_files)) && true 2>/dev/null >"$1/filler-$disk_files"; do :; done; }

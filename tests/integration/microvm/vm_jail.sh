#!/bin/bash
# A micro-VM in its jail, without a node (tests/lib/vm_jail), with the real QEMU: two copies of a machine have nothing in
# common that nobody may share, and leave the template and their image as they were; a kernel that gives up is told with its
# last word; a guest that sends more than it may is ended, though nobody reads, and
# one that writes noise into its devices' registers harms itself; nothing in an image decides how the machine is made.
# Seen to fail when qemu.c adds a device (V2), template.c does not seal (V3), the image's /init is run (V5), vm/renew.c gives
# no new id (V6). Without the seeding of guest/renew.c only test_guest_renew fails.
set -eu
[ "$(id -u)" = 0 ] || { echo "SKIP: needs root"; exit 77; }
[ "$(uname -m)" = x86_64 ] || { echo "SKIP: micro-VMs are for x86-64"; exit 77; }
if [ "${VM_INSIDE-}" != 1 ]; then
    VM_INSIDE=1 exec unshare --net --mount --propagation private --pid --fork --kill-child --mount-proc "$0" "$@"
fi
. "$(dirname "$0")/../../lib/expect.sh"
here=$(cd "$(dirname "$0")/../.." && pwd)
build=${ORLOP_BUILD:-$here/../build/quick}
linux=$("$here/vm/kernel") || { echo "SKIP: there is no kernel for guests"; exit 77; }
dir=$(mktemp -d /var/tmp/orlop-test-XXXXXX)
trap 'rm -rf "$dir"' EXIT
chmod 755 "$dir"

# Only the loader's cache leads to one of QEMU's libraries, as on a host with a compiler in /opt.
mkdir "$dir/lib"
cp "$(ldd /usr/bin/qemu-system-x86_64 | awk '$1 == "libz.so.1" {print $3}')" "$dir/lib/libz.so.1"
mount -t tmpfs tmpfs /var/cache/ldconfig
/sbin/ldconfig -X -C "$dir/ld.so.cache" "$dir/lib"
mount --bind "$dir/ld.so.cache" /etc/ld.so.cache
expect_match "QEMU's libraries" "$dir/lib/libz.so.1" "$(ldd /usr/bin/qemu-system-x86_64)"
# The node's environment leads to another copy, but QEMU does not inherit it.
cp -r "$dir/lib" "$dir/private-lib"
export LD_LIBRARY_PATH=$dir/private-lib

mkdir -p "$dir"/root/{bin,proc,sys,dev,etc} "$dir"/{boot,liar}
cp "$(command -v busybox)" "$dir/root/bin/busybox"
for name in init sbin/init modules/00-image.ko .krun_config.json; do
    mkdir -p "$dir/root/$(dirname $name)" && printf '#!/bin/busybox sh\necho "the image decides"\n' >"$dir/root/$name" && chmod 755 "$dir/root/$name"
done
mke2fs -q -t ext4 -O ^has_journal -d "$dir/root" "$dir/image" 8M >/dev/null
# boot FOLDER INIT
boot() { "$build/runtime/vm/orlop-vm-boot" "$dir/$1" "$2" "$linux"; }
read -r _ kernel initrd < <(boot boot "$build/runtime/guest/orlop-guest")
# vm [--copies] INITRD COMMAND...
vm() {
    local mode=()
    [ "$1" != --copies ] || { mode=("$1") && shift; }
    local file=$1
    shift
    "$build/tests/lib/vm_jail" "${mode[@]}" "$build/runtime/vm/orlop-vm" "$dir/boot/$kernel" "$file" "$dir/image" ext4 "${mib:-256}" "$@"
}

image=$(sha256sum <"$dir/image")
# shellcheck disable=SC2016 # the guest's shell
vm --copies "$dir/boot/$initrd" /bin/busybox sh -c 'busybox cp /bin/busybox /etc/written && busybox echo $(busybox head -c 12 /dev/urandom | busybox base64) \
    $(busybox cat /etc/machine-id /proc/sys/kernel/random/boot_id /sys/class/net/eth0/address /sys/bus/virtio/devices/*/device)' >"$dir/out" || fail "copies: $(cat "$dir/out")"
expect "what the guests left of the template" "template unchanged" "$(tail -n 1 "$dir/out")"
expect "the image that they wrote over" "$image" "$(sha256sum <"$dir/image")"
if grep -q "the image decides" "$dir/out"; then fail "a program of the image has run that nobody has asked for"; fi
expect "kinds of devices: a link, a disk, the port, the balloon" "0x0001 0x0002 0x0003 0x0005" "$(head -n 3 "$dir/out" | cut -d ' ' -f 5- | xargs -n 1 | sort -u | xargs)"
for field in 1 2 3 4; do
    values=$(head -n 3 "$dir/out" | cut -d ' ' -f "$field")
    expect "column $field of three machines: $values" 3 "$(sort -u <<<"$values" | grep -c .)"
done

expect_code 125 vm "$dir/image" /bin/busybox true
expect "a kernel without an init" \
    "vm: the guest kernel panicked: Kernel panic - not syncing: VFS: Unable to mount root fs on unknown-block(0,0)" "$out"
mib=100 expect_code 125 vm "$dir/boot/$initrd" /bin/busybox true
expect "too little memory" "vm: cannot start a micro-VM with 100 MiB of memory: it needs 128 to boot" "$out"

read -r _ _ liar < <(boot liar "$build/tests/lib/vm_liar")
expect_code 125 vm "$dir/liar/$liar" registers
expect_match "a guest's kernel that lies to its devices" "^vm: .*(Resetting|qemu|virtio)" "$out"
expect "the image, after that" "$image" "$(sha256sum <"$dir/image")"
mkfifo "$dir/unread"
exec {unread}<>"$dir/unread"
expect_code 125 eval 'vm "$dir/liar/$liar" x 2>&1 >"$dir/unread"'
expect_match "a guest that floods" "^vm: 32768 bytes of output, with credit for [0-9]+$" "$out"

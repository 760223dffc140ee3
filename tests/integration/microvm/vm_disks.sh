#!/bin/bash
# A tenant's micro-VM: QEMU cannot write to the smaller of two disks directly, --disk-rate delays reads and writes, the
# quota counts suspended memory, and memory that the guest frees returns to the node.
# shellcheck source=tests/lib/microvm_node.sh
. "$(dirname "$0")/../../lib/microvm_node.sh"
cat >compose.yaml <<'YAML'
services:
  vm:
    image: busybox
    isolation: microvm
    command: [sleep, inf]
    init: true
    mem_limit: 256m
    storage_opt: {size: 128m}
    logging: {driver: none}
    volumes: ["data:/data"]
    tmpfs: [/tmp]
    x-orlop: {suspend_after: 1s}
volumes: {data: {driver_opts: {size: 64m}}}
YAML
acme() { orlop --tenant acme "$@"; }
vm() { acme exec -T vm sh -ec "$1"; }
expect_code 0 orlop tenant create acme --isolation microvm --disk 400m --disk-rate 4m
out=$(acme up -d 2>&1) && fail "the quota does not count suspended memory"
expect_match "the refusal" 'quota' "$out"
expect_code 0 orlop tenant update acme --disk 1g
expect_code 0 acme up --wait

echo "== its disks work after a suspension"
no_qemu() { [ -z "$(pids_of qemu)" ]; }
wait_until 60 no_qemu || fail "not suspended: $(acme why)"
expect "processes of a suspended VM" 1 "$(pids_of orlop-vm | wc -l)"
expect_code 0 acme exec -d vm sleep inf # keeps it awake
expect_code 0 vm 'dd if=/bin/busybox of=/data/copy bs=1M conv=fsync; dd if=/data/copy bs=1M iflag=direct | cmp - /bin/busybox'

echo "== QEMU has only the disk whose size is its file size limit"
qemu=$(pids_of qemu)
expect "QEMU's disks" "$(awk '/^Max file size/ {print $5}' "/proc/$qemu/limits")" \
    "$(find "/proc/$qemu/fd" -lname '*/disk' -exec stat -Lc %s {} + | sort -u)"

echo "== both disks share the rate"
# 16 MiB take 4 s, less QEMU's burst.
is_throttled() {
    local start=${EPOCHREALTIME/./}
    expect_code 0 vm "for f in /big /data/big; do dd $1 bs=256k count=32 & done; wait"
    [ $((${EPOCHREALTIME/./} - start)) -ge 3000000 ] || fail "faster than its disk rate: $out"
}
is_throttled "if=/dev/zero of=\$f oflag=direct"
is_throttled "if=\$f of=/dev/null iflag=direct"

echo "== free page reporting"
expect_code 0 vm 'dd if=/dev/zero of=/tmp/fill bs=1M count=64'
full=$(qemu_rss_mib)
expect_code 0 vm 'rm /tmp/fill'
has_shrunk() { [ "$(qemu_rss_mib)" -le $((full - 16)) ]; }
wait_until 60 has_shrunk || fail "QEMU had $full MiB, and keeps $(qemu_rss_mib)"
expect_code 0 acme down -v

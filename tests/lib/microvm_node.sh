# Sourced instead of node.sh by tests that need a running node with micro-VMs and busybox.
# shellcheck shell=bash
ORLOP_TEST_PATIENCE=${ORLOP_TEST_PATIENCE:-2}
# shellcheck source=tests/lib/node.sh
. "$(dirname "${BASH_SOURCE[0]}")/node.sh"
if [ ! -x /usr/bin/qemu-system-x86_64 ] || ! ORLOP_MICROVM_KERNEL=$("$test_root/tests/vm/kernel"); then
    echo "SKIP: there is no qemu-system-x86_64, or no kernel for guests"
    exit 77
fi
export ORLOP_MICROVM_KERNEL COMPOSE_PROJECT_NAME=t
cd "$test_dir" || exit 1
orlop dev --detach --microvm-emulation >/dev/null || fail "dev --microvm-emulation"
import busybox

# pids_of NAME: the processes in the node's containers whose names begin with NAME.
pids_of() {
    local pid
    for pid in $(node_processes | sort -un); do
        if grep -qs "^$1" "/proc/$pid/comm"; then echo "$pid"; fi
    done
}
qemu_rss_mib() { awk '/^VmRSS:/ {print int($2 / 1024)}' "/proc/$(pids_of qemu)/status"; }

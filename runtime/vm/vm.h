// SPDX-License-Identifier: Apache-2.0
/* runtime/vm/vm.h - what the agent must know of a micro-VM's jail, and what it costs.
 *
 * The jail is a container whose first process is orlop-vm:
 *   argv         {VM_PROGRAM}; an exec's {VM_PROGRAM, "exec"}
 *   descriptors  ORDER_FD (3): a memfd with the VmOrder, or with the KeeperExec; then those that it names
 *   root         read-only: VM_PROGRAM (mode 0711: who cannot read it cannot trace it), QEMU with its
 *                libraries and firmware at the host's paths; a tmpfs at VM_RUN for the VM's user; /proc, /dev
 *   the end      as the workload ended (128 + signal); VM_EXIT_FAILED: VmReport says why
 *
 * Thread   [any]; pure.
 * See      tests/bench/vm measures what it costs
 */
#ifndef ORLOP_VM_VM_H
#define ORLOP_VM_VM_H

#include <stdbool.h>
#include <stdint.h>

#include "runtime/base/err.h"

#define VM_PROGRAM "/orlop-vm"
#define VM_RUN "/run"
#define VM_SAVE_SOCKET VM_RUN "/save.sock"
#define VM_QEMU "/usr/bin/qemu-system-x86_64"
#define VM_PORT_NAME "orlop.control" /* as the guest finds it */

enum {
    ORDER_FD = 3,
    VM_EXIT_FAILED = 125,

    /* To the jail's first process: kill the workload, and write what its file systems still hold.
     * SIGKILL is a power cut. Other signals are the workload's. */
    VM_SIGNAL_KILL = 64,

    VM_QEMU_MAJOR_MIN = 7, /* knows what its command line says */

    VM_TRANSLATED_MIB = 64, /* emulated: room for translated code, which fills */
    VM_MONITOR_MIB = 48,    /* QEMU's own, orlop-vm, page tables */
    VM_CPU_MIB = 4,         /* stacks and buffers of each processor */
    VM_TEMPLATE_MIB = 160,  /* more for the jail that leaves a template (templates.h) */
    VM_MEMORY_MIN_MIB = 128,
    VM_CPUS_MAX = 64,
    VM_DEVICES_MAX = 22, /* disks and networks; QEMU's microvm has 24 places */
};

/* A snapshot with memory, at VM_SAVE_SOCKET. Until the agent hangs up, or dies, nothing of the workload runs.
 *
 *   agent                                          orlop-vm
 *   connects                                    ->
 *                                               <- an answer: the workload stands still
 *   a byte, with the empty VM_SAVED_FILES       ->
 *                                               <- an answer: they are written, and the disks are of the same moment */
#define VM_SAVED_FILES                                                                             \
    { "facts", "state", "memory" }
enum { VM_SAVED_FACTS, VM_SAVED_STATE, VM_SAVED_MEMORY, VM_SAVED__COUNT };
struct vm_save_answer {
    uint32_t failed;
    char why[ERR_TEXT_MAX];
};

/* Of memory, beside the guest's: for the limit of the jail's cgroup, and for placement. */
static inline uint64_t vm_overhead_bytes(uint32_t cpus, bool emulated) {
    uint64_t mib = VM_MONITOR_MIB + (uint64_t) VM_CPU_MIB * cpus;
    return (mib + (emulated ? VM_TRANSLATED_MIB : 0)) << 20;
}

#endif

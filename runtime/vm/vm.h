// SPDX-License-Identifier: Apache-2.0
/* The contract between the agent and a micro-VM's jail, a container whose init is orlop-vm.
 * argv is {VM_PROGRAM}, plus "exec" for an exec. VM_SPEC_FD is a memfd with the VmOrder or KeeperExec, followed by the
 * descriptors that it names. The read-only root has VM_PROGRAM (0711, to prevent tracing), QEMU's files at their
 * host paths, /proc, /dev and a tmpfs at VM_RUN. The exit code is the workload's (128 + signal), or VM_EXIT_FAILED
 * with the cause in VmReport. tests/bench/vm measures the overhead. */
#ifndef ORLOP_VM_VM_H
#define ORLOP_VM_VM_H

#include <stdint.h>

#include "proto/base/err.h"

#define VM_PROGRAM "/orlop-vm"
#define VM_RUN "/run"
#define VM_MEMORY_DIR "/memory" /* optional: a tmpfs with huge pages, for the guest's memory */
#define VM_SAVE_SOCKET VM_RUN "/save.sock"
#define EXECS_SOCKET VM_RUN "/exec.sock"
#define VM_QEMU "/usr/bin/qemu-system-x86_64"
#define VM_PORT_NAME "orlop.control" /* as the guest finds it */

enum {
    VM_SPEC_FD = 3,
    VM_EXIT_FAILED = 125,

    /* To the jail's first process: kill the workload, and write what its file systems still hold.
     * SIGKILL is a power cut. Other signals are the workload's. */
    VM_SIGNAL_KILL = 64,

    VM_QEMU_MAJOR_MIN = 7, /* supports the options used */

    VM_TRANSLATED_MIB = 64, /* emulated: room for translated code, which fills */
    VM_MONITOR_MIB = 48,    /* QEMU's own, orlop-vm */
    VM_CPU_MIB = 4,         /* stacks and buffers of each processor */
    VM_TEMPLATE_MIB = 160,  /* more for the jail that leaves a template (template_cache.h) */
    VM_MEMORY_MIN_MIB = 128,
    VM_CPUS_MAX = 64,
    VM_DEVICES_MAX =
        22, /* disks and networks; of QEMU's 24 slots, the control port and balloon use two */
};

/* A client of EXECS_SOCKET sends a memfd with a KeeperExec and its three streams, then EXEC_SIGNAL or EXEC_RESIZE. It
 * receives EXEC_FAILED, or EXEC_ENDED after all output. For a port, EXEC_CONNECTED precedes the output. A disconnect
 * kills the process. Early clients wait for the workload to start. */
enum exec_kind { EXEC_UNSET, EXEC_SIGNAL, EXEC_RESIZE, EXEC_FAILED, EXEC_ENDED, EXEC_CONNECTED };
struct exec_packet {
    uint32_t kind;     /* enum exec_kind */
    uint32_t value[2]; /* signal; rows and columns; errno; wait status */
    char text[ERR_TEXT_MAX];
};

/* Memory snapshots over VM_SAVE_SOCKET. The agent connects and gets a response once the workload is frozen. It sends
 * a byte with the empty VM_SAVED_FILES, and gets a response once they are written and consistent with the disks. The
 * workload resumes on disconnect. If the byte is VM_SAVE_HOLD, it resumes only at the next exec or signal, or after
 * VM_SAVE_HOLD_MS, so that it does not act twice if the VM is replaced by its copy. */
enum { VM_SAVE_HOLD = 'h', VM_SAVE_HOLD_MS = 120000 };
#define VM_SAVED_FILES                                                                             \
    { "facts", "state", "memory" }
#define VM_SAVED_TREE                                                                              \
    "tree" /* beside them in a sandbox's directory: the digest of their snapshot tree */
enum { VM_SAVED_FACTS, VM_SAVED_STATE, VM_SAVED_MEMORY, VM_SAVED__COUNT };
struct vm_save_response {
    uint32_t failed;
    char why[ERR_TEXT_MAX];
};

/* Memory overhead beyond the guest's memory and its page tables, for the cgroup limit. */
static inline uint64_t vm_overhead_bytes(uint32_t cpus, bool emulated) {
    uint64_t mib = VM_MONITOR_MIB + (uint64_t) VM_CPU_MIB * cpus;
    return (mib + (emulated ? VM_TRANSLATED_MIB : 0)) << 20;
}

#endif

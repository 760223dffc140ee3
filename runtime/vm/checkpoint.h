// SPDX-License-Identifier: Apache-2.0
/* Saves and restores a running micro-VM as three snapshot files. Only QEMU reads `state`. `memory` holds file-backed
 * guest memory; otherwise `state` includes it. `facts` lists properties that must match on restore, and is never
 * used as configuration. */
#ifndef ORLOP_RUNTIME_VM_CHECKPOINT_H
#define ORLOP_RUNTIME_VM_CHECKPOINT_H

#include "vm.h"
#include "vmm.h"

struct saved_machine {
    const struct vmm_ops *vmm;
    struct vmm_monitor *monitor;
    const Orlop__VmOrder *order; /* the VM spec */
    int memory;                  /* the file that it has its memory in; -1: none */
};

/* The size limit of M's state. Without a memory file it includes each page, with a header of eight bytes. */
static inline uint64_t vm_checkpoint_state_max(const struct saved_machine *m) {
    uint64_t bytes = m->memory < 0 ? m->order->memory_bytes : 0;
    return VMM_STATE_MAX + bytes + bytes / 256;
}

/* The VM stays paused whatever the result. A disconnect on ASKER cancels the save. */
must_use int vm_checkpoint_write(const struct saved_machine *m,
                                 const int files[static VM_SAVED__COUNT], int asker,
                                 struct err *err);
/* Loads order.saved into a newly started QEMU and resumes it. -ESTALE if it is incompatible. */
must_use int vm_checkpoint_load(const struct saved_machine *m, struct err *err);

#endif

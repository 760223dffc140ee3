// SPDX-License-Identifier: Apache-2.0
/* Starts one guest with the real orlop-vm and QEMU, measures it and stops it. The guest is trusted and has no network,
 * so it needs no jail and no running agent. Single-threaded; blocks until orlop-vm's own timeouts. */
#ifndef ORLOP_VM_CHECK_TRIAL_H
#define ORLOP_VM_CHECK_TRIAL_H

#include "runtime/vm/boot.h"
#include "workload.h"

enum { TRIAL_GUEST_MIB = 256 };

/* All descriptors must be above VM_SPEC_FD. */
struct trial_setup {
    bool emulated;
    struct vm_boot boot;
    int disk;
    int template_memory, template_state;
};

enum trial_kind { TRIAL_COLD, TRIAL_MAKE_TEMPLATE, TRIAL_WARM };

struct trial {
    struct guest_facts guest;
    bool clock_is_right;
    int64_t start_ms; /* from the exec of orlop-vm to the workload's first output */
    /* Of orlop-vm and QEMU, without the guest's memory; 0: unknown. */
    uint64_t own_kib;  /* anonymous memory and page tables */
    uint64_t file_kib; /* mapped programs and boot files, which all micro-VMs share */
};

must_use int trial_run(const struct trial_setup *s, enum trial_kind kind, struct trial *ret,
                       struct err *err);

#endif

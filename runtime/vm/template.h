// SPDX-License-Identifier: Apache-2.0
/* VM templates, which let a micro-VM skip booting. A booted VM's memory and state are copied to two memfds of the
 * agent, and sealed before any workload runs. Later VMs copy that memory (30 ms for 90 MiB) while QEMU starts. A
 * private mapping would instead grow the template on each first touch, charged to that VM. */
#ifndef ORLOP_VM_TEMPLATE_H
#define ORLOP_VM_TEMPLATE_H

#include <sys/types.h>

#include "sparse_copy.h"
#include "vmm.h"

/* Creates an empty file for the guest's memory, or opens the shared one. The caller owns it; -1 if none is needed. */
must_use int template_memory(const Orlop__VmOrder *order, int *ret, struct err *err);

/* Saves the VM into template T and resumes it. If only the copy fails, T stays unsealed and no error is returned. */
must_use int template_make(const struct vmm_ops *vmm, struct vmm_monitor *monitor,
                           const Orlop__VmTemplate *t, int memory, struct err *err);

/* Loads T into the VM and resumes it. QEMU may still be starting during the copy. */
must_use int template_restore_vm(const struct vmm_ops *vmm, struct vmm_monitor *monitor,
                                 const Orlop__VmTemplate *t, int memory, struct err *err);

/* Marks T as bad after a clone failed, so that the agent stops using it. */
void template_invalidate(const Orlop__VmTemplate *t);

#endif

// SPDX-License-Identifier: Apache-2.0
/* runtime/vm/template.h - machines that need not boot, since they begin as a copy of one that has.
 *
 * Role     a machine that has said hello, and knows of no workload yet, is copied on the way: its memory and its
 *          state go into two memfds of the agent's, which are sealed before anything of a workload runs. A later
 *          machine gets a copy of that memory, 30 ms for 90 MiB, while its monitor starts. (Mapped privately it would
 *          be shared, but each page that a copy touches for the first time would fill the template, too, at the
 *          expense of whoever did it.)
 * Thread   [orlop-vm]
 * See      order.template; the guest looks for its disks and links, and gets its time, entropy and names, at its start
 */
#ifndef ORLOP_VM_TEMPLATE_H
#define ORLOP_VM_TEMPLATE_H

#include <sys/types.h>

#include "vmm.h"

/* *RET is the file that ORDER's machine has its memory in, the caller's, and empty. -1: none. */
must_use int template_memory(const Orlop__VmOrder *order, int *ret, struct err *err);

/* Copy the machine of MONITOR, whose memory is MEMORY, into the order's template. It goes on after that. When only
 * the copy failed the template stays unsealed, and that is all: the failures that are told are the machine's. */
must_use int template_make(const struct vmm_ops *vmm, struct vmm_monitor *monitor,
                           const Orlop__VmTemplate *t, int memory, struct err *err);

/* The machine of MONITOR, whose memory is MEMORY, becomes a copy, and runs. The monitor may have just been started: it
 * makes itself ready while the memory is copied. */
must_use int template_use(const struct vmm_ops *vmm, struct vmm_monitor *monitor,
                          const Orlop__VmTemplate *t, int memory, struct err *err);

/* TO, which is empty, becomes the first SIZE bytes of FROM, with holes where those have nothing. */
must_use int template_copy_data(int from, int to, off_t size);

/* A copy of it did not live: the agent hands it to nobody else. */
void template_condemn(const Orlop__VmTemplate *t);

#endif

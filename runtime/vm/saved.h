// SPDX-License-Identifier: Apache-2.0
/* runtime/vm/saved.h - a machine with its workload, in three files of a snapshot.
 *
 * Role     `state` is the monitor's, and only a monitor reads it. `memory` has the guest's where that lies in a file, else `state` has.
 *          `facts` has a line for each thing that must be the same for it to go on; it is compared, and says how nothing is run.
 * Thread   [orlop-vm]
 */
#ifndef ORLOP_VM_SAVED_H
#define ORLOP_VM_SAVED_H

#include "vm.h"
#include "vmm.h"

struct saved_machine {
    const struct vmm_ops *vmm;
    struct vmm_monitor *monitor;
    const Orlop__VmOrder *order;
    int memory; /* the file that it has its memory in; -1: none */
};

/* It stays stopped, whatever this returns. ASKER calls it off by hanging up. */
must_use int saved_write(const struct saved_machine *m, const int files[static VM_SAVED__COUNT],
                         int asker, struct err *err);
/* Its monitor has just been started. It becomes the order's `saved`, and runs. -ESTALE: the facts are others. */
must_use int saved_load(const struct saved_machine *m, struct err *err);

#endif

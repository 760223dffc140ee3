// SPDX-License-Identifier: Apache-2.0
/* Starts the sandboxed virtual machine monitor (QEMU) from orlop-vm. */
#ifndef ORLOP_VM_LAUNCH_H
#define ORLOP_VM_LAUNCH_H

#include <sys/types.h>

#include "vmm.h"

struct launched {
    pid_t pid;
    int control, monitor, console; /* our ends, non-blocking */
    int errors;                    /* what it writes on stdout and stderr */
    int memory;                    /* the guest's, when it lies in a file (template.h); else -1 */
};

/* On success all in RET is the caller's. */
must_use int launch(const struct vmm_ops *vmm, const Orlop__VmOrder *order, struct launched *ret,
                    struct err *err);

#endif

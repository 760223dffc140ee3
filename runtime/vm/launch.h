// SPDX-License-Identifier: Apache-2.0
/* Starts the sandboxed virtual machine monitor (QEMU) and its disk servers from orlop-vm. */
#ifndef ORLOP_VM_LAUNCH_H
#define ORLOP_VM_LAUNCH_H

#include <sys/types.h>

#include "vm.h"
#include "vmm.h"

struct launched {
    pid_t pid;
    int control, monitor, console; /* our ends, non-blocking */
    int errors;                    /* what it writes on stdout and stderr */
    int memory;                    /* the guest's, when it lies in a file (template.h); else -1 */
    pid_t servers[VM_DEVICES_MAX]; /* per disk: its server (nbd.h), or 0 */
};

/* On success all in RET is the caller's. */
must_use int launch(const struct vmm_ops *vmm, const Orlop__VmOrder *order, struct launched *ret,
                    struct err *err);

/* Kills and reaps the processes that remain, and closes L's descriptors. Idempotent. */
void launch_stop(struct launched *l);

/* Call for each reaped child. Returns whether it was a disk server. */
bool launch_forget_nbd_server(struct launched *l, pid_t pid);

#endif

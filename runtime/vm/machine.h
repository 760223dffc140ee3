// SPDX-License-Identifier: Apache-2.0
/* runtime/vm/machine.h - one micro-VM, from its order to its end.
 *
 * Role     the loop of orlop-vm: guest, monitor, console, signals, streams, execs.
 * Thread   one.
 * Limits   each phase but RUNNING has a deadline; what is kept for the guest: relay.h, session.h.
 */
#ifndef ORLOP_VM_MACHINE_H
#define ORLOP_VM_MACHINE_H

#include "vmm.h"

/* Runs ORDER to its end, and tells the agent of it in the order's report. The code to exit with. The caller
 * is the first process of the jail, alone in it but for execs, which come by SOCKET. Closes descriptors 0 to 2. */
int machine_run(const struct vmm_ops *vmm, const Orlop__VmOrder *order, const char *socket,
                const char *save_socket);

#endif

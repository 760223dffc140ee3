// SPDX-License-Identifier: Apache-2.0
/* The single-threaded main loop of orlop-vm, which runs one micro-VM. Every phase except RUNNING has a timeout. */
#ifndef ORLOP_VM_MACHINE_H
#define ORLOP_VM_MACHINE_H

#include "vmm.h"

/* Runs the VM that ORDER specifies, writes its report and returns the exit code. The caller must be its container's
 * init. Execs arrive on SOCKET. Closes descriptors 0 to 2. */
int machine_run(const struct vmm_ops *vmm, const Orlop__VmOrder *order, const char *socket,
                const char *save_socket);

#endif

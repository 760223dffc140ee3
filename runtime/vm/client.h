// SPDX-License-Identifier: Apache-2.0
/* `orlop-vm exec`: the host-side proxy for a process in the guest. */
#ifndef ORLOP_VM_CLIENT_H
#define ORLOP_VM_CLIENT_H

/* Returns the process's exit code, or 126 or 127 if it could not start. */
int client_run_exec(const char *socket);

#endif

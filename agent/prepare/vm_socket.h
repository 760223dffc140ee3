// SPDX-License-Identifier: Apache-2.0
/* Connects to the sockets in a running micro-VM's jail (runtime/vm/vm.h). Nothing here waits. Event loop only. */
#ifndef ORLOP_AGENT_PREPARE_VM_SOCKET_H
#define ORLOP_AGENT_PREPARE_VM_SOCKET_H

#include "agent/prepare/microvm_task.h"

/* Returns an O_PATH descriptor of the socket PATH. -ENOENT: the jail has none. */
must_use int vm_socket_open_path_in_jail(const struct task *t, const char *path, struct err *err);
/* Returns a non-blocking connection to it. */
must_use int vm_socket_connect(const struct paths *p, const struct task *t, const char *path,
                               struct err *err);
/* Requests a connection to PORT of the guest. *RET_EXEC then receives an exec_packet with the result, and *RET_DATA
 * carries the data until *RET_EXEC is closed. */
must_use int vm_socket_connect_guest_port(const struct paths *p, const struct task *t,
                                          uint16_t port, int *ret_exec, int *ret_data,
                                          struct err *err);

#endif

// SPDX-License-Identifier: Apache-2.0
/* Creates a container's user namespace, and the namespaces that it must own. Only a single-threaded process can do
 * that, and it cannot return, so `orlop-mount namespaces` does. Thread-safe; blocks. */
#ifndef ORLOP_RUNTIME_MOUNT_NAMESPACES_H
#define ORLOP_RUNTIME_MOUNT_NAMESPACES_H

#include <stdint.h>

#include "proto/platform/helper.h"

enum { NAMESPACE_NETWORK, NAMESPACE_IPC, NAMESPACE_UTS, NAMESPACES };

/* Returns the user namespace, while H goes on to create the others. FIRST: see runtime/linux/userns.h. SHARED is a user
 * namespace of that range to use (borrowed), or negative for a new one. The caller stops H in any case. */
must_use int namespaces_create_userns(struct helper *h, uint32_t first, int shared,
                                      struct err *err);
/* Waits for the others. On success the caller owns the descriptors in RET. */
must_use int namespaces_receive_net_ipc_uts(const struct helper *h, int ret[static NAMESPACES],
                                            struct err *err);
/* Whether the kernel permits a user namespace, and id-mapped overlay layers in DIRECTORY. */
must_use int namespaces_check_idmap_support(const char *directory, struct err *err);

/* The helper's main function. */
int namespaces_serve(int control);

#endif

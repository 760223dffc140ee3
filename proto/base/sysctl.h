// SPDX-License-Identifier: Apache-2.0
/* The sysctls that a container may set without affecting the node. Shared by the Compose loader, validation and
 * container setup. */
#ifndef ORLOP_PROTO_BASE_SYSCTL_H
#define ORLOP_PROTO_BASE_SYSCTL_H

#include <string.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"

/* True if NAME belongs to a network or IPC namespace (including mqueue) that is not the host's. */
static inline bool sysctl_is_namespaced(const char *name, bool host_network, bool host_ipc) {
    static const char *const ipc[] = {"kernel.msgmax", "kernel.msgmnb",         "kernel.msgmni",
                                      "kernel.sem",    "kernel.shmall",         "kernel.shmmax",
                                      "kernel.shmmni", "kernel.shm_rmid_forced"};
    static const char letters[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-.";
    if (strspn(name, letters) != strlen(name) || strlen(name) > 200) return false;
    if (str_starts(name, "net.")) return !host_network;
    if (str_starts(name, "fs.mqueue.")) return !host_ipc;
    for (size_t i = 0; i < array_len(ipc); i++)
        if (str_eq(name, ipc[i])) return !host_ipc;
    return false;
}

#endif

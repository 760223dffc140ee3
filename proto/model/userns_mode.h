// SPDX-License-Identifier: Apache-2.0
/* Which services run in a user namespace. Pure. */
#ifndef ORLOP_PROTO_MODEL_USERNS_MODE_H
#define ORLOP_PROTO_MODEL_USERNS_MODE_H

#include "proto/base/str.h"
#include "proto/model/microvm.h"

/* Service.userns_mode for `userns_mode: auto`. Nodes of earlier releases refuse to start such a service. */
#define USERNS_MODE_PRIVATE "private"

/* A micro-VM has its own kernel's users, so the setting does not apply to it. */
static inline bool userns_wanted(const Orlop__Service *s) {
    return *s->userns_mode && !microvm_wanted(s);
}

/* A setting of S that needs the host's root, as written in a Compose file; NULL: none. */
static inline const char *userns_conflict(const Orlop__Service *s) {
    if (s->privileged) return "privileged";
    if (str_eq(s->network_mode, "host")) return "network_mode: host";
    if (str_eq(s->pid_mode, "host")) return "pid: host";
    if (str_eq(s->ipc_mode, "host")) return "ipc: host";
    return s->n_device_requests ? "gpus" : NULL;
}

#endif

// SPDX-License-Identifier: Apache-2.0
/* Namespace sharing between services. Replica N joins the namespaces of replica N of the other service: it runs on
 * the same node, starts after it, and restarts with it. The functions are pure. */
#ifndef ORLOP_PROTO_MODEL_SHARED_NS_H
#define ORLOP_PROTO_MODEL_SHARED_NS_H

#include <string.h>

#include "manifest.pb-c.h"

enum { SHARED_NS_MAX = 3 };

/* Lists the services whose namespaces S joins, and returns the count. Names are borrowed and may repeat. */
static inline size_t shared_ns_services(const Orlop__Service *s,
                                        const char *ret[static SHARED_NS_MAX]) {
    const char *const all[SHARED_NS_MAX] = {s->network_of, s->pid_of, s->ipc_of};
    size_t n = 0;
    for (size_t i = 0; i < SHARED_NS_MAX; i++)
        if (*all[i]) ret[n++] = all[i];
    return n;
}

/* `network_mode`, `pid_mode` and `ipc_mode` can name another app's container by full ID. That container must be
 * running. The joining one starts on the same node, and is not restarted with it. */
#define SHARED_NS_CONTAINER "container:"

/* Returns the container ID in MODE, or NULL. */
static inline const char *shared_ns_container(const char *mode) {
    size_t n = strlen(SHARED_NS_CONTAINER);
    return *mode && strncmp(mode, SHARED_NS_CONTAINER, n) == 0 ? mode + n : NULL;
}

/* Returns the first container ID that S names, or NULL. */
static inline const char *shared_ns_any_container(const Orlop__Service *s) {
    const char *id = shared_ns_container(s->network_mode);
    if (!id) id = shared_ns_container(s->pid_mode);
    return id ? id : shared_ns_container(s->ipc_mode);
}

/* True if S has SYS_PTRACE without being privileged (check_shared_ns.c). */
bool shared_ns_may_trace(const Orlop__Service *s);

#endif

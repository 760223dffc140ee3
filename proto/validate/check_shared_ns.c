// SPDX-License-Identifier: Apache-2.0
/* Validates namespace sharing between services. */
#include <errno.h>

#include "check_service.h"
#include "proto/base/str.h"
#include "proto/model/autoscale.h"
#include "proto/model/microvm.h"
#include "proto/model/shared_ns.h"
#include "proto/platform/os_names.h"

/* That gives the order of starts and stops, on every node and after a reboot. */
static bool needs(const Orlop__Service *s, const char *other) {
    for (size_t i = 0; i < s->n_depends_on; i++)
        if (str_eq(s->depends_on[i]->service, other)) return !s->depends_on[i]->optional;
    return false;
}

static int check_one(const struct check_refs *refs, const Orlop__Service *s, const char *other,
                     const char *what, struct err *err) {
    const Orlop__Service *o = map_get(&refs->services, other);
    if (!*other) return 0;
    if (!o)
        return err_say(err, -EINVAL, "it shares the %s of %.80s, which is not a defined service",
                       what, other);
    if (!needs(s, other))
        return err_say(err, -EINVAL, "it shares the %s of %s, but does not depend on it", what,
                       other);
    if (microvm_wanted(o) && !refs->kept)
        return err_say(err, -EINVAL, "it shares the %s of %s, which is in a micro-VM", what, other);
    uint32_t least = o->autoscale ? autoscale_within(o, 0) : o->replicas;
    if (s->replicas > least)
        return err_say(err, -EINVAL,
                       "it shares the %s of %s per replica, but has %u replicas while %s has %u",
                       what, other, s->replicas, other, least);
    return 0;
}

/* A capability has many spellings: cap_sys_ptrace, too. */
bool shared_ns_may_trace(const Orlop__Service *s) {
    uint64_t trace, bits;
    if (os_capability("SYS_PTRACE", &trace, NULL) < 0) return false;
    for (size_t i = 0; i < s->n_cap_add && !s->privileged; i++)
        if (os_capability(s->cap_add[i], &bits, NULL) == 0 && bits & trace) return true;
    return false;
}

/* A start in a PID namespace that exists is seen by who runs there, and has all rights at first: to
 * trace it is the way to the node. A debugger beside what it looks at starts last, and is fine. */
static int check_tracers(const struct check_refs *refs, const Orlop__Service *s, struct err *err) {
    const char *name;
    void *value;
    for (size_t i = 0; *s->pid_of && map_next(&refs->tracers, &i, &name, &value);) {
        const Orlop__Service *o = value;
        bool there = str_eq(name, s->pid_of) || str_eq(o->pid_of, s->pid_of);
        bool before = o != s || (s->update && s->update->start_first);
        if (there && before)
            return err_say(err, -EINVAL,
                           "%s has SYS_PTRACE in the shared PID namespace, and could hijack this "
                           "container as it starts",
                           name);
    }
    return 0;
}

int check__joins(const struct check_refs *refs, const Orlop__Service *s, struct err *err) {
    const Orlop__Service *net = map_get(&refs->services, s->network_of),
                         *pid = map_get(&refs->services, s->pid_of),
                         *ipc = map_get(&refs->services, s->ipc_of);
    int r = check_one(refs, s, s->network_of, "network", err);
    if (r == 0) r = check_one(refs, s, s->pid_of, "PID namespace", err);
    if (r == 0) r = check_one(refs, s, s->ipc_of, "IPC namespace", err);
    if (r == 0 && !refs->kept) r = check_tracers(refs, s, err);
    if (r < 0) return r;
    if (*s->network_of && (*s->network_mode || s->n_networks || s->n_ports))
        return err_say(err, -EINVAL,
                       "it shares the network of %s, so it cannot have its own networks or ports",
                       s->network_of);
    if ((*s->pid_of && *s->pid_mode) || (*s->ipc_of && (*s->ipc_mode || s->shm_size_bytes)))
        return err_say(err, -EINVAL, "a shared namespace cannot have its own mode or shm_size");
    /* Whose namespace it is has one of its own: the way there is one step. */
    if ((net && (*net->network_of || *net->network_mode)) ||
        (pid && (*pid->pid_of || *pid->pid_mode)) || (ipc && (*ipc->ipc_of || *ipc->ipc_mode)))
        return err_say(err, -EINVAL,
                       "cannot share the namespace of a service that has none of its own");
    return 0;
}

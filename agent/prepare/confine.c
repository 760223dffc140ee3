// SPDX-License-Identifier: Apache-2.0
#include "agent/prepare/confine.h"

#include "agent/prepare/apparmor.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/model/microvm.h"
#include "proto/model/tenant.h"
#include "proto/model/userns_mode.h"
#include "runtime/container/prepare.h"

/* Privileged is all that this machine can give, less what the service itself drops. */
int confine_caps(const Orlop__Service *s, uint64_t *ret, struct err *err) {
    const char *every[] = {"ALL"};
    const char *const *add = s->privileged ? every : s->cap_add;
    return prepare_caps(add, s->privileged ? 1 : s->n_cap_add, s->cap_drop, s->n_cap_drop, ret,
                        err);
}

int confine_filter(const char *app, const Orlop__Service *s, uint64_t capabilities, int *ret,
                   struct err *err) {
    *ret = -1;
    if (s->seccomp_unconfined || (s->privileged && !s->seccomp_profile)) return 0;
    int fd = s->seccomp_profile ? prepare_seccomp_profile(s->seccomp_profile, capabilities, err)
                                : prepare_seccomp(capabilities, err);
    if (fd >= 0 && s->resources && s->resources->root_bytes) {
        auto_fd int whole = fd;
        fd = prepare_seccomp_in_project(whole, err);
    }
    /* A guest's pipes and queues are those of its own kernel. */
    if (fd >= 0 && tenant_of(app).set && !microvm_wanted(s)) {
        auto_fd int whole = fd;
        fd = prepare_seccomp_of_tenant(whole, err);
    }
    if (fd < 0) return err_wrap(err, fd, "seccomp profile");
    *ret = fd;
    return 0;
}

bool confine_no_new_privs(const Orlop__Service *s) {
    return !s->new_privileges && !s->privileged;
}

int confine_exec(const char *app, const Orlop__Service *s, bool privileged, Orlop__KeeperExec *e,
                 int *ret_filter, struct err *err) {
    Orlop__Service as = *s; /* shallow */
    as.privileged = s->privileged || privileged;
    int r = confine_caps(&as, &e->capabilities, err);
    if (r < 0) return r;
    e->no_new_privs = confine_no_new_privs(&as);
    e->apparmor = apparmor_profile_of(app, s);
    e->user_namespace = userns_wanted(s);
    e->extra_groups = s->group_add;
    e->n_extra_groups = s->n_group_add;
    e->extra_group_names = s->group_names;
    e->n_extra_group_names = s->n_group_names;
    /* The filter also confines the relay in a micro-VM's jail. A guest whose workload has no filter ignores it. */
    if (s->privileged && microvm_wanted(s)) {
        as.privileged = false;
        return confine_filter(app, &as, 0, ret_filter, err);
    }
    return confine_filter(app, &as, e->capabilities, ret_filter, err);
}

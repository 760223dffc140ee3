// SPDX-License-Identifier: Apache-2.0
#include "cgroup_name.h"

#include <stdio.h>

#include "agent/store/store.h"
#include "proto/identity/container_id.h"
#include "runtime/base/str.h"
#include "runtime/container/cgroup.h"
#include "runtime/keeper/records.h"

static void search(const struct paths *p, const char *sandbox, char buf[static CGROUP_NAME_MAX]) {
    struct strv all = {0};
    size_t len = strlen(sandbox);
    (void) !cgroup_list(p->cgroup, &all); /* what is not found now is a stray later */
    for (size_t i = 0; i < all.n; i++)
        if (str_starts(all.v[i], sandbox) && all.v[i][len] == '-')
            snprintf(buf, CGROUP_NAME_MAX, "%s", all.v[i]);
    strv_fini(&all);
}

const char *cgroup_name_of(const struct paths *p, const char *sandbox, const Orlop__TaskSpec *task,
                           char buf[static CGROUP_NAME_MAX]) {
    char id[CONTAINER_ID_MAX];
    size_t len = (size_t) snprintf(buf, CGROUP_NAME_MAX, "%s", sandbox);
    /* The keeper's records have room for both while a sandbox's numbers have 26 digits together. */
    if (len + sizeof id >= RECORD_CGROUP_MAX || cgroup_exists(p->cgroup, sandbox)) return buf;
    if (task)
        snprintf(buf + len, CGROUP_NAME_MAX - len, "-%s",
                 container_id_of(*task->root ? task->root : task->task, id));
    else
        search(p, sandbox, buf);
    return buf;
}

const char *cgroup_name_of_task(const struct paths *p, const struct task *t,
                                char buf[static CGROUP_NAME_MAX]) {
    char sandbox[TASK_SANDBOX_MAX];
    task_sandbox_name(t->id, t->boot, t->attempt, sandbox);
    return cgroup_name_of(p, sandbox, t->st ? t->st->spec : NULL, buf);
}

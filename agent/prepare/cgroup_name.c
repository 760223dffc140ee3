// SPDX-License-Identifier: Apache-2.0
#include "cgroup_name.h"

#include <stdio.h>

#include "agent/store/store.h"
#include "proto/base/str.h"
#include "proto/identity/container_id.h"
#include "proto/model/microvm.h"
#include "proto/model/tenant.h"
#include "runtime/container/cgroup.h"
#include "runtime/keeper/records.h"

enum { GROUP_DIGITS = 12 };

static void find_by_sandbox(const struct paths *p, const char *sandbox,
                            char buf[static CGROUP_NAME_MAX]) {
    struct strv all = {0};
    size_t len = strlen(sandbox);
    (void) cgroup_list(p->cgroup, &all); /* a cgroup missed here is later treated as a stray */
    for (size_t i = 0; i < all.n; i++)
        if (str_starts(all.v[i], sandbox) && all.v[i][len] == '-')
            snprintf(buf, CGROUP_NAME_MAX, "%s", all.v[i]);
    strv_fini(&all);
}

/* The full container ID fits the keeper's record if the numbers in the sandbox name have at most 26
 * digits in total, or 13 in a tenant's group. */
static void format_name(const char *sandbox, const Orlop__TaskSpec *task, bool in_group,
                        char buf[static CGROUP_NAME_MAX]) {
    char id[CONTAINER_ID_MAX], hash[CONTAINER_ID_MAX], tenant[TENANT_FULL_MAX];
    int room = RECORD_CGROUP_MAX - (int) sizeof "-" - (int) strlen(sandbox);
    container_id_of(*task->root ? task->root : task->task, id);
    if (in_group && tenant_of(task->app).set && !(task->spec && microvm_wanted(task->spec))) {
        room -= 1 + GROUP_DIGITS;
        container_id_of(tenant_beside(task->app, "", tenant), hash);
        snprintf(buf, CGROUP_NAME_MAX, "%s-%.*s@%.*s", sandbox, room > 0 ? room : 0, id,
                 GROUP_DIGITS, hash);
    } else if (room >= (int) strlen(id)) {
        snprintf(buf, CGROUP_NAME_MAX, "%s-%s", sandbox, id);
    } else {
        snprintf(buf, CGROUP_NAME_MAX, "%s", sandbox);
    }
}

void cgroup_name_format(const char *sandbox, const Orlop__TaskSpec *task,
                        char buf[static CGROUP_NAME_MAX]) {
    format_name(sandbox, task, true, buf);
}

const char *cgroup_name_find_existing(const struct paths *p, const char *sandbox,
                                      const Orlop__TaskSpec *task,
                                      char buf[static CGROUP_NAME_MAX]) {
    snprintf(buf, CGROUP_NAME_MAX, "%s", sandbox);
    if (cgroup_exists(p->cgroup, sandbox)) return buf;
    if (!task) {
        find_by_sandbox(p, sandbox, buf);
        return buf;
    }
    format_name(sandbox, task, false, buf);
    if (tenant_of(task->app).set && !cgroup_exists(p->cgroup, buf))
        format_name(sandbox, task, true, buf);
    return buf;
}

const char *cgroup_name_of_task(const struct paths *p, const struct task *t,
                                char buf[static CGROUP_NAME_MAX]) {
    char sandbox[TASK_SANDBOX_MAX];
    task_sandbox_name(t->id, t->boot, t->attempt, sandbox);
    return cgroup_name_find_existing(p, sandbox, t->st ? t->st->spec : NULL, buf);
}

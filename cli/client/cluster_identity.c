// SPDX-License-Identifier: Apache-2.0
#include "cluster_identity.h"

#include <errno.h>
#include <inttypes.h>

#include "proto/base/mem.h"

static const Orlop__Empty no_arguments = ORLOP__EMPTY__INIT;

static void add_name_and_timestamp(struct strv *marks, const char *name, int64_t unix_ms) {
    char *mark = need(mem_printf("%" PRId64 " %s", unix_ms, name));
    str_make_printable(mark, "");
    ensure(strv_take(marks, mark) == 0);
}

static int wrong_cluster(struct err *err) {
    return err_say(
        err, -EXDEV,
        "its Orlop is not in this context's cluster; to use it anyway, create a new context");
}

/* A scheduler lists the members even without a leader. The command itself retries transient errors. */
static int check_is_scheduler(struct client *c, struct arena *a, struct err *err) {
    const Orlop__MemberListAnswer *list;
    int r = client_try(c, ORLOP__METHOD__MEMBER_LIST, &no_arguments, a, &list, err);
    if (r < 0) return r == -EAGAIN || !bus_conn_is_up(client_conn(c)) ? 0 : r;
    const Orlop__Member *first = list->n_members ? list->members[0]->member : NULL;
    return first && *first->address ? 0 : wrong_cluster(err); /* a standalone node has none */
}

int cluster_identity_check(struct client *c, const struct strv *known, struct strv *ret_new,
                           struct err *err) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    auto_strv struct strv marks = {0};
    const Orlop__Cluster *m;
    if (client_try(c, ORLOP__METHOD__CLUSTER_SHOW, &no_arguments, &a, &m, err) < 0)
        return known->n ? check_is_scheduler(c, &a, err) : 0;
    for (size_t i = 0; i < m->n_cas; i++)
        add_name_and_timestamp(&marks, m->cas[i]->name, m->cas[i]->created_unix_ms);
    for (size_t i = 0; i < m->n_principals; i++)
        if (str_eq(m->principals[i]->role, "scheduler"))
            add_name_and_timestamp(&marks, m->principals[i]->name,
                                   m->principals[i]->joined_unix_ms);
    size_t common = 0;
    for (size_t i = 0; i < marks.n; i++) common += strv_has(known, marks.v[i]);
    if (known->n && !common) return wrong_cluster(err);
    for (size_t i = 0; common < marks.n && i < marks.n; i++)
        ensure(strv_add(ret_new, marks.v[i]) == 0);
    return 0;
}

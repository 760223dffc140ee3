// SPDX-License-Identifier: Apache-2.0
#include "containers.h"

#include <stdlib.h>

#include "cli/output/render.h"

static int by_name(const void *a, const void *b) {
    const Orlop__TaskInfo *const *x = a, *const *y = b;
    return strverscmp((*x)->name, (*y)->name);
}

int containers_list(struct client *c, const struct containers_query *q, struct arena *a,
                    Orlop__TaskListAnswer **ret) {
    Orlop__TaskListRequest m = ORLOP__TASK_LIST_REQUEST__INIT;
    if (q->app) m.app = q->app;
    if (q->names) {
        m.services = q->names->operands;
        m.n_services = (size_t) q->names->n;
    }
    m.all = q->all;
    Orlop__TaskListAnswer *answer;
    int r = client_call(c, ORLOP__METHOD__TASK_LIST, &m, a, &answer);
    if (r) return r;
    Orlop__TaskListAnswer *list = *ret = answer;
    size_t n = 0;
    for (size_t i = 0; i < list->n_tasks; i++)
        if (render_is_current(list->tasks[i])) list->tasks[n++] = list->tasks[i];
    list->n_tasks = n;
    if (n) qsort(list->tasks, n, sizeof(void *), by_name);
    return 0;
}

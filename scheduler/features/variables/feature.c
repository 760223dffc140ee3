// SPDX-License-Identifier: Apache-2.0
/* The methods for the stored variables of apps (state/variables.h). */
#include <errno.h>
#include <stdlib.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/codec/list_limit.h"
#include "scheduler/api/write.h"
#include "scheduler/features/descriptors.h"
#include "scheduler/problems/limits.h"
#include "scheduler/state/rows.h"
#include "state/variables.h"

enum { LIST_BUDGET_BYTES = 64 << 20 };

static void change_variables(struct sched *s, struct bus_stream *stream,
                             const ProtobufCMessage *req) {
    Orlop__VariableChangeRequest r = *(const Orlop__VariableChangeRequest *) (const void *) req;
    pb_forget_unknown(&r.base); /* they would be stored without counting towards a limit */
    api__write(s, stream, ORLOP__ENTRY__WHAT_VARIABLE_CHANGE, &r.base, r.request);
}

static void send_values(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    const char *app = ((const Orlop__VariableRequest *) (const void *) req)->app;
    const Orlop__AppVariables *row = variables_find(&s->state, app);
    Orlop__AppVariables m = ORLOP__APP_VARIABLES__INIT;
    if (row) m = *row;
    m.app = app + (tenant_bare(app) - app);
    bus_respond_pb(stream, &m.base);
}

/* WANTED without a name after its tenant selects all apps of that tenant. */
static bool is_selected(const Orlop__AppVariables *m, const char *wanted) {
    return *tenant_bare(wanted) ? str_eq(m->app, wanted) : tenant_same(m->app, wanted);
}

static int compare_apps(const void *a, const void *b) {
    return strcmp((*(Orlop__AppVariables *const *) a)->app,
                  (*(Orlop__AppVariables *const *) b)->app);
}

static Orlop__VariableInfo *describe(const Orlop__AppVariables *m, const Orlop__Variable *v,
                                     struct arena *a) {
    Orlop__VariableInfo *info = pb_new(a, variable_info);
    if (!info) return NULL;
    info->app = m->app + (tenant_bare(m->app) - m->app);
    info->name = v->name;
    info->kind = v->file ? "file" : "variable";
    info->changed_unix_ms = v->changed_unix_ms;
    return info;
}

static int fill_list(const struct state *s, const char *wanted, struct arena *a,
                     Orlop__VariableList *list) {
    size_t n_rows, n_selected = 0, n_variables = 0;
    Orlop__AppVariables **rows = rows_list(a, &s->variables, &n_rows);
    if (!rows) return -ENOMEM;
    for (size_t i = 0; i < n_rows; i++) {
        if (!is_selected(rows[i], wanted)) continue;
        n_variables += rows[i]->n_variables;
        rows[n_selected++] = rows[i];
    }
    qsort(rows, n_selected, sizeof *rows, compare_apps);

    list->variables = arena_alloc(a, (n_variables + 1) * sizeof *list->variables);
    if (!list->variables) return -ENOMEM;
    for (size_t i = 0; i < n_selected; i++) {
        for (size_t k = 0; k < rows[i]->n_variables; k++) {
            Orlop__VariableInfo *info = describe(rows[i], rows[i]->variables[k], a);
            if (!info) return -ENOMEM;
            list->variables[list->n_variables++] = info;
        }
    }
    return 0;
}

static void send_list(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    const Orlop__VariableRequest *r = (const void *) req;
    Orlop__VariableList list = ORLOP__VARIABLE_LIST__INIT;
    SCOPED_ARENA(a, LIST_BUDGET_BYTES);
    if (fill_list(&s->state, r->app, &a, &list) < 0) {
        bus_fail(stream, -ENOMEM, "out of memory");
        return;
    }
    LIST_TRUNCATE(&list, variables, LIST_FIRST);
    bus_respond_pb(stream, &list.base);
}

static void report_limit(struct sched *s, const struct problem_sink *to) {
    static const struct limit_def limit = {"variable-size", "bytes of stored variables",
                                           "remove unused ones with `orlop env rm`"};
    const struct variables_usage u = variables_usage(&s->state, "");
    limit_check_shared(to, &limit, (struct limit_usage){u.all, VARIABLES_CLUSTER_BYTES},
                       u.of_tenants);
}

static const struct method_binding methods[] = {
    {ORLOP__VARIABLE_METHOD__VARIABLE_CHANGE, .handler = change_variables},
    {ORLOP__VARIABLE_METHOD__VARIABLE_LIST, .handler = send_list},
    {ORLOP__VARIABLE_METHOD__VARIABLE_VALUES, .handler = send_values},
    {0},
};

const struct feature variables_feature = {
    .methods = methods,
    .cluster_problems = report_limit,
};

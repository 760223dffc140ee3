// SPDX-License-Identifier: Apache-2.0
#include "inherited.h"

#include <errno.h>
#include <stdio.h>

#include "proto/model/preview.h"
#include "proto/validate/variables.h"
#include "scheduler/features/snapshots/state/pb_list.h"
#include "scheduler/features/variables/state/variables.h"
#include "scheduler/state/previews.h"
#include "scheduler/state/rows.h"

static Orlop__Variable *find_in(Orlop__Variable *const *list, size_t n, const Orlop__Variable *v) {
    for (size_t i = 0; i < n; i++)
        if (variable_compare(&list[i], &v) == 0) return list[i];
    return NULL;
}

static Orlop__Variable *find_stored(const struct state *s, const char *app,
                                    const Orlop__Variable *v) {
    const Orlop__AppVariables *row = variables_find(s, app);
    return row ? find_in(row->variables, row->n_variables, v) : NULL;
}

static bool is_shared(const struct state *s, const char *original, const Orlop__Variable *v) {
    const Orlop__PreviewSettings *m = state_preview_settings(s, original);
    return m && pb_list_has(m->shared, m->n_shared, v->name);
}

static void set_unless_set(Orlop__VariableChangeRequest *q, Orlop__Variable *v, struct arena *a) {
    if (!find_in(q->set, q->n_set, v)) PB_LIST_ADD(a, q, set, v);
}

static Orlop__Variable host_variable(char *host) {
    static char name[] = PREVIEW_HOST_VARIABLE;
    Orlop__Variable v = ORLOP__VARIABLE__INIT;
    v.name = name;
    v.value = host;
    return v;
}

int preview_variables_create(struct state *s, const char *original, char *app, char *host,
                             struct err *why) {
    char all[TENANT_FULL_MAX + sizeof PREVIEW_ALL_SUFFIX];
    Orlop__VariableChangeRequest q = ORLOP__VARIABLE_CHANGE_REQUEST__INIT;
    Orlop__Variable own = host_variable(host);
    SCOPED_ARENA(a, PB_LIST_BUDGET_BYTES);
    snprintf(all, sizeof all, "%s" PREVIEW_ALL_SUFFIX, original);
    q.app = app;

    /* In the order of precedence. */
    set_unless_set(&q, &own, &a);
    const Orlop__AppVariables *row = variables_find(s, all);
    for (size_t i = 0; row && i < row->n_variables; i++) set_unless_set(&q, row->variables[i], &a);
    row = variables_find(s, original);
    for (size_t i = 0; row && i < row->n_variables; i++)
        if (is_shared(s, original, row->variables[i])) set_unless_set(&q, row->variables[i], &a);
    return a.exhausted ? -ENOMEM : variables_change(s, &q, why);
}

int preview_variables_set_host(struct state *s, char *app, char *host, struct err *why) {
    Orlop__VariableChangeRequest q = ORLOP__VARIABLE_CHANGE_REQUEST__INIT;
    Orlop__Variable v = host_variable(host), *list[] = {&v};
    q.app = app;
    q.set = list;
    q.n_set = array_len(list);
    return variables_change(s, &q, why);
}

/* Copies the names that R removes, since their row is about to be replaced. */
static void list_removed(const struct state *s, const Orlop__VariableChangeRequest *r,
                         Orlop__VariableChangeRequest *ret, struct arena *a) {
    const Orlop__AppVariables *row = variables_find(s, r->app);
    for (size_t i = 0; row && i < row->n_variables; i++) {
        const Orlop__Variable *v = row->variables[i];
        const bool is_removed = r->all || find_in(r->remove, r->n_remove, v);
        if (!is_removed || find_in(r->set, r->n_set, v)) continue;

        Orlop__Variable *name = pb_new(a, variable);
        if (!name || !(name->name = arena_strdup(a, v->name))) return;
        name->file = v->file;
        PB_LIST_ADD(a, ret, remove, name);
    }
}

/* A removed variable that the original shares returns to the original's value. */
static int change_preview(struct state *s, const Orlop__Preview *m,
                          const Orlop__VariableChangeRequest *change, struct err *why) {
    Orlop__VariableChangeRequest q = ORLOP__VARIABLE_CHANGE_REQUEST__INIT;
    SCOPED_ARENA(a, PB_LIST_BUDGET_BYTES);
    q.app = m->app;
    for (size_t i = 0; i < change->n_set; i++)
        if (!str_eq(change->set[i]->name, PREVIEW_HOST_VARIABLE))
            PB_LIST_ADD(&a, &q, set, change->set[i]);
    for (size_t i = 0; i < change->n_remove; i++) {
        Orlop__Variable *v = change->remove[i], *original = find_stored(s, m->original, v);
        if (str_eq(v->name, PREVIEW_HOST_VARIABLE)) continue;
        if (original && is_shared(s, m->original, v))
            PB_LIST_ADD(&a, &q, set, original);
        else if (find_stored(s, m->app, v))
            PB_LIST_ADD(&a, &q, remove, v);
    }
    return a.exhausted ? -ENOMEM : variables_change(s, &q, why);
}

int preview_variables_change_all(struct state *s, const Orlop__VariableChangeRequest *r,
                                 struct err *why) {
    char original[TENANT_FULL_MAX];
    Orlop__VariableChangeRequest change = ORLOP__VARIABLE_CHANGE_REQUEST__INIT;
    SCOPED_ARENA(a, PB_LIST_BUDGET_BYTES);
    snprintf(original, sizeof original, "%.*s", (int) (strlen(r->app) - strlen(PREVIEW_ALL_SUFFIX)),
             r->app);
    change.set = r->set;
    change.n_set = r->n_set;
    list_removed(s, r, &change, &a);
    int e = a.exhausted ? -ENOMEM : variables_change(s, r, why);
    if (e < 0) return e;

    /* One preview at its limit must not keep the change from the others. */
    map_each_while (e != -ENOMEM, const Orlop__Preview, m, &s->previews) {
        struct err refusal = {0};
        if (!str_eq(m->original, original) || str_eq(m->state, PREVIEW_REMOVING)) continue;
        const int one = change_preview(s, m, &change, &refusal);
        if (one < 0) e = err_say(why, one, "saved, but not for %s: %s", m->app, refusal.text);
    }
    return e;
}

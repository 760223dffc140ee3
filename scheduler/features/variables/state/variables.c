// SPDX-License-Identifier: Apache-2.0
#include "variables.h"

#include <stdlib.h>

#include "proto/base/mem.h"
#include "proto/model/preview.h"
#include "proto/validate/variables.h"
#include "scheduler/state/admission/app_access.h"
#include "scheduler/state/policy.h"
#include "scheduler/state/release/app_history.h"
#include "scheduler/state/rows.h"
#include "scheduler/state/shares.h"
#include "scheduler/state/state_feature.h"

enum {
    ROW_BUDGET = 8 << 20,
    VARIABLE_OVERHEAD = 128, /* the memory of an empty variable */
};

/* --- rows ------------------------------------------------------------------------------------ */

static size_t content_bytes(const Orlop__AppVariables *m) {
    size_t sum = 0;
    for (size_t i = 0; i < m->n_variables; i++) {
        const Orlop__Variable *v = m->variables[i];
        sum += strlen(v->name) + strlen(v->value) + strlen(v->expression) + v->data.len;
    }
    return sum;
}

static size_t charged_bytes(const Orlop__AppVariables *m) {
    if (!m || !m->n_variables) return 0;
    return VARIABLES_ROW_OVERHEAD + m->n_variables * VARIABLE_OVERHEAD + content_bytes(m);
}

struct variables_usage variables_usage(const struct state *s, const char *tenant) {
    struct variables_usage u = {0};
    map_each (Orlop__AppVariables, m, &s->variables) {
        const struct tenant_id owner = tenant_of(m->app);
        const size_t bytes = row_usage(m)->bytes;
        u.all += bytes;
        if (owner.set) u.of_tenants += bytes;
        if (owner.set && str_eq(owner.name, tenant)) u.of_tenant += bytes;
    }
    return u;
}

static void free_row(void *row) {
    const Orlop__AppVariables *m = row;
    for (size_t i = 0; m && i < m->n_variables; i++) {
        const Orlop__Variable *v = m->variables[i];
        explicit_bzero(str_writable(v->value), strlen(v->value));
        explicit_bzero(str_writable(v->expression), strlen(v->expression));
        if (v->data.len) explicit_bzero(v->data.data, v->data.len);
    }
    row_free(row);
}

/* M may borrow from the row that it replaces. */
static int put_row(struct state *s, const Orlop__AppVariables *m, struct err *why) {
    void *row, *old = map_get(&s->variables, m->app);
    int r = row_new(&m->base, ROW_BUDGET, "variables", &row, why);
    if (r < 0) return r;
    row_usage(row)->bytes = charged_bytes(m);
    r = map_set(&s->variables, m->app, row);
    free_row(r < 0 ? row : old);
    return r;
}

/* --- planning a change ----------------------------------------------------------------------- */

/* The row that a request results in. It borrows from the request and from the old row. */
struct planned_row {
    const Orlop__AppVariables *old;
    Orlop__AppVariables row;
    Orlop__Variable *stamped; /* copies of the new values, with their time */
    bool differs;
};

static void planned_row_fini(struct planned_row *c) {
    mem_free(c->row.variables);
    mem_free(c->stamped);
}

static const char *kind_of(const Orlop__Variable *v) {
    return v->file ? "file" : "variable";
}

static Orlop__Variable *find_sorted(Orlop__Variable *const *list, size_t n,
                                    const Orlop__Variable *v) {
    Orlop__Variable **found = n ? bsearch(&v, list, n, sizeof *list, variable_compare) : NULL;
    return found ? *found : NULL;
}

static Orlop__Variable *find_old(const struct planned_row *c, const Orlop__Variable *v) {
    return c->old ? find_sorted(c->old->variables, c->old->n_variables, v) : NULL;
}

static bool same_content(const Orlop__Variable *a, const Orlop__Variable *b) {
    return str_eq(a->value, b->value) && str_eq(a->expression, b->expression) &&
           a->restricted == b->restricted && a->data.len == b->data.len &&
           (!a->data.len || memcmp(a->data.data, b->data.data, a->data.len) == 0);
}

static int add_new_values(struct planned_row *c, const Orlop__VariableChangeRequest *r,
                          int64_t now_ms, struct err *why) {
    Orlop__Variable **list = c->row.variables;
    for (size_t i = 0; i < r->n_set; i++) {
        Orlop__Variable *old = find_old(c, r->set[i]);
        const bool unchanged = old && same_content(old, r->set[i]);
        c->stamped[i] = *r->set[i];
        c->stamped[i].changed_unix_ms = now_ms;
        list[c->row.n_variables++] = unchanged ? old : &c->stamped[i];
        c->differs |= !unchanged;
    }
    qsort(list, r->n_set, sizeof *list, variable_compare);
    for (size_t i = 1; i < r->n_set; i++)
        if (variable_compare(&list[i - 1], &list[i]) == 0)
            return err_say(why, -EINVAL, "%s %s is given twice", kind_of(list[i]), list[i]->name);
    return 0;
}

static bool is_removed(const Orlop__VariableChangeRequest *r, Orlop__Variable *v) {
    for (size_t i = 0; i < r->n_remove; i++)
        if (variable_compare(&r->remove[i], &v) == 0) return true;
    return r->all;
}

static void add_remaining_values(struct planned_row *c, const Orlop__VariableChangeRequest *r) {
    for (size_t i = 0; c->old && i < c->old->n_variables; i++) {
        Orlop__Variable *v = c->old->variables[i];
        const bool is_set = find_sorted(c->row.variables, r->n_set, v);
        if (is_set) continue;
        if (is_removed(r, v))
            c->differs = true;
        else
            c->row.variables[c->row.n_variables++] = v;
    }
    qsort(c->row.variables, c->row.n_variables, sizeof *c->row.variables, variable_compare);
}

static int check_limits(const struct state *s, const struct planned_row *c, struct err *why) {
    if (c->row.n_variables > VARIABLES_PER_APP || content_bytes(&c->row) > VARIABLES_BYTES_PER_APP)
        return err_say(why, -ENOSPC,
                       "an app has at most %d variables and files, with %d MiB in all",
                       VARIABLES_PER_APP, VARIABLES_BYTES_PER_APP >> 20);

    const size_t before = charged_bytes(c->old), after = charged_bytes(&c->row);
    if (after <= before) return 0;

    const size_t growth = after - before;
    const struct tenant_id owner = tenant_of(c->row.app);
    const struct variables_usage used = variables_usage(s, owner.name);
    if (owner.set && used.of_tenant + growth > VARIABLES_TENANT_BYTES)
        return err_say(why, -EDQUOT, "a tenant's variables can take at most %d MiB",
                       VARIABLES_TENANT_BYTES >> 20);
    const bool exceeds_share =
        owner.set && used.of_tenants + growth > shares_all(VARIABLES_CLUSTER_BYTES);
    if (exceeds_share || used.all + growth > VARIABLES_CLUSTER_BYTES)
        return err_say(why, -ENOSPC, "the cluster has no room for more variables");
    return 0;
}

/* The caller frees *C, also after a failure. */
static int plan_change(const struct state *s, const Orlop__VariableChangeRequest *r,
                       struct planned_row *c, struct err *why) {
    const struct tenant_id owner = tenant_of(r->app);
    *c = (struct planned_row){.old = variables_find(s, r->app), .row = ORLOP__APP_VARIABLES__INIT};
    if (owner.set && !state_tenant(s, owner.name))
        return err_say(why, -ENOENT, "there is no tenant %.64s", owner.name);
    for (size_t i = 0; i < r->n_remove; i++)
        if (!find_old(c, r->remove[i]))
            return err_say(why, -ENOENT, "app %s has no %s %s", tenant_bare(r->app),
                           kind_of(r->remove[i]), r->remove[i]->name);

    const size_t capacity = r->n_set + (c->old ? c->old->n_variables : 0) + 1;
    c->row.app = r->app;
    c->row.changed_idx = s->applied_idx;
    c->row.variables = mem_array(capacity, sizeof *c->row.variables);
    c->stamped = mem_array(r->n_set + 1, sizeof *c->stamped);
    if (!c->row.variables || !c->stamped) return -ENOMEM;

    const int e = add_new_values(c, r, s->now_ms, why);
    if (e < 0) return e;
    add_remaining_values(c, r);
    return check_limits(s, c, why);
}

/* --- the feature ----------------------------------------------------------------------------- */

int variables_change(struct state *s, const Orlop__VariableChangeRequest *request,
                     struct err *why) {
    struct planned_row c;
    int r = plan_change(s, request, &c, why);
    if (r == 0 && !c.row.n_variables)
        variables_remove_all(s, c.row.app);
    else if (r == 0 && c.differs)
        r = put_row(s, &c.row, why);
    planned_row_fini(&c);
    return r;
}

void variables_remove_all(struct state *s, const char *app) {
    free_row(map_del(&s->variables, app));
}

static int apply_entry(struct state *s, const Orlop__Entry *e, struct buf *, struct err *why) {
    if (e->what_case != ORLOP__ENTRY__WHAT_VARIABLE_CHANGE) return ENTRY_NOT_HANDLED;
    if (str_ends(e->variable_change->app, PREVIEW_ALL_SUFFIX))
        return ENTRY_NOT_HANDLED; /* features/previews repeats it for each preview */
    return variables_change(s, e->variable_change, why);
}

static int admit_write(const struct state *s, Orlop__Entry__WhatCase what, const void *request,
                       struct err *why) {
    struct planned_row c;
    if (what != ORLOP__ENTRY__WHAT_VARIABLE_CHANGE) return 0;
    int r = variables_check_change(request, why);
    if (r < 0) return r;
    r = plan_change(s, request, &c, why);
    planned_row_fini(&c);
    return r;
}

/* A developer's value that no administrator has deployed yet, or NULL. A may be NULL. */
static const Orlop__Variable *find_unreviewed(const Orlop__AppVariables *m, const struct app *a) {
    const struct spec *p = NULL;
    for (size_t i = 0; a && (p = app_history_at(a, i)) && p->restricted; i++) continue;

    for (size_t i = 0; m && i < m->n_variables; i++)
        if (m->variables[i]->restricted &&
            (!p || m->variables[i]->changed_unix_ms >= p->created_ms))
            return m->variables[i];
    return NULL;
}

/* The manifest does not say which setting came from which variable, so all of it gets the developer's limits. */
static void list_access_beyond_developers(const struct state *s, Orlop__Entry__WhatCase what,
                                          const void *request, struct consequences *list) {
    const Orlop__AppApplyRequest *r = request;
    char key[TENANT_FULL_MAX];
    if (what != ORLOP__ENTRY__WHAT_APP_APPLY || r->restricted || r->commit || r->rollback_to)
        return;

    const char *name = state_app_key(s, r->app, key);
    const struct app *found = state_app(s, name), *a = found && !found->removing ? found : NULL;
    const Orlop__Variable *v = find_unreviewed(variables_find(s, name), a);
    if (!v) return;

    struct consequences denied = {.arena = list->arena};
    if (app_access_check(s, a, r->app, &(struct strv){.v = r->only, .n = r->n_only}, &denied,
                         NULL) == -ENOMEM)
        list->arena->exhausted = true;
    for (size_t i = 0; i < denied.n; i++)
        consequence_add(list, CONSEQUENCE_WIDER_ACCESS, denied.v[i]->object,
                        "check that this does not come from a stored value",
                        "%s, and a developer has set %.100s", denied.v[i]->text, v->name);
}

static void entry_owner(const Orlop__Entry *e, const char **, const char **app) {
    if (e->what_case == ORLOP__ENTRY__WHAT_VARIABLE_CHANGE) *app = e->variable_change->app;
}

/* A later tenant of the same name must not get them. */
static void remove_variables_of_tenant(struct state *s, const char *tenant) {
    map_each (const Orlop__AppVariables, m, &s->variables) {
        const struct tenant_id owner = tenant_of(m->app);
        if (owner.set && str_eq(owner.name, tenant)) free_row(map_del(&s->variables, m->app));
    }
}

static int clamp_times(struct state *s) {
    map_each (const Orlop__AppVariables, m, &s->variables)
        for (size_t k = 0; k < m->n_variables; k++)
            if (m->variables[k]->changed_unix_ms > s->now_ms)
                m->variables[k]->changed_unix_ms = s->now_ms;
    return 0;
}

static int save(struct arena *a, const struct state *s, Orlop__Snapshot *out) {
    out->variables = rows_list(a, &s->variables, &out->n_variables);
    return out->variables ? 0 : -ENOMEM;
}

static bool is_valid_row(const Orlop__AppVariables *m) {
    for (size_t i = 1; i < m->n_variables; i++)
        if (variable_compare(&m->variables[i - 1], &m->variables[i]) >= 0) return false;
    return *m->app && m->n_variables > 0 && m->n_variables <= VARIABLES_PER_APP &&
           content_bytes(m) <= VARIABLES_BYTES_PER_APP;
}

static int load(struct state *s, const Orlop__Snapshot *snapshot, struct err *why) {
    int r = 0;
    for (size_t i = 0; !r && i < snapshot->n_variables; i++) {
        const Orlop__AppVariables *m = snapshot->variables[i];
        r = is_valid_row(m) ? put_row(s, m, why) : -EINVAL;
    }
    return state_load_result(r, "a list of variables", why);
}

static void fini(struct state *s) {
    rows_fini(&s->variables, free_row);
}

const struct state_feature variables_state = {
    .apply = apply_entry,
    .admit = admit_write,
    .list_consequences = list_access_beyond_developers,
    .entry_owner = entry_owner,
    .save = save,
    .load = load,
    .fini = fini,
    .clamp_times = clamp_times,
    .tenant_removed = remove_variables_of_tenant,
};

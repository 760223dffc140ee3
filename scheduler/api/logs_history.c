// SPDX-License-Identifier: Apache-2.0
/* LOGS with `history`. The scheduler has deleted the tasks whose logs are retained, so the nodes select and name them.
 * Only nodes that have run the app are asked, so no other node can add lines to its logs. */
#include <errno.h>
#include <stdio.h>

#include "logs_internal.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/logging.h"
#include "scheduler/state/release/app_history.h"
#include "scheduler/state/rules.h"

static bool node_may_have_retained_logs(const struct node *n, const struct app *a) {
    if (app_history_has_logs_on(a, n)) return true;
    list_each_entry (const struct task, t, &n->tasks, node_link)
        if (t->service->app == a && rule_forgotten(t)) return true;
    return false;
}

/* NAME is a service of the request's app, or a container of any app. */
static const struct app *app_of_service_or_container(const struct logs *l, const char *name) {
    const struct state *s = &l->sched->state;
    if (l->in_app || state_service(s, l->req->app, name)) return state_app(s, l->req->app);
    const struct task *t = names_find_task(s, l->req->app, name);
    return t ? t->service->app : NULL;
}

static int add_selector(const struct app *app, const char *only, const struct node *n,
                        struct arena *a, Orlop__LogsRequest *r) {
    if (!app || !node_may_have_retained_logs(n, app)) return 0;
    Orlop__AppInstance *selector = pb_new(a, app_instance);
    if (!selector) return -ENOMEM;
    selector->app = app->name;
    selector->instance = app->instance;
    if (only) selector->only = only;
    r->retained[r->n_retained++] = selector;
    return 0;
}

static int add_selectors(const struct logs *l, const struct node *n, struct arena *a,
                         Orlop__LogsRequest *r) {
    const struct state *s = &l->sched->state;
    const size_t most = r->all_apps ? map_len(&s->apps) : r->n_services;
    r->retained = arena_alloc(a, (most + 1) * sizeof(void *));
    if (!r->retained) return -ENOMEM;
    if (!r->all_apps && !r->n_services) return add_selector(state_app(s, r->app), NULL, n, a, r);

    int e = 0;
    void *app;
    for (size_t i = 0; !e && r->all_apps && map_next(&s->apps, &i, NULL, &app);)
        if (logs__selects_app(l, app)) e = add_selector(app, NULL, n, a, r);
    for (size_t i = 0; !e && i < r->n_services; i++)
        e = add_selector(app_of_service_or_container(l, r->services[i]), r->services[i], n, a, r);
    return e;
}

int logs__select_retained(struct logs *l, const struct node *n, bool connected, struct arena *a,
                          Orlop__LogsRequest *r) {
    if (!l->searching) return 0;
    if (add_selectors(l, n, a, r) < 0) return -ENOMEM;
    if (!r->n_retained || connected) return 0;
    r->n_retained = 0;
    if (!l->gaps.n_nodes++) snprintf(l->gaps.node, sizeof l->gaps.node, "%s", n->name);
    return 0;
}

/* Only a task's first line carries its name and revision. */
struct known *logs__find_or_add_retained(struct source *src, const Orlop__LogLine *line) {
    struct known *k = map_get(&src->retained, line->task);
    if (k || !src->reads_history) return k;
    const struct task *t = state_task(&src->logs->sched->state, line->task);
    if ((t && !rule_forgotten(t)) || !*line->name || strlen(line->task) >= STATE_TASK_ID_MAX ||
        map_len(&src->retained) == LOGGING_SEARCH_MAX)
        return NULL;
    k = mem_zalloc(sizeof *k);
    if (!k || map_set(&src->retained, line->task, k) < 0) {
        mem_free(k);
        (void) err_say(&src->logs->failed, -ENOMEM, "out of memory");
        return NULL;
    }
    snprintf(k->name, sizeof k->name, "%s", line->name);
    str_make_printable(k->name, "");
    k->revision = line->revision;
    k->replaced = true;
    k->source = src;
    return k;
}

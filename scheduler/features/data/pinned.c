// SPDX-License-Identifier: Apache-2.0
#include "pinned.h"

#include <errno.h>

#include "proto/base/str.h"
#include "scheduler/core/sched.h"
#include "scheduler/features/snapshots/state/pb_list.h"
#include "scheduler/state/data/data_inventory.h"
#include "scheduler/state/data/data_policy.h"
#include "scheduler/state/data/data_unsaved.h"
#include "scheduler/state/rules.h"

enum { PINNED_LISTED_MAX = 1000 };

/* The task whose anonymous volumes would keep SVC down with its node, or NULL. Other replicas than the first are caches. */
static const struct task *find_pinning_task(const struct service *svc) {
    if (map_len(&svc->app->state->nodes) < 2) return NULL;
    const struct task *t = data_pinned_only_by_anonymous_volumes(svc, 1);
    return t && !data_policy_is_cache(t) ? t : NULL;
}

static const struct task *find_left_behind_task(const struct service *svc) {
    if (!svc->had_anonymous) return NULL;
    list_each_entry (const struct task, t, &svc->tasks, service_link)
        if (data_is_left_behind(t) && unsaved_data_kinds_of_task(t, true) && !t->node->up) return t;
    return NULL;
}

int pinned_add_service_note(struct describe *d, const struct service *svc,
                            Orlop__ServiceStatus *out) {
    char name[STATE_NAME_MAX], *note;
    const struct task *left = find_left_behind_task(svc), *pinning = find_pinning_task(svc);
    if (left)
        note = describe_printf(d,
                               "%s continues without its anonymous volumes on node %s. A snapshot "
                               "will keep them when that node returns",
                               state_task_name(left, name), left->node->name);
    else if (pinning && pinning->node->up) /* otherwise its blocker has the remedy */
        note = describe_printf(d,
                               "pinned to node %s by data in its anonymous volumes, so it waits if "
                               "that node goes down. For a cache, set `x-orlop: {disposable: "
                               "true}`; otherwise use a named volume",
                               pinning->node->name);
    else
        return 0;

    out->notes[out->n_notes++] = note;
    return note ? 0 : -ENOMEM;
}

static Orlop__PinnedService *describe_pinned_service(const struct task *t, struct arena *a) {
    Orlop__PinnedService *m = pb_new(a, pinned_service);
    if (!m) return NULL;
    m->app = arena_strdup(a, tenant_bare(t->service->app->name));
    m->service = t->service->name;
    m->tenant = arena_strdup(a, t->service->app->owner.name);
    m->node = t->node->name;
    return m;
}

int pinned_list_in_cluster_status(const struct sched *s, const char *tenant, struct arena *a,
                                  Orlop__ClusterStatus *out) {
    void *value;
    for (size_t i = 0; map_next(&s->state.apps, &i, NULL, &value);) {
        const struct app *app = value;
        if (*tenant && !str_eq(tenant, app->owner.name)) continue;
        for (size_t k = 0; map_next(&app->services, &k, NULL, &value);) {
            const struct task *t = find_pinning_task(value);
            if (t && out->n_pinned < PINNED_LISTED_MAX)
                PB_LIST_ADD(a, out, pinned, describe_pinned_service(t, a));
            else if (t)
                out->pinned_omitted++;
        }
    }
    return a->exhausted ? -ENOMEM : 0;
}

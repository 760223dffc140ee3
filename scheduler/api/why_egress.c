// SPDX-License-Identifier: Apache-2.0
/* The lines of `orlop why` about egress denials. A denial is the policy working, so it does not affect `healthy`. */
#include <inttypes.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scheduler/session/denials.h"
#include "scheduler/state/apps/names.h"
#include "scheduler/state/policy.h"
#include "why.h"

enum { TASKS_MAX = 5 };

static void explain_denials(struct why *w, const struct task *t, const struct denials *d) {
    char name[STATE_NAME_MAX];
    state_task_name(t, name);
    if (d->packets)
        why_printf(w, "%s: egress policy denied %" PRIu64 " packet%s%s%s", name, d->packets,
                   d->packets == 1 ? "" : "s", *d->destination ? ", including to " : "",
                   d->destination);
    if (d->queries)
        why_printf(w, "%s: egress policy denied %" PRIu64 " DNS quer%s%s%s", name, d->queries,
                   d->queries == 1 ? "y" : "ies", *d->name ? ", including for " : "", d->name);
}

static void explain_policies(struct why *w, const struct task *t) {
    const Orlop__Tenant *tenant = state_tenant(w->d.s, t->spec->app->tenant);
    if (*t->spec->app->clone_egress && str_eq(t->def->def->egress, t->spec->app->clone_egress))
        why_printf(w,
                   "%s: this clone has the secrets of %s, so its egress policy is %s; for another "
                   "one, clone again with --egress",
                   t->service->name, t->def->def->cloned_from, t->def->def->egress);
    else if (*t->def->def->egress)
        why_printf(w, "%s: x-orlop.egress is %s", t->service->name, t->def->def->egress);
    if (tenant && *tenant->egress)
        why_printf(w, "%s: the egress policy of tenant %s is %s", t->service->name, tenant->name,
                   tenant->egress);
}

void why_egress_denials(struct why *w, const struct service *svc, const struct task *only) {
    const struct task *last = NULL;
    unsigned n = 0;
    list_each_entry (const struct task, t, &svc->tasks, service_link) {
        bool wanted = only ? t == only : !t->newer;
        const struct denials *d = wanted ? denials_of(w->sched->agents, t) : NULL;
        if (!d || n++ >= TASKS_MAX) continue;
        explain_denials(w, t, d);
        last = t;
    }
    if (n > TASKS_MAX) why_printf(w, "%s: %u containers have egress denials", svc->name, n);
    if (last) explain_policies(w, last);
}

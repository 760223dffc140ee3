// SPDX-License-Identifier: Apache-2.0
#include "watch_limit.h"

#include <errno.h>

#include "api.h"
#include "scheduler/state/shares.h"

int watch_limit_acquire(struct sched *s, struct watch_slot *p, const char *app, struct err *why) {
    size_t own = 0, tenants = 0, all = 0;
    p->tenant = tenant_of(sched_payer(s, app));
    list_each_entry (const struct watch_slot, other, &s->held, link) {
        all++;
        tenants += other->tenant.set;
        own += other->tenant.set && tenant_eq(&other->tenant, &p->tenant);
    }
    if (all >= API_WATCHES_MAX)
        return err_say(why, -EAGAIN, "too many open watches (%zu); retry", all);
    if (p->tenant.set &&
        (own >= shares_one(API_WATCHES_MAX) || tenants >= shares_all(API_WATCHES_MAX)))
        return err_say(why, -EAGAIN,
                       "too many open watches (%zu) for tenant %s; the limit is %zu per tenant, "
                       "%zu for all tenants; retry",
                       own, p->tenant.name, shares_one(API_WATCHES_MAX),
                       shares_all(API_WATCHES_MAX));
    list_add_tail(&s->held, &p->link);
    return 0;
}

void watch_limit_release(struct watch_slot *p) {
    list_del(&p->link);
}

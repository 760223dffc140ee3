// SPDX-License-Identifier: Apache-2.0
/* Fair sharing of a node's concurrency slots. Non-tenant apps have one pool, and all tenants share another of the
 * same size, with a limit per tenant. The caller synchronizes access to the list. */
#ifndef ORLOP_PROTO_MODEL_FAIR_SHARE_H
#define ORLOP_PROTO_MODEL_FAIR_SHARE_H

#include "proto/base/list.h"
#include "proto/model/tenant.h"

enum { FAIR_SHARE_APP_MAX = 2 * TENANT_NAME_MAX + 1 };

struct fair_share { /* an occupied slot */
    struct list node;
    struct tenant_id owner;
    char app[FAIR_SHARE_APP_MAX]; /* "<tenant>@<app>" */
};

struct share_count {
    size_t app, tenant; /* non-tenant apps count as one tenant */
    size_t group;       /* all tenants, or all non-tenant apps */
};

static inline struct share_count fair_share_count(const struct list *taken, const char *app) {
    struct share_count n = {0};
    list_each_entry (const struct fair_share, s, taken, node) {
        n.app += strcmp(s->app, app) == 0;
        n.tenant += tenant_same(s->app, app);
        n.group += !tenant_of(s->app).set == !tenant_of(app).set;
    }
    return n;
}

/* True if APP may take a slot, with ALL slots per pool and ONE per tenant. */
static inline bool fair_share_is_free(const struct list *taken, const char *app, size_t all,
                                      size_t one) {
    struct share_count n = fair_share_count(taken, app);
    return n.group < all && (!tenant_of(app).set || n.tenant < one);
}

static inline void fair_share_take(struct list *taken, struct fair_share *s, const char *app) {
    snprintf(s->app, sizeof s->app, "%s", app);
    s->owner = tenant_of(app);
    list_add_tail(taken, &s->node);
}

static inline void fair_share_release(struct fair_share *s) {
    list_del(&s->node);
}

#endif

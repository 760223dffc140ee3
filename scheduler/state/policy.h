// SPDX-License-Identifier: Apache-2.0
/* The core's interface to quotas and tenant restrictions, which one feature provides. Event loop only.
 * Checks return 0, -ENOMEM, or a refusal with its reason in WHY. They pass objects that have no tenant. */
#ifndef ORLOP_SCHEDULER_STATE_POLICY_H
#define ORLOP_SCHEDULER_STATE_POLICY_H

#include "quota_nodes.h"

/* The replicas of APP that a request starts. */
struct starting {
    const struct app *app;
    /* Whether it starts SLOT if a user has stopped that. NULL: it starts none of those. */
    bool (*includes)(const void *ctx, const struct service *svc, uint32_t slot);
    const void *ctx;
};

struct state_policy {
    /* Run only on the leader, against the state that the write will be applied to (api/write.h).
     * New policies belong here, and need no state version. */
    int (*admit_request)(const struct state *s, Orlop__Entry__WhatCase what, const void *request,
                         struct err *why);
    int (*admit_app)(const struct state *s, const Orlop__App *merged, struct err *why);

    /* Run on the leader, and again in apply unless state.admitted is set. Released logs depend on their results. */
    int (*check_quota)(const struct state *s, const struct app *old, const Orlop__App *app,
                       const Orlop__AppApplyRequest *request, struct err *why);
    int (*check_start)(const struct starting *what, struct err *why);
    int (*check_oneoff)(const struct state *s, const struct app *a, const struct spec *p,
                        const char *service, struct err *why);
    int (*check_isolation)(const struct state *s, const struct app *old, const Orlop__App *app,
                           struct err *why);
    int (*check_shares)(const struct state *s, const struct quota_nodes *q, struct err *why);
    int (*check_network)(const struct state *s, const char *tenant, struct err *why);
    int (*check_secret)(const struct state *s, const char *tenant, size_t bytes, struct err *why);

    /* Run in apply, for entries that the scheduler writes. */
    int (*check_place)(const struct task *t, const struct node *n, struct err *why);
    int (*check_rollback)(struct service *svc, struct err *why);

    /* Adds volume name prefixes and default disk sizes to the unsealed revision P. */
    int (*complete_spec)(const struct state *s, struct spec *p);

    /* The planner holds a task back while both are true. */
    bool (*replica_is_full)(const struct task *t);
    bool (*is_over_quota)(const struct state *s, const Orlop__Tenant *t);
};

extern const struct state_policy state_policy; /* defined by that feature */

enum { TENANTS_MAX = 1000 };

/* NULL: no such tenant. */
const Orlop__Tenant *state_tenant(const struct state *s, const char *name);
/* T's connection limit per node; 0: unlimited. */
uint32_t tenants_connections(const Orlop__Tenant *t);
/* A's key in state.apps. Older releases allowed apps to name a nonexistent tenant; those use their bare name. */
const char *state_app_key(const struct state *s, const Orlop__App *a,
                          char buf[static TENANT_FULL_MAX]);

#endif

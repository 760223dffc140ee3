// SPDX-License-Identifier: Apache-2.0
/* tests/unit/scheduler/lib/tenancy.h - a state with tenants, and an app of theirs, for the tests of tenants, quotas and shares. */
#ifndef ORLOP_TESTS_UNIT_SCHEDULER_TENANCY_H
#define ORLOP_TESTS_UNIT_SCHEDULER_TENANCY_H

#include "scheduler/state/state.h"

struct fixture {
    struct state state;
    uint64_t requests;
    unsigned tasks;
    uint8_t client[16];
};

/* An app "shop" with a service "web", a volume and a network, as `orlop up` of TENANT sends it. */
struct shop {
    Orlop__Resources resources;
    Orlop__Port port;
    Orlop__Port *ports[1];
    Orlop__Mount mount;
    Orlop__Mount *mounts[1];
    Orlop__ServiceNetwork joined;
    Orlop__ServiceNetwork *joins[1];
    Orlop__Service web;
    Orlop__Service *services[1];
    Orlop__Volume volume;
    Orlop__Volume *volumes[1];
    Orlop__Network network;
    Orlop__Network *networks[1];
    Orlop__App app;
    bool remove_orphans;
};

int tenancy_setup(void **state);
int tenancy_teardown(void **state);
struct err tenancy_apply_one(struct fixture *f, Orlop__Entry *e);
Orlop__RequestId *tenancy_request(struct fixture *f);
struct err tenancy_set(struct fixture *f, Orlop__Tenant t, bool create);
Orlop__Tenant tenancy_tenant(const char *name);
void tenancy_shop_init(struct shop *s, const char *tenant_name);
struct err tenancy_up(struct fixture *f, struct shop *s);
/* `orlop run` of web, as the service and container NAME. */
struct err tenancy_run_once(struct fixture *f, const struct shop *s, const char *name);
int tenancy_create_task(struct fixture *f, const char *app);
/* The newest container of SVC, or of web, runs on a node. */
struct task *tenancy_run_task_of(struct fixture *f, struct service *svc, uint32_t slot);
struct task *tenancy_run_task(struct fixture *f, const char *app, uint32_t slot);
struct err tenancy_scale(struct fixture *f, const char *app, uint32_t replicas);
/* Told to end, as by `down` or an update; its program does not care. */
void tenancy_tell_to_end(struct task *t);
void tenancy_end(struct fixture *f, struct task *t);
struct err tenancy_down(struct fixture *f, const char *app);
void tenancy_call_it(struct shop *s, const char *app, const char *network, const char *volume);
/* acme may have two tasks, one CPU; its shop has them. */
void tenancy_fill_quota(struct fixture *f, struct shop *s);
void tenancy_open_shop(struct fixture *f, struct shop *s, const char *tenant);
void tenancy_expect(struct err why, int code, const char *words);
/* As if it had been admitted beside others, before any of them was applied. */
struct err tenancy_apply_unasked(struct fixture *f, Orlop__Entry__WhatCase what, void *request);
struct err tenancy_ask(struct fixture *f, Orlop__Entry__WhatCase what, void *request);
Orlop__AppApplyRequest tenancy_up_of(struct shop *s);
void tenancy_expect_snapshot_opens(const struct state *s, struct state *ret);

#endif

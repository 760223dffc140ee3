// SPDX-License-Identifier: Apache-2.0
#include "tenancy.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/mem.h"
#include "scheduler/state/apply/apply.h"
#include "scheduler/state/persist/state_codec.h"
#include "scheduler/state/tables.h"

int tenancy_setup(void **state) {
    struct fixture *f = mem_zalloc(sizeof *f);
    state_init(&f->state);
    f->state.rules = STATE_VERSION_NEWEST;
    f->client[0] = 1;
    *state = f;
    return 0;
}

int tenancy_teardown(void **state) {
    struct fixture *f = *state;
    state_fini(&f->state);
    mem_free(f);
    return 0;
}

struct err tenancy_apply_one(struct fixture *f, Orlop__Entry *e) {
    Orlop__EntryBatch b = ORLOP__ENTRY_BATCH__INIT;
    struct err result = {0};
    b.time_unix_ms = 1700000000000;
    b.entries = &e;
    b.n_entries = 1;
    assert_int_equal(apply_batch(&f->state, f->state.applied_idx + 1, &b, &result), 0);
    return result;
}

Orlop__RequestId *tenancy_request(struct fixture *f) {
    static Orlop__RequestId id;
    orlop__request_id__init(&id);
    id.client = (ProtobufCBinaryData){sizeof f->client, f->client};
    id.number = ++f->requests;
    return &id;
}

struct err tenancy_set(struct fixture *f, Orlop__Tenant t, bool create) {
    Orlop__TenantSetRequest r = ORLOP__TENANT_SET_REQUEST__INIT;
    Orlop__Entry e = ORLOP__ENTRY__INIT;
    r.request = tenancy_request(f);
    r.wanted = &t;
    r.create = create;
    e.what_case = ORLOP__ENTRY__WHAT_TENANT_SET;
    e.tenant_set = &r;
    return tenancy_apply_one(f, &e);
}

Orlop__Tenant tenancy_tenant(const char *name) {
    Orlop__Tenant t = ORLOP__TENANT__INIT;
    t.name = name;
    return t;
}

void tenancy_shop_init(struct shop *s, const char *tenant_name) {
    orlop__resources__init(&s->resources);
    orlop__port__init(&s->port);
    orlop__mount__init(&s->mount);
    orlop__service_network__init(&s->joined);
    orlop__service__init(&s->web);
    orlop__volume__init(&s->volume);
    orlop__network__init(&s->network);
    orlop__app__init(&s->app);
    s->remove_orphans = false;
    s->ports[0] = &s->port;
    s->mounts[0] = &s->mount;
    s->joins[0] = &s->joined;
    s->services[0] = &s->web;
    s->volumes[0] = &s->volume;
    s->networks[0] = &s->network;
    s->port.protocol = ORLOP__PORT__PROTOCOL__TCP;
    s->port.target = 80;
    s->mount.kind = ORLOP__MOUNT__KIND__VOLUME;
    s->mount.source = s->volume.key = "data";
    s->mount.target = "/data";
    s->volume.name = "shop_data";
    s->joined.network = s->network.key = "default";
    s->network.name = "shop_default";
    s->web.name = "web";
    s->web.image = "image:1";
    s->web.replicas = 2;
    s->web.resources = &s->resources;
    s->resources.cpu_limit_millis = 500;
    s->resources.memory_limit_bytes = 64 << 20;
    s->web.mounts = s->mounts;
    s->web.networks = s->joins;
    s->web.n_mounts = s->web.n_networks = 1;
    s->app.name = "shop";
    s->app.tenant = tenant_name;
    s->app.services = s->services;
    s->app.volumes = s->volumes;
    s->app.networks = s->networks;
    s->app.n_services = s->app.n_volumes = s->app.n_networks = 1;
}

struct err tenancy_up(struct fixture *f, struct shop *s) {
    Orlop__AppApplyRequest r = ORLOP__APP_APPLY_REQUEST__INIT;
    Orlop__Entry e = ORLOP__ENTRY__INIT;
    struct err why = {0};
    r.request = tenancy_request(f);
    r.app = &s->app;
    r.tenant = s->app.tenant;
    r.remove_orphans = s->remove_orphans;
    if (apply_admits_app(&f->state, &r, &why) < 0) return why;
    e.what_case = ORLOP__ENTRY__WHAT_APP_APPLY;
    e.app_apply = &r;
    return tenancy_apply_one(f, &e);
}

struct err tenancy_run_once(struct fixture *f, const struct shop *s, const char *name) {
    Orlop__AppRunRequest r = ORLOP__APP_RUN_REQUEST__INIT;
    Orlop__OneOff of = ORLOP__ONE_OFF__INIT;
    Orlop__Entry e = ORLOP__ENTRY__INIT;
    Orlop__Service once = s->web, *list = &once;
    Orlop__App app = s->app;
    char full[TENANT_FULL_MAX];
    struct err why = {0};
    of.service = s->web.name;
    once.name = once.container_name = name;
    once.oneoff = &of;
    once.replicas = 1;
    app.services = &list;
    app.n_services = 1;
    tenant_full(app.tenant, name, full);
    r.request = tenancy_request(f);
    r.app = &app;
    r.service = full;
    if (apply_admits_run(&f->state, &r, &why) < 0) return why;
    e.what_case = ORLOP__ENTRY__WHAT_APP_RUN;
    e.app_run = &r;
    return tenancy_apply_one(f, &e);
}

int tenancy_create_task(struct fixture *f, const char *app) {
    Orlop__EntryTaskCreate t = ORLOP__ENTRY_TASK_CREATE__INIT;
    Orlop__Entry e = ORLOP__ENTRY__INIT;
    t.app = app;
    t.service = "web";
    t.slot = 1;
    t.revision = 1;
    t.mod = state_service(&f->state, app, "web")->mod;
    e.what_case = ORLOP__ENTRY__WHAT_TASK_CREATE;
    e.task_create = &t;
    return tenancy_apply_one(f, &e).code;
}

struct task *tenancy_run_task(struct fixture *f, const char *app, uint32_t slot) {
    return tenancy_run_task_of(f, state_service(&f->state, app, "web"), slot);
}

struct task *tenancy_run_task_of(struct fixture *f, struct service *svc, uint32_t slot) {
    struct node *n = state_node(&f->state, "node");
    struct task *t;
    if (!n) {
        assert_int_equal(state__add_node(&f->state, "node", &n), 0);
        assert_int_equal(state__set_node_inventory(n, NULL), 0);
    }
    n->up = true;
    char id[32];
    snprintf(id, sizeof id, "1.%u.%u", ++f->tasks, slot);
    assert_int_equal(state__add_task(&f->state, svc, id, slot, state_newest_spec(svc), &t), 0);
    t->status.state = ORLOP__TASK_STATE__RUNNING;
    t->want = ORLOP__WANT__WANT_RUN;
    state__assign_task_to_node(t, n, true);
    return t;
}

struct err tenancy_scale(struct fixture *f, const char *app, uint32_t replicas) {
    Orlop__ScaleTo one = ORLOP__SCALE_TO__INIT, *list[] = {&one};
    Orlop__AppScaleRequest r = ORLOP__APP_SCALE_REQUEST__INIT;
    Orlop__Entry e = ORLOP__ENTRY__INIT;
    r.request = tenancy_request(f);
    r.app = app;
    one.service = "web";
    one.replicas = replicas;
    r.services = list;
    r.n_services = 1;
    e.what_case = ORLOP__ENTRY__WHAT_APP_SCALE;
    e.app_scale = &r;
    return tenancy_apply_one(f, &e);
}

void tenancy_tell_to_end(struct task *t) {
    t->want = ORLOP__WANT__WANT_STOP;
}

void tenancy_end(struct fixture *f, struct task *t) {
    t->status.state = ORLOP__TASK_STATE__SHUTDOWN;
    t->status.gone = true;
    assert_int_equal(state__release_task_resources(&f->state, t), 0);
}

struct err tenancy_down(struct fixture *f, const char *app) {
    Orlop__AppRemoveRequest r = ORLOP__APP_REMOVE_REQUEST__INIT;
    Orlop__Entry e = ORLOP__ENTRY__INIT;
    r.request = tenancy_request(f);
    r.app = app;
    e.what_case = ORLOP__ENTRY__WHAT_APP_REMOVE;
    e.app_remove = &r;
    return tenancy_apply_one(f, &e);
}

void tenancy_call_it(struct shop *s, const char *app, const char *network, const char *volume) {
    s->app.name = app;
    s->network.name = network;
    s->volume.name = volume;
}

void tenancy_fill_quota(struct fixture *f, struct shop *s) {
    Orlop__Tenant t = tenancy_tenant("acme");
    t.tasks = 2;
    t.cpu_millis = 1000;
    assert_int_equal(tenancy_set(f, t, true).code, 0);
    tenancy_shop_init(s, "acme");
    assert_int_equal(tenancy_up(f, s).code, 0);
}

void tenancy_open_shop(struct fixture *f, struct shop *s, const char *tenant) {
    assert_int_equal(tenancy_set(f, tenancy_tenant(tenant), true).code, 0);
    tenancy_shop_init(s, tenant);
}

void tenancy_expect(struct err why, int code, const char *words) {
    if (why.code != code || !strstr(why.text, words)) fail_msg("%d: %s", why.code, why.text);
}

struct err tenancy_apply_unasked(struct fixture *f, Orlop__Entry__WhatCase what, void *request) {
    Orlop__Entry e = ORLOP__ENTRY__INIT;
    e.what_case = what;
    e.app_apply = request;
    e.app_apply->request = tenancy_request(f); /* the first field of all writes */
    return tenancy_apply_one(f, &e);
}

struct err tenancy_ask(struct fixture *f, Orlop__Entry__WhatCase what, void *request) {
    struct err why = {0};
    return apply_admits(&f->state, what, request, &why) < 0
               ? why
               : tenancy_apply_unasked(f, what, request);
}

Orlop__AppApplyRequest tenancy_up_of(struct shop *s) {
    Orlop__AppApplyRequest r = ORLOP__APP_APPLY_REQUEST__INIT;
    r.app = &s->app;
    r.tenant = s->app.tenant;
    return r;
}

void tenancy_expect_snapshot_opens(const struct state *s, struct state *ret) {
    uint8_t *bytes;
    size_t len;
    struct err why = {0};
    state_init(ret);
    assert_int_equal(state_encode(s, &bytes, &len), 0);
    if (state_decode(ret, bytes, len, &why) < 0) fail_msg("%s", why.text);
    mem_free(bytes);
}

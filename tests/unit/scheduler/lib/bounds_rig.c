// SPDX-License-Identifier: Apache-2.0
#include "bounds_rig.h"

#include <stdio.h>
#include <string.h>

#include "proto/model/check_bounds.h"
#include "scheduler/state/apply/apply.h"

static uint8_t client[16] = {1};
struct state state;

int setup(void **) {
    state_init(&state);
    return 0;
}

int teardown(void **) {
    state_fini(&state);
    return 0;
}

struct err apply_one(Orlop__Entry__WhatCase what, void *body) {
    Orlop__EntryBatch b = ORLOP__ENTRY_BATCH__INIT;
    Orlop__Entry e = ORLOP__ENTRY__INIT, *list[] = {&e};
    struct err result = {0};
    e.what_case = what;
    e.leader_start = body;
    b.entries = list;
    b.n_entries = 1;
    assert_int_equal(apply_batch(&state, state.applied_idx + 1, &b, &result), 0);
    return result;
}

Orlop__RequestId request(void) {
    Orlop__RequestId id = ORLOP__REQUEST_ID__INIT;
    id.client = (ProtobufCBinaryData){sizeof client, client};
    id.number = state.applied_idx + 1;
    return id;
}

void make_large(struct large *l, const char *name, uint32_t replicas, size_t configs) {
    static char text[2][4] = {"one", "two"};
    static uint8_t data[CHECK_CONTENT_BYTES];
    memset(l, 0, sizeof *l); /* a literal would be made on the stack first */
    orlop__app__init(&l->app);
    orlop__service__init(&l->web);
    l->services = &l->web;
    l->app.name = name;
    l->app.services = &l->services;
    l->app.n_services = 1;
    l->web.name = "web";
    l->web.image = "image:1";
    l->web.replicas = replicas;
    for (size_t i = 0; i < configs; i++) {
        l->configs[i] = (Orlop__Content) ORLOP__CONTENT__INIT;
        l->configs[i].name = text[i];
        l->configs[i].data = (ProtobufCBinaryData){sizeof data, data};
        l->uses[i] = (Orlop__ContentUse) ORLOP__CONTENT_USE__INIT;
        l->uses[i].source = text[i];
        l->uses[i].target = i ? "/two" : "/one";
        l->list[i] = &l->configs[i];
        l->use_list[i] = &l->uses[i];
    }
    l->app.configs = l->list;
    l->web.configs = l->use_list;
    l->app.n_configs = l->web.n_configs = configs;
}

void add_links(struct large *l, size_t networks, const char *target) {
    for (size_t i = 0; i < LINKS; i++) {
        l->links[i] = (Orlop__KeyValue) ORLOP__KEY_VALUE__INIT;
        l->links[i].key = l->links[i].value = target;
        l->link_list[i] = &l->links[i];
    }
    l->web.external_links = l->link_list;
    l->web.n_external_links = LINKS;
    for (size_t i = 0; i < networks; i++) {
        snprintf(l->names[i], sizeof l->names[i], "net%zu", i);
        l->networks[i] = (Orlop__Network) ORLOP__NETWORK__INIT;
        l->networks[i].key = l->networks[i].name = l->names[i];
        l->joined[i] = (Orlop__ServiceNetwork) ORLOP__SERVICE_NETWORK__INIT;
        l->joined[i].network = l->names[i];
        l->network_list[i] = &l->networks[i];
        l->joined_list[i] = &l->joined[i];
    }
    l->app.networks = l->network_list;
    l->web.networks = l->joined_list;
    l->app.n_networks = l->web.n_networks = networks;
}

int admit(const struct large *l, struct err *why) {
    Orlop__AppApplyRequest r = ORLOP__APP_APPLY_REQUEST__INIT;
    r.app = (Orlop__App *) (uintptr_t) &l->app;
    *why = (struct err){0};
    return apply_admits_app(&state, &r, why);
}

void take_in(struct large *l) {
    Orlop__AppApplyRequest r = ORLOP__APP_APPLY_REQUEST__INIT;
    Orlop__RequestId id = request();
    r.app = &l->app;
    r.request = &id;
    assert_int_equal(apply_one(ORLOP__ENTRY__WHAT_APP_APPLY, &r).code, 0);
}

void make_tenant(const char *name) {
    Orlop__Tenant t = ORLOP__TENANT__INIT;
    Orlop__TenantSetRequest r = ORLOP__TENANT_SET_REQUEST__INIT;
    Orlop__RequestId id = request();
    t.name = name;
    r.wanted = &t;
    r.create = true;
    r.request = &id;
    assert_int_equal(apply_one(ORLOP__ENTRY__WHAT_TENANT_SET, &r).code, 0);
}

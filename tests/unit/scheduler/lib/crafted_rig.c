// SPDX-License-Identifier: Apache-2.0
#include "crafted_rig.h"

#include "scheduler/state/apply/apply.h"

int setup(void **state) {
    tenancy_setup(state);
    struct fixture *f = *state;
    f->client[0] = 2; /* made.h is another client */
    return tenancy_set(f, tenancy_tenant("acme"), true).code;
}

struct err ask(struct fixture *f, Orlop__Entry__WhatCase what, void *request) {
    Orlop__Entry e = ORLOP__ENTRY__INIT;
    struct err why = {0};
    e.what_case = what;
    e.app_apply = request;
    return apply_admits(&f->state, what, request, &why) < 0 ? why : tenancy_apply_one(f, &e);
}

void fail_update(struct fixture *f, struct shop *s, const char *why) {
    Orlop__EntryUpdateStep step = ORLOP__ENTRY_UPDATE_STEP__INIT;
    assert_string_equal(tenancy_up(f, s).text, "");
    step.app = "acme@shop";
    step.service = "web";
    step.mod = state_service(&f->state, step.app, step.service)->mod;
    step.phase = f->state.rules < RULES_STORED_RELEASE ? ORLOP__UPDATE_PHASE__UPDATE_PAUSED
                                                       : ORLOP__UPDATE_PHASE__UPDATE_ROLLING_BACK;
    step.no_place = why;
    assert_string_equal(ask(f, ORLOP__ENTRY__WHAT_UPDATE_STEP, &step).text, "");
}

void publish_8080(struct shop *s, bool host) {
    s->port.published = 8080;
    s->port.host = host;
    s->web.ports = s->ports;
    s->web.n_ports = s->web.replicas = 1;
}

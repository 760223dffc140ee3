// SPDX-License-Identifier: Apache-2.0
/* Like `orlop app rollback`, but does not wait for the rollout. */
#include "cli/operations/up/rollback.h"

#include <errno.h>

#include "bus.pb-c.h"
#include "cli/core/cli.h"
#include "handlers.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "reply.h"

enum { ROLLBACK_NAMES_MAX = 1000 };

struct rollback_call {
    struct rollback_client client;
    bool dry_run;
    const Orlop__AppApplyAnswer *applied;
    const Orlop__DryRunAnswer *predicted;
};

static void reply_rolled_back(struct call *c) {
    const struct rollback_call *r = c->data;
    const Orlop__AppRollbackPlan *plan = r->client.plan;

    Orlop__RollbackAnswer m = ORLOP__ROLLBACK_ANSWER__INIT;
    m.app = r->client.request.app;
    m.as_revision = plan->to;
    m.dry_run = r->dry_run;
    if (m.dry_run) {
        m.changes = r->predicted->changes;
        m.n_changes = r->predicted->n_changes;
        m.changed = deploy_would_change(r->predicted);
        m.warnings = r->predicted->warnings, m.n_warnings = r->predicted->n_warnings;
        m.consequences = r->predicted->consequences,
        m.n_consequences = r->predicted->n_consequences;
        m.plan = r->predicted->plan;
    } else {
        m.revision = r->applied->revision;
        m.changed = r->applied->changed;
        m.warnings = r->applied->warnings, m.n_warnings = r->applied->n_warnings;
        m.consequences = r->applied->consequences, m.n_consequences = r->applied->n_consequences;
    }
    reply_message(c, &m.base);
}

static void send_next_request(struct call *c) {
    struct rollback_call *r = c->data;
    struct rollback_client *x = &r->client;
    if (rollback_next_request(x)) {
        call_try_untyped(c, x->method, x->message, &x->response, &x->error);
        call_then(c, send_next_request);
    } else if (x->error.code) {
        call_fail(c, &x->error);
    } else if (r->dry_run) {
        const Orlop__DryRunRequest dry = rollback_make_dry_run(x, call_next_request_id(c));
        call_request(c, ORLOP__METHOD__DRY_RUN, &dry, &r->predicted);
        call_then(c, reply_rolled_back);
    } else {
        rollback_make_write(x, call_next_request_id(c));
        call_request_untyped(c, x->method, x->message, &r->applied);
        call_then(c, reply_rolled_back);
    }
}

void rollback_begin(struct call *c, const struct api_call *, ProtobufCMessage *request) {
    const Orlop__RollbackRequest *params = (void *) request;
    if (params->n_services > ROLLBACK_NAMES_MAX) { /* bounds the copy that the call retains */
        reply_error_with_status(c, 413, -E2BIG, "too many service names (at most %d)",
                                ROLLBACK_NAMES_MAX);
        return;
    }
    params = need(arena_copy(&c->arena, request));

    Orlop__AppRollbackRequest q = ORLOP__APP_ROLLBACK_REQUEST__INIT;
    q.app = params->app;
    q.services = params->services;
    q.n_services = params->n_services;
    q.to = params->to;
    q.code_only = params->code_only;
    q.all = params->all;
    q.consent = params->consent;

    struct rollback_call *r = c->data = need(arena_alloc(&c->arena, sizeof *r));
    r->client = (struct rollback_client){.request = q, .arena = &c->arena};
    r->dry_run = params->dry_run;
    send_next_request(c);
}

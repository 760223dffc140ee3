// SPDX-License-Identifier: Apache-2.0
#include "write.h"

#include <errno.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/model/write_outcome.h"
#include "scheduler/core/cpu_budget.h"
#include "scheduler/features/tenants/state/tenants.h"
#include "scheduler/plan/plan.h"
#include "scheduler/state/apply.h"

struct write_call {
    struct sched *sched;
    struct bus_stream *stream; /* NULL: the client is gone */
    uint8_t client[16];
    uint64_t number;
    bool proposed;
    write_amend amend;
    char whose[TENANT_FULL_MAX]; /* "<tenant>@" */
    char app[TENANT_FULL_MAX];   /* that is applied; "": it is another write */
};

static void write_free(struct write_call *w) {
    if (!w->stream && !w->proposed) mem_free(w);
}

static void write_closed(void *ctx, struct bus_stream *stream, const struct err *err) {
    struct write_call *w = ctx;
    (void) stream;
    (void) err;
    w->stream = NULL;
    write_free(w);
}

/* What apply has stored for the client is the answer, also to a repeated request. */
static void answer(struct write_call *w) {
    const struct client *c = state_client(&w->sched->state, w->client);
    if (!c || c->number != w->number) {
        bus_fail(w->stream, -ESTALE, "superseded by a newer request from the same client");
    } else if (c->err.code) {
        bus_fail(w->stream, c->err.code, "%s", c->err.text);
    } else if (!*w->app || !w->amend(&w->sched->state, w->app, c, w->stream)) {
        int r = bus_send(w->stream, c->answer, c->answer_len);
        if (r < 0)
            bus_fail(w->stream, r, "cannot send the response");
        else
            bus_end(w->stream);
    }
}

/* By this proposal, or by an earlier one of the same request whose answer was lost. */
static bool done(const struct write_call *w) {
    const struct client *c = state_client(&w->sched->state, w->client);
    return c && c->number == w->number;
}

static void write_applied(void *ctx, int status, uint64_t idx) {
    struct write_call *w = ctx;
    struct cpu_budget_work work;
    (void) idx;
    w->proposed = false;
    cpu_budget_write_end(w->sched, w->whose);
    /* Right behind its entry. One that changes nothing, or is refused, has taken its time as well. */
    if (status == 0)
        cpu_budget_charge(w->sched, w->whose, CPU_BUDGET_REQUESTS, w->sched->applied_ns);
    cpu_budget_begin(&work, w->whose); /* its warnings take searches */
    if (w->stream && (status == 0 || done(w)))
        answer(w);
    else if (w->stream && status == -ENOSPC)
        bus_fail(w->stream, status,
                 "the disk with the scheduler's log is full; nothing was changed. Stops and "
                 "removals still work; `orlop system df` shows what uses the space");
    else if (w->stream) /* it is done once, whoever is asked again */
        bus_fail(w->stream, -EAGAIN, WRITE_OUTCOME_TEXT);
    cpu_budget_end(w->sched, &work, CPU_BUDGET_REQUESTS);
    write_free(w);
}

static int propose(struct write_call *w, Orlop__Entry__WhatCase what, const ProtobufCMessage *req,
                   struct err *why) {
    struct sched *s = w->sched;
    char buf[TENANT_NAME_MAX];
    Orlop__Entry e = ORLOP__ENTRY__INIT, *list[] = {&e};
    e.what_case = what;
    e.app_apply = (void *) (uintptr_t) req; /* all members of the union are pointers to messages */
    const char *tenant = apply_tenant_of(&e, buf);
    /* An entry names its tenant by name alone, and the backup may have another one of that name, or none. */
    if (*tenant && s->restoring) return err_say(why, -EAGAIN, "a backup is being restored; retry");
    if (!cpu_budget_write_begin(s, tenant_full(tenant, "", w->whose)))
        return err_say(why, -EAGAIN, "%d changes of tenant %s are already in progress; retry",
                       CPU_BUDGET_CHANGES_MAX, tenant);
    int r = apply_admits(&s->state, what, req, why);
    if (!r && (r = sched_propose(s, list, 1, write_applied, w)) < 0)
        (void) err_say(why, r, "the scheduler cannot accept changes now; nothing was changed");
    w->proposed = r == 0;
    if (r < 0) cpu_budget_write_end(s, w->whose);
    return r;
}

static void begin(struct sched *s, struct bus_stream *stream, Orlop__Entry__WhatCase what,
                  const ProtobufCMessage *req, const Orlop__RequestId *id, write_amend amend) {
    static const struct bus_stream_ops ops = {.closed = write_closed};
    if (!id || id->client.len != 16 || id->number == 0 || plan_is_client(id->client.data)) {
        bus_fail(stream, -EINVAL, "missing or invalid request ID");
        return;
    }
    struct write_call *w = mem_zalloc(sizeof *w);
    if (!w) {
        bus_fail(stream, -ENOMEM, "out of memory");
        return;
    }
    *w = (struct write_call){.sched = s, .stream = stream, .number = id->number, .amend = amend};
    memcpy(w->client, id->client.data, 16);
    const Orlop__AppApplyRequest *apply = (const void *) req;
    if (amend && apply->app) (void) tenants_app_key(&s->state, apply->app, w->app);
    bus_stream_accept(stream, &ops, w);
    const struct client *c = state_client(&s->state, w->client);
    if (c && c->number >= w->number) { /* asked again, or too late: it needs no entry */
        answer(w);
        return;
    }
    struct err why = {0};
    int r = propose(w, what, req, &why);
    if (r < 0) bus_fail(stream, r, "%s", r == -ENOMEM ? "out of memory" : why.text);
}

void api__write(struct sched *s, struct bus_stream *stream, Orlop__Entry__WhatCase what,
                const ProtobufCMessage *req, const Orlop__RequestId *id) {
    begin(s, stream, what, req, id, NULL);
}

void api__write_app(struct sched *s, struct bus_stream *stream, const Orlop__AppApplyRequest *req,
                    write_amend amend) {
    begin(s, stream, ORLOP__ENTRY__WHAT_APP_APPLY, &req->base, req->request, amend);
}

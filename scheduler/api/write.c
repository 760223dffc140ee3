// SPDX-License-Identifier: Apache-2.0
#include "write.h"

#include <errno.h>
#include <string.h>

#include "consent.h"
#include "proto/base/mem.h"
#include "proto/codec/sanitize.h"
#include "proto/model/write_outcome.h"
#include "scheduler/core/cpu_budget.h"
#include "scheduler/core/urgency.h"
#include "scheduler/plan/plan.h"
#include "scheduler/raft/store.h"
#include "scheduler/state/apply/apply.h"
#include "scheduler/state/policy.h"

struct write_call {
    struct sched *sched;
    struct bus_stream *stream; /* NULL: the client is gone */
    uint8_t client[16];
    uint64_t number;
    bool proposed;
    bool is_urgent; /* it may use the reserve of a full disk */
    write_amend amend;
    char whose[TENANT_FULL_MAX]; /* "<tenant>@" */
    char app[TENANT_FULL_MAX];   /* the app of an APP_APPLY, otherwise "" */

    /* While it waits for admission: */
    struct list link; /* in sched.admission */
    uint8_t *entry;   /* encoded; NULL: it is not waiting */
    size_t entry_len;
    uint64_t inc;
    int64_t tenant_created_ms;
};

static void free_write_if_finished(struct write_call *w) {
    if (!w->stream && !w->proposed) mem_free(w);
}

static void write_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct write_call *w = ctx;
    (void) err;
    w->stream = NULL;
    if (w->entry) {
        list_del(&w->link);
        mem_free(w->entry);
        cpu_budget_release_write_slot(w->sched, w->whose);
    }
    free_write_if_finished(w);
}

/* Apply stores each client's last response, so a retry gets the same one. */
static void send_stored_response(struct write_call *w) {
    const struct client *c = state_client(&w->sched->state, w->client);
    if (!c || c->number != w->number) {
        bus_fail(w->stream, -ESTALE, "superseded by a newer request from the same client");
    } else if (c->error) {
        bus_fail(w->stream, c->error, "%s", c->error_text);
    } else if (!*w->app || !w->amend(&w->sched->state, w->app, c, w->stream)) {
        int r = bus_send(w->stream, c->answer, c->answer_len);
        if (r < 0)
            bus_fail(w->stream, r, "cannot send the response");
        else
            bus_end(w->stream);
    }
}

/* Also true if an earlier attempt of the same request was applied and its response was lost. */
static bool is_applied(const struct write_call *w) {
    const struct client *c = state_client(&w->sched->state, w->client);
    return c && c->number == w->number;
}

/* Whether this request, or a later one from its client, was already applied, so that no log entry is needed. */
static bool is_applied_or_superseded(const struct write_call *w) {
    const struct client *c = state_client(&w->sched->state, w->client);
    return c && c->number >= w->number;
}

static void write_applied(void *ctx, int status, uint64_t) {
    struct write_call *w = ctx;
    struct cpu_budget_work work;
    w->proposed = false;
    cpu_budget_release_write_slot(w->sched, w->whose);
    /* This runs right after the entry was applied. Rejected and no-op entries are charged too. */
    if (status == 0)
        cpu_budget_charge(w->sched, w->whose, CPU_BUDGET_REQUESTS, w->sched->applied_ns);
    cpu_budget_begin(&work, w->whose); /* warnings may need placement searches */
    if (w->stream && (status == 0 ? is_applied_or_superseded(w) : is_applied(w)))
        send_stored_response(w);
    else if (w->stream && status == -ENOSPC)
        bus_fail(w->stream, status,
                 "the disk with the scheduler's log is full; nothing was changed. %s; "
                 "`orlop system df` shows what uses the space",
                 w->is_urgent ? "Its reserve has no room for this change"
                              : "Stops, removals, rollbacks and failovers still work");
    else if (w->stream) /* aborted, or admitted for another index; a retry is idempotent */
        bus_fail(w->stream, -EAGAIN, WRITE_OUTCOME_TEXT);
    cpu_budget_end(w->sched, &work, CPU_BUDGET_REQUESTS);
    free_write_if_finished(w);
}

static void reject_write(struct write_call *w, int code, const char *text) {
    cpu_budget_release_write_slot(w->sched, w->whose);
    bus_fail(w->stream, code, "%s", code == -ENOMEM ? "out of memory" : text);
}

static void propose_write(struct write_call *w, Orlop__Entry *e) {
    struct sched *s = w->sched;
    struct err why = {0};
    /* An entry identifies its tenant only by name, and the backup may have another one of that name, or none. */
    int r = *w->whose && s->restoring ? err_say(&why, -EAGAIN, "a backup is being restored; retry")
                                      : consent_admit(&s->state, w->stream, e, false, &why);
    if (!r && (r = sched_propose(s, &e, 1, write_applied, w)) < 0)
        (void) err_say(&why, r, "the scheduler cannot %s; nothing was changed",
                       r == -EIO ? "create the encryption key in its state directory"
                                 : "accept changes now");
    w->proposed = r == 0;
    w->is_urgent = w->proposed && urgency_of(&s->state, &e, 1) != URGENCY_NONE;
    if (r < 0) reject_write(w, r, why.text);
}

/* --- admission ------------------------------------------------------------------------------- */

static bool uses_quota(const Orlop__Entry *e) {
    const Orlop__Entry__WhatCase what = e->what_case;
    if (what == ORLOP__ENTRY__WHAT_APP_LIFE)
        return e->app_life->verb == ORLOP__LIFE_VERB__LIFE_RENAME ||
               e->app_life->verb == ORLOP__LIFE_VERB__LIFE_START ||
               e->app_life->verb == ORLOP__LIFE_VERB__LIFE_RESTART;
    if (what == ORLOP__ENTRY__WHAT_SWAP_BEGIN)
        return !e->swap_begin->undo && !e->swap_begin->accept;
    return what == ORLOP__ENTRY__WHAT_APP_APPLY || what == ORLOP__ENTRY__WHAT_APP_SCALE ||
           what == ORLOP__ENTRY__WHAT_APP_RUN || what == ORLOP__ENTRY__WHAT_JOB_RUN ||
           what == ORLOP__ENTRY__WHAT_NETWORK_CREATE || what == ORLOP__ENTRY__WHAT_CONTENT_CREATE ||
           what == ORLOP__ENTRY__WHAT_APP_RESTART;
}

/* Distinguishes tenants that had the same name. -1: it does not exist. */
static int64_t tenant_created_ms(const struct write_call *w) {
    const struct tenant_id id = tenant_of(w->whose);
    const Orlop__Tenant *t = state_tenant(&w->sched->state, id.name);
    return t ? t->created_unix_ms : -1;
}

static void admit_write(struct write_call *w, uint64_t idx) {
    struct sched *s = w->sched;
    struct arena arena;
    auto_free uint8_t *encoded = steal_ptr(&w->entry);
    arena_init(&arena, APPLY_BUDGET_BYTES);
    Orlop__Entry *e = arena_unpack(&arena, &orlop__entry__descriptor, encoded, w->entry_len);
    if (!e) {
        reject_write(w, -ENOMEM, "");
    } else if (!s->ready) {
        reject_write(w, -EAGAIN, "the leader has changed; retry");
    } else if (w->inc != s->state.inc || w->tenant_created_ms != tenant_created_ms(w)) {
        reject_write(w, -EAGAIN,
                     "the tenant was removed or restored while the request waited; retry");
    } else if (is_applied_or_superseded(w)) {
        cpu_budget_release_write_slot(s, w->whose);
        send_stored_response(w);
    } else {
        e->admitted_idx = idx;
        propose_write(w, e);
    }
    arena_fini(&arena);
}

/* Takes the first write, and moves the others of its tenant to the end. */
static struct write_call *dequeue_fairly(struct list *queue) {
    struct write_call *first = list_entry(queue->next, struct write_call, link);
    struct list later;
    list_init(&later);
    list_del(&first->link);
    list_each_safe (it, queue) {
        if (strcmp(list_entry(it, struct write_call, link)->whose, first->whose) != 0) continue;
        list_del(it);
        list_add_tail(&later, it);
    }
    list_move_all(queue, &later);
    return first;
}

static void admit_next_queued_write(void *ctx, uint64_t next_idx) {
    struct sched *s = ctx;
    struct cpu_budget_work work;
    if (list_empty(&s->admission)) return;
    struct write_call *w = dequeue_fairly(&s->admission);
    cpu_budget_begin(&work, w->whose);
    admit_write(w, next_idx);
    cpu_budget_end(s, &work, CPU_BUDGET_REQUESTS);
    if (!list_empty(&s->admission)) store_when_drained(s->store, admit_next_queued_write, s);
}

/* A write that needs no admission may overtake a queued one. A queued write is dropped if its client disconnects. */
static void enqueue_write(struct write_call *w, const Orlop__Entry *e) {
    struct sched *s = w->sched;
    w->entry = pb_pack(&e->base, &w->entry_len);
    if (!w->entry) {
        reject_write(w, -ENOMEM, "");
        return;
    }
    (void) sanitize_strings(e->base.descriptor, w->entry, w->entry_len);
    w->inc = s->state.inc;
    w->tenant_created_ms = tenant_created_ms(w);
    list_add_tail(&s->admission, &w->link);
    store_when_drained(s->store, admit_next_queued_write, s);
}

/* --- requests -------------------------------------------------------------------------------- */

static void submit_write(struct write_call *w, Orlop__Entry__WhatCase what,
                         const ProtobufCMessage *req, ProtobufCBinaryData audit) {
    struct sched *s = w->sched;
    char buf[TENANT_NAME_MAX];
    Orlop__Entry e = ORLOP__ENTRY__INIT;
    e.what_case = what;
    e.audit = audit;
    e.app_apply = (void *) (uintptr_t) req; /* all members of the union are pointers to messages */
    const char *tenant = apply_tenant_of(&e, buf);
    if (!cpu_budget_acquire_write_slot(s, tenant_full(tenant, "", w->whose)))
        bus_fail(w->stream, -EAGAIN, "%d changes of tenant %s are already in progress; retry",
                 CPU_BUDGET_CHANGES_MAX, tenant);
    else if (*tenant && uses_quota(&e))
        enqueue_write(w, &e);
    else
        propose_write(w, &e);
}

static void start_write(struct sched *s, struct bus_stream *stream, Orlop__Entry__WhatCase what,
                        const ProtobufCMessage *req, const Orlop__RequestId *id,
                        write_amend amend) {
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
    if (amend && apply->app) (void) state_app_key(&s->state, apply->app, w->app);
    bus_stream_accept(stream, &ops, w);
    const ProtobufCBinaryData audit = s->audit;
    s->audit = (ProtobufCBinaryData){0};
    if (is_applied_or_superseded(w))
        send_stored_response(w);
    else
        submit_write(w, what, req, audit);
    mem_free(audit.data);
}

bool api__is_retry(const struct sched *s, const Orlop__RequestId *id) {
    if (!id || id->client.len != 16) return false;
    const struct client *c = state_client(&s->state, id->client.data);
    return c && c->number >= id->number;
}

void api__write(struct sched *s, struct bus_stream *stream, Orlop__Entry__WhatCase what,
                const ProtobufCMessage *req, const Orlop__RequestId *id) {
    start_write(s, stream, what, req, id, NULL);
}

void api__propose_app_apply(struct sched *s, struct bus_stream *stream,
                            const Orlop__AppApplyRequest *req, write_amend amend) {
    start_write(s, stream, ORLOP__ENTRY__WHAT_APP_APPLY, &req->base, req->request, amend);
}

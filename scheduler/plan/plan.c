// SPDX-License-Identifier: Apache-2.0
/* Constructors for a plan and its entries. */
#include "plan.h"

#include <errno.h>
#include <string.h>

#include "proto/base/mem.h"
#include "scheduler/state/compat.h"
#include "scheduler/state/rules.h"

enum { ARENA_BUDGET_BYTES = 256 << 20 }; /* 10,000 tasks on 64 networks */

void plan_init(struct plan *p, const struct state *s, int64_t now_ms, uint64_t acked_idx) {
    *p = (struct plan){.s = s, .now_ms = now_ms, .acked_idx = acked_idx, .wake_ms = INT64_MAX};
    arena_init(&p->arena, ARENA_BUDGET_BYTES);
}

void plan_fini(struct plan *p) {
    loads_fini(&p->loads);
    index_fini(&p->preempting.victims);
    map_fini(&p->new_volumes);
    index_fini(&p->above);
    index_fini(&p->moving);
    index_fini(&p->networks);
    index_fini(&p->picked);
    index_fini(&p->given);
    index_fini(&p->aux);
    arena_fini(&p->arena);
}

void plan__wake(struct plan *p, int64_t at_ms) {
    if (at_ms < p->wake_ms) p->wake_ms = at_ms;
}

/* A new entry with a body as DESC says. NULL: full, or no memory. */
void *plan__add(struct plan *p, Orlop__Entry__WhatCase what,
                const ProtobufCMessageDescriptor *desc) {
    if (p->n == PLAN_ENTRIES_MAX) {
        p->full = true;
        return NULL;
    }
    Orlop__Entry *e = arena_alloc(&p->arena, sizeof *e);
    ProtobufCMessage *body = e ? arena_alloc(&p->arena, desc->sizeof_message) : NULL;
    if (!body) {
        p->error = -ENOMEM;
        return NULL;
    }
    orlop__entry__init(e);
    protobuf_c_message_init(desc, body);
    e->what_case = what;
    e->task_create = (void *) body; /* all members of the union are pointers to messages */
    p->entries[p->n++] = e;
    return body;
}

/* Names are borrowed from the state, which does not change before the plan is packed. */
void plan__create(struct plan *p, const struct service *svc, uint32_t slot,
                  const struct task *replaces) {
    Orlop__EntryTaskCreate *e =
        plan__add(p, ORLOP__ENTRY__WHAT_TASK_CREATE, &orlop__entry_task_create__descriptor);
    if (!e) return;
    ensure(rule_wants(svc, slot)); /* I22 */
    e->app = svc->app->name;
    e->service = svc->name;
    e->slot = slot;
    e->revision = state_spec_of(svc)->revision;
    if (replaces) e->replaces = replaces->id;
    e->mod = svc->mod;
}

static void drain(struct plan *p, const struct task *t, bool alone) {
    Orlop__EntryTaskDrain *e =
        plan__add(p, ORLOP__ENTRY__WHAT_TASK_DRAIN, &orlop__entry_task_drain__descriptor);
    if (!e) return;
    ensure(t->node && !rule_final(t) && t->want == ORLOP__WANT__WANT_RUN); /* I8, I22 */
    e->task = t->id;
    e->mod = t->service->mod;
    e->alone = alone;
}

void plan__drain(struct plan *p, const struct task *t) {
    drain(p, t, false);
}

void plan__drain_alone(struct plan *p, const struct task *t) {
    drain(p, t, true);
}

void plan__stop(struct plan *p, const struct task *t, bool forced) {
    Orlop__EntryTaskStop *e =
        plan__add(p, ORLOP__ENTRY__WHAT_TASK_STOP, &orlop__entry_task_stop__descriptor);
    if (!e) return;
    ensure(t->want != ORLOP__WANT__WANT_STOP && (!rule_final(t) || t->holds)); /* I11 */
    e->task = t->id;
    e->forced = forced;
    e->mod = t->service->mod;
}

Orlop__EntryUpdateStep *plan__update(struct plan *p, const struct service *svc,
                                     Orlop__UpdatePhase phase, const char *no_place) {
    Orlop__EntryUpdateStep *e =
        plan__add(p, ORLOP__ENTRY__WHAT_UPDATE_STEP, &orlop__entry_update_step__descriptor);
    if (!e) return NULL;
    e->app = svc->app->name;
    e->service = svc->name;
    e->phase = phase;
    e->mod = svc->mod;
    if (no_place) e->no_place = arena_strdup(&p->arena, no_place);
    if (!e->no_place) p->error = -ENOMEM;
    return e;
}

void plan__remove_oneoff(struct plan *p, const struct service *svc) {
    Orlop__EntryRunRemove *e =
        plan__add(p, ORLOP__ENTRY__WHAT_RUN_REMOVE, &orlop__entry_run_remove__descriptor);
    if (!e) return;
    e->app = svc->app->name;
    e->service = svc->name;
    e->mod = svc->mod;
}

/* The log has it as a client's: ours is the one that begins and ends with zeros. */
static uint8_t us[16] = {[7] = 1};

bool plan_is_client(const uint8_t id[static 16]) {
    return memcmp(id, us, sizeof us) == 0;
}

void plan__remove_app(struct plan *p, const struct app *a) {
    size_t place = p->n;
    Orlop__AppRemoveRequest *e =
        plan__add(p, ORLOP__ENTRY__WHAT_APP_REMOVE, &orlop__app_remove_request__descriptor);
    if (!e) return;
    e->app = a->name;
    e->leave_networks = e->volumes = true; /* its own are those without a name */
    e->request = arena_alloc(&p->arena, sizeof *e->request);
    if (!e->request) {
        p->error = -ENOMEM;
        return;
    }
    orlop__request_id__init(e->request);
    e->request->client = (ProtobufCBinaryData){.len = sizeof us, .data = us};
    /* Behind all that we have asked for, also where a backup was restored into a younger log. */
    e->request->number = (p->s->inc << 48) + (p->s->applied_idx + 1) * PLAN_ENTRIES_MAX + place;
}

static bool all_nodes_are_upgraded(const struct state *s) {
    for (size_t i = 0; i < s->n_members; i++)
        if (!state_node(s, s->members[i].node)) return false; /* its release is unknown */

    list_each (it, &s->nodes_changed)
        if (list_entry(it, struct node, changed)->inventory->rules < STATE_VERSION_NEWEST)
            return false;
    return true;
}

void plan_state_version(struct plan *p) {
    if (p->s->rules >= STATE_VERSION_NEWEST) return;
    const uint32_t version =
        all_nodes_are_upgraded(p->s) ? STATE_VERSION_NEWEST : STATE_VERSION_PREVIOUS;
    if (p->s->rules >= version) return;

    Orlop__EntryRules *e = plan__add(p, ORLOP__ENTRY__WHAT_RULES, &orlop__entry_rules__descriptor);
    if (!e) return;
    e->rules = version;
    if (compat_complete_upgrade_entry(p->s, &p->arena, e) < 0) p->error = -ENOMEM;
}

void plan__delete_app(struct plan *p, const struct app *a) {
    Orlop__EntryAppDelete *e =
        plan__add(p, ORLOP__ENTRY__WHAT_APP_DELETE, &orlop__entry_app_delete__descriptor);
    if (e) e->app = a->name;
}

// SPDX-License-Identifier: Apache-2.0
#include "apply.h"
#include "scheduler/state/data/data_apps.h"
#include "scheduler/state/data/data_records.h"
#include "scheduler/state/data/removed_clones.h"

#include <errno.h>
#include <stdio.h>

#include "apply_internal.h"
#include "apply_release.h"
#include "clock_set.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scheduler/state/admission/volume_format.h"
#include "scheduler/state/apps/secret_store.h"
#include "scheduler/state/identity/members.h"
#include "scheduler/state/identity/users.h"
#include "scheduler/state/network/net.h"
#include "scheduler/state/network/pool_change.h"
#include "scheduler/state/network_admin/net_growth.h"
#include "scheduler/state/network_admin/net_standalone.h"
#include "scheduler/state/place_policy.h"
#include "scheduler/state/policy.h"
#include "scheduler/state/quota_nodes.h"
#include "scheduler/state/release/release.h"
#include "scheduler/state/release/rules_update.h"
#include "scheduler/state/shares.h"
#include "scheduler/state/state_feature.h"

enum {
    ANSWER_MAX = 64 << 10,
    ANSWER_SMALL = 1 << 10,   /* STATE_CLIENTS_MAX is bound enough for these */
    ANSWERS_BYTES = 16 << 20, /* of the larger ones, tenants have their shares of this */
};

static int apply_in_feature(struct state *s, const Orlop__Entry *e, struct buf *answer,
                            struct err *why) {
    for (const struct state_feature *const *f = state_features; *f; f++) {
        int r = (*f)->apply ? (*f)->apply(s, e, answer, why) : ENTRY_NOT_HANDLED;
        if (r != ENTRY_NOT_HANDLED) return r;
    }
    return err_say(why, -ENOTSUP, "the log entry is from a newer release");
}

/* --- clients' writes: once per (client, number) ---------------------------------------------- */

/* The message of a client write begins with a RequestId. *RET_ID is NULL if the client sent none. */
static bool is_client_write(const Orlop__Entry *e, const Orlop__RequestId **ret_id) {
    if (e->what_case == ORLOP__ENTRY__WHAT__NOT_SET) return false;
    const ProtobufCMessage *m = (const void *) e->app_apply; /* any member of the oneof */
    const ProtobufCFieldDescriptor *first = m->descriptor->fields;
    if (!first || first->descriptor != &orlop__request_id__descriptor) return false;
    *ret_id = *(Orlop__RequestId *const *) (const void *) ((const char *) m + first->offset);
    return true;
}

static int keep_definition(struct state *s, const struct app *a) {
    if (a->removing || !data_apps_needs_manifest_kept(s, a->name)) return 0;
    struct spec *accepted = release_pin_accepted(a);
    if (!accepted) return -ENOMEM;
    int r = accepted->app->n_services ? data_apps_keep_removed_manifest(s, accepted->app) : 0;
    spec_unpin(accepted);
    return r;
}

static int remove_app(struct state *s, const Orlop__AppRemoveRequest *r, struct err *why) {
    int e = apply__may_remove(s, r, why);
    if (!e) e = data_records_app_removing(s, state_app(s, r->app), r->volumes);
    if (!e) e = removed_clones_app_removing(s, state_app(s, r->app), r->volumes);
    if (!e && !r->volumes) e = keep_definition(s, state_app(s, r->app));
    if (!e) e = apply__app_remove(s, r, why);
    return e < 0 ? e : STATE_FEATURES_CALL(app_removing, s, r->app, r->volumes);
}

/* It may have been removed while E was on its way: the next one of its name would find what E makes. */
static int check_tenant(const struct state *s, const Orlop__Entry *e, struct err *why) {
    char buf[TENANT_NAME_MAX];
    bool makes = e->what_case == ORLOP__ENTRY__WHAT_CONTENT_CREATE ||
                 e->what_case == ORLOP__ENTRY__WHAT_NETWORK_CREATE;
    const char *tenant =
        makes && s->rules >= RULES_GONE_MAKES_NOTHING ? apply_tenant_of(e, buf) : "";
    if (!*tenant || state_tenant(s, tenant)) return 0;
    return err_say(why, -ENOENT, "there is no tenant %.64s", tenant);
}

static int write_of(struct state *s, const Orlop__Entry *e, struct buf *answer, struct err *why) {
    if (e->what_case == ORLOP__ENTRY__WHAT_APP_APPLY)
        return apply__app_apply(s, e->app_apply, answer, why);
    if (e->what_case == ORLOP__ENTRY__WHAT_APP_REMOVE && !e->app_remove->belongings)
        return remove_app(s, e->app_remove, why);
    if (e->what_case == ORLOP__ENTRY__WHAT_APP_SCALE) return apply__app_scale(s, e->app_scale, why);
    if (e->what_case == ORLOP__ENTRY__WHAT_NODE_LABEL)
        return apply__node_label(s, e->node_label, why);
    if (e->what_case == ORLOP__ENTRY__WHAT_NODE_MODE) return apply__node_mode(s, e->node_mode, why);
    if (e->what_case == ORLOP__ENTRY__WHAT_NODE_PLACEMENT)
        return apply__node_placement(s, e->node_placement, why);
    if (e->what_case == ORLOP__ENTRY__WHAT_NODE_REMOVE)
        return apply__node_remove(s, e->node_remove, why);
    if (e->what_case == ORLOP__ENTRY__WHAT_NODE_REBALANCE)
        return apply__node_rebalance(s, e->node_rebalance, answer);
    if (e->what_case == ORLOP__ENTRY__WHAT_CONTENT_CREATE)
        return apply__content_create(s, e->content_create, why);
    if (e->what_case == ORLOP__ENTRY__WHAT_CONTENT_REMOVE)
        return apply__content_remove(s, e->content_remove, why);
    if (e->what_case == ORLOP__ENTRY__WHAT_APP_LIFE)
        return apply__app_lifecycle(s, e->app_life, answer, why);
    if (e->what_case == ORLOP__ENTRY__WHAT_APP_RUN) return apply__app_run(s, e->app_run, why);
    if (e->what_case == ORLOP__ENTRY__WHAT_NETWORK_CREATE)
        return apply__network_create(s, e->network_create, why);
    if (e->what_case == ORLOP__ENTRY__WHAT_NETWORK_REMOVE)
        return apply__network_remove(s, e->network_remove, why);
    if (e->what_case == ORLOP__ENTRY__WHAT_TOKEN_CREATE)
        return apply__token_create(s, e->token_create, why);
    if (e->what_case == ORLOP__ENTRY__WHAT_TOKEN_REMOVE)
        return apply__token_remove(s, e->token_remove, why);
    if (e->what_case == ORLOP__ENTRY__WHAT_PRINCIPAL_REMOVE)
        return apply__principal_remove(s, e->principal_remove, why);
    if (e->what_case == ORLOP__ENTRY__WHAT_USER_REVOKE)
        return apply__user_revoke(s, e->user_revoke, answer, why);
    if (e->what_case == ORLOP__ENTRY__WHAT_POOLS_SET) return apply__pools_set(s, e->pools_set, why);
    if (e->what_case == ORLOP__ENTRY__WHAT_APP_RESTART)
        return apply__app_restart(s, e->app_restart, why);
    return apply_in_feature(s, e, answer, why);
}

static int admit_deployment(const struct state *s, const Orlop__AppApplyRequest *r,
                            struct err *why) {
    int e = apply_admits_app(s, r, why);
    return e ? e : volume_format_admit(s, r, why);
}

static int admit_life(const struct state *s, const Orlop__AppLifeRequest *r, struct err *why) {
    int e = apply__check_lifecycle_request(s, r, why);
    if (e || r->verb != ORLOP__LIFE_VERB__LIFE_RENAME) return e;
    return apply__admits_rename(s, state_app(s, r->app), r, why);
}

static int admit_by_type(const struct state *s, Orlop__Entry__WhatCase what, const void *r,
                         struct err *why) {
    if (what == ORLOP__ENTRY__WHAT_APP_APPLY) return admit_deployment(s, r, why);
    if (what == ORLOP__ENTRY__WHAT_APP_SCALE) return apply_admits_scale(s, r, why);
    if (what == ORLOP__ENTRY__WHAT_APP_RUN) return apply_admits_run(s, r, why);
    if (what == ORLOP__ENTRY__WHAT_APP_REMOVE && !((const Orlop__AppRemoveRequest *) r)->belongings)
        return apply__may_remove(s, r, why);
    if (what == ORLOP__ENTRY__WHAT_APP_RESTART) return apply__may_restart(s, r, why);
    if (what == ORLOP__ENTRY__WHAT_APP_LIFE) return admit_life(s, r, why);
    if (what == ORLOP__ENTRY__WHAT_CONTENT_CREATE) return secret_store_admit(s, r, why);
    if (what == ORLOP__ENTRY__WHAT_CONTENT_REMOVE) return secret_store_may_remove(s, r, why);
    if (what == ORLOP__ENTRY__WHAT_NETWORK_CREATE) return net_may_create(s, r, why);
    if (what == ORLOP__ENTRY__WHAT_NETWORK_REMOVE) return net_may_remove(s, r, why);
    if (what == ORLOP__ENTRY__WHAT_TOKEN_CREATE) return identities_admit_token_create(r, why);
    if (what == ORLOP__ENTRY__WHAT_USER_REVOKE) return users_admit_revoke(r, why);
    return STATE_FEATURES_CALL(admit, s, what, r, why);
}

int apply_admits(const struct state *s, Orlop__Entry__WhatCase what,
                 const ProtobufCMessage *request, struct err *why) {
    int r = STATE_FEATURES_CALL(guard, s, what, request, why);
    if (!r) r = admit_by_type(s, what, request, why);
    return r ? r : state_policy.admit_request(s, what, request, why);
}

int apply__respond(const struct state *s, ProtobufCMessage *m, Orlop__Version **version,
                   struct buf *answer) {
    Orlop__Version v = ORLOP__VERSION__INIT;
    size_t len;
    v.inc = s->inc;
    v.idx = s->applied_idx;
    *version = &v;
    auto_free uint8_t *data = pb_pack(m, &len);
    *version = NULL;
    return data ? buf_add(answer, data, len) : -ENOMEM;
}

static int default_answer(const struct state *s, struct buf *answer) {
    Orlop__WriteAnswer m = ORLOP__WRITE_ANSWER__INIT;
    return apply__respond(s, &m.base, &m.version, answer);
}

const char *apply_tenant_of(const Orlop__Entry *e, char buf[static TENANT_NAME_MAX]) {
    const char *app = "", *tenant = NULL;
    if (e->what_case == ORLOP__ENTRY__WHAT_APP_APPLY) return e->app_apply->tenant;
    if (e->what_case == ORLOP__ENTRY__WHAT_CONTENT_CREATE) return e->content_create->tenant;
    if (e->what_case == ORLOP__ENTRY__WHAT_CONTENT_REMOVE) return e->content_remove->tenant;
    if (e->what_case == ORLOP__ENTRY__WHAT_NETWORK_CREATE) return e->network_create->tenant;
    if (e->what_case == ORLOP__ENTRY__WHAT_NETWORK_REMOVE) return e->network_remove->tenant;
    if (e->what_case == ORLOP__ENTRY__WHAT_APP_REMOVE) app = e->app_remove->app;
    if (e->what_case == ORLOP__ENTRY__WHAT_APP_SCALE) app = e->app_scale->app;
    if (e->what_case == ORLOP__ENTRY__WHAT_APP_RESTART) app = e->app_restart->app;
    if (e->what_case == ORLOP__ENTRY__WHAT_APP_LIFE) app = e->app_life->app;
    if (e->what_case == ORLOP__ENTRY__WHAT_APP_RUN) app = e->app_run->service;
    STATE_FEATURES_NOTIFY(entry_owner, e, &tenant, &app);
    if (tenant) return tenant;
    snprintf(buf, TENANT_NAME_MAX, "%.*s", TENANT_NAME_MAX - 1, tenant_of(app).name);
    return buf;
}

static struct client *oldest_client(const struct state *s) {
    return list_entry(s->clients_by_age.next, struct client, age);
}

/* Who makes room for a tenant's client: the oldest of any tenant that has more than its share; else of all tenants, if they
 * have more than theirs; else of all. NULL: no memory. */
static struct client *client_to_forget(const struct state *s) {
    struct map counts = {0};
    struct client *of_one = NULL, *of_all = NULL;
    size_t all = 0;
    int r = 0;
    for (struct list *it = s->clients_by_age.prev; !r && it != &s->clients_by_age; it = it->prev) {
        struct client *c = list_entry(it, struct client, age);
        if (!*c->tenant) continue;
        uintptr_t own = (uintptr_t) map_get(&counts, c->tenant) + 1;
        r = map_set(&counts, c->tenant, (void *) own);
        if (own > shares_one(STATE_CLIENTS_MAX)) of_one = c;
        if (++all > shares_all(STATE_CLIENTS_MAX)) of_all = c;
    }
    map_fini(&counts);
    return r < 0 ? NULL : of_one ? of_one : of_all ? of_all : oldest_client(s);
}

static int forget_clients(struct state *s, bool for_tenant) {
    int64_t keep_ms = (int64_t) STATE_CLIENT_DAYS * 24 * 3600 * 1000;
    while (map_len(&s->clients) > STATE_CLIENTS_MAX) {
        struct client *c = for_tenant ? client_to_forget(s) : oldest_client(s);
        if (!c) return -ENOMEM;
        state__delete_client(s, c);
    }
    while (map_len(&s->clients) && s->now_ms - oldest_client(s)->time_ms >= keep_ms)
        state__delete_client(s, oldest_client(s));
    return 0;
}

/* The client stays, so that what it repeats is not done twice. */
static int forget_answer(struct client *c) {
    mem_free(c->answer);
    c->answer = NULL;
    c->answer_len = 0;
    return state__set_client_error(
        c, -ESTALE, "the request was applied, but its response is no longer available");
}

/* TENANT has got a large one: the oldest go. */
static int forget_answers(struct state *s, const char *tenant) {
    size_t own = 0, all = 0;
    for (struct list *it = s->clients_by_age.prev; it != &s->clients_by_age; it = it->prev) {
        struct client *c = list_entry(it, struct client, age);
        if (!*c->tenant || c->answer_len <= ANSWER_SMALL) continue;
        bool is_own = str_eq(c->tenant, tenant);
        if (is_own) own += c->answer_len;
        const bool exceeds_share = (is_own && own > shares_one(ANSWERS_BYTES)) ||
                                   (all += c->answer_len) > shares_all(ANSWERS_BYTES);
        if (exceeds_share && forget_answer(c) < 0) return -ENOMEM;
    }
    return 0;
}

static int remember(struct state *s, const char *key, const char *tenant, uint64_t number,
                    const struct buf *answer, const struct err *err) {
    struct client *c = map_get(&s->clients, key);
    if (!c) {
        int r = state__add_client(s, key, &c);
        if (r < 0) return r;
    }
    mem_free(c->answer);
    c->answer_len = answer->len;
    c->answer = NULL;
    if (answer->len) {
        c->answer = mem_dup(answer->data, answer->len); /* without the spare capacity */
        if (!c->answer) return -ENOMEM;
    }
    c->number = number;
    c->time_ms = s->now_ms;
    if (state__set_client_tenant(c, tenant) < 0 ||
        state__set_client_error(c, err->code, err->text) < 0)
        return -ENOMEM;
    list_del(&c->age);
    list_add_tail(&s->clients_by_age, &c->age);
    if (*tenant && c->answer_len > ANSWER_SMALL && forget_answers(s, tenant) < 0) return -ENOMEM;
    return forget_clients(s, *tenant);
}

static void emit_journal(const struct state *s, ProtobufCBinaryData journal) {
    if (s->observer)
        s->observer(s->observer_ctx, &(struct change){.kind = CHANGE_JOURNAL, .journal = journal});
}

static int client_write(struct state *s, const Orlop__Entry *e, const Orlop__RequestId *id,
                        struct err *why) {
    if (!id || id->client.len != 16)
        return err_say(why, -EINVAL, "the request has no client id of 16 bytes");
    char key[33], buf[TENANT_NAME_MAX];
    for (size_t i = 0; i < 16; i++) snprintf(key + 2 * i, 3, "%02x", id->client.data[i]);
    const struct client *c = map_get(&s->clients, key);
    if (c && id->number == c->number) { /* the answer is there already */
        why->code = c->error;
        snprintf(why->text, sizeof why->text, "%s", c->error_text);
        return c->error;
    }
    if (c && id->number < c->number)
        return err_say(why, -ESTALE, "request %lu is older than the client's last one",
                       (unsigned long) id->number);
    /* Not remembered for the client, so that its retry is admitted again. */
    if (e->admitted_idx && e->admitted_idx != s->applied_idx)
        return err_say(why, -EAGAIN,
                       "the cluster state changed after the request was validated; retry");
    struct buf answer;
    buf_init(&answer, ANSWER_MAX);
    int r = compat_convert_entry(s, e, why);
    if (!r) r = check_tenant(s, e, why);
    s->admitted = e->admitted_idx != 0;
    s->audit = e->audit;
    if (!r) r = write_of(s, e, &answer, why);
    s->audit = (ProtobufCBinaryData){0};
    s->admitted = false;
    if (r == -ENOMEM) goto out;
    if (r == 0 && e->audit.len) emit_journal(s, e->audit);
    if (r == 0 && !answer.len) r = default_answer(s, &answer);
    if (r == 0) r = buf_error(&answer);
    const char *tenant = s->rules >= RULES_SHARES_HOLD ? apply_tenant_of(e, buf) : "";
    if (r == -ENOMEM || remember(s, key, tenant, id->number, &answer, why) < 0) r = -ENOMEM;
out:
    buf_fini(&answer);
    return r;
}

/* --- one entry ------------------------------------------------------------------------------- */

static int leader_start(struct state *s, const Orlop__EntryLeaderStart *e) {
    s->term = e->term;
    state__emit(s, CHANGE_LEADER, NULL, NULL, NULL, NULL);
    return 0;
}

static int incarnation(struct state *s, const Orlop__EntryIncarnation *e, struct err *why) {
    if (e->inc != s->inc + 1)
        return err_say(why, -ESTALE, "incarnation %lu does not follow %lu", (unsigned long) e->inc,
                       (unsigned long) s->inc);
    s->inc = e->inc;
    return e->recovered ? identities_forget_keys(s) : 0;
}

static int one(struct state *s, const Orlop__Entry *e, struct quota_tally *tally, struct err *why) {
    const Orlop__RequestId *id;
    if (is_client_write(e, &id)) return client_write(s, e, id, why);
    if (compat_convert_entry(s, e, why) < 0) return why->code;

    switch ((int) e->what_case) {
    case ORLOP__ENTRY__WHAT_LEADER_START:
        return leader_start(s, e->leader_start);
    case ORLOP__ENTRY__WHAT_INCARNATION:
        return incarnation(s, e->incarnation, why);
    case ORLOP__ENTRY__WHAT_RULES:
        return compat_upgrade(s, e->rules, why);
    case ORLOP__ENTRY__WHAT_RUN_REMOVE:
        return apply__run_remove(s, e->run_remove, why);
    case ORLOP__ENTRY__WHAT_AUTOSCALE:
        return apply__autoscale(s, e->autoscale, why);
    case ORLOP__ENTRY__WHAT_NETWORK_GROW:
        return apply__network_grow(s, e->network_grow, why);
    case ORLOP__ENTRY__WHAT_MEMBER:
        return apply__member(s, e->member, why);
    case ORLOP__ENTRY__WHAT_CA:
        return apply__ca(s, e->ca, why);
    case ORLOP__ENTRY__WHAT_PRINCIPAL:
        return apply__principal(s, e->principal, why);
    case ORLOP__ENTRY__WHAT_POOLS: {
        struct pools p = pools_from_pb(e->pools);
        return apply__pools(s, &p, why);
    }
    case ORLOP__ENTRY__WHAT_RESTORE:
        return apply__restore(s, e->restore, why);
    case ORLOP__ENTRY__WHAT_NODE_REGISTER:
        return apply__node_register(s, e->node_register, why);
    case ORLOP__ENTRY__WHAT_NODE_SYNC:
        return apply__node_sync(s, e->node_sync, why);
    case ORLOP__ENTRY__WHAT_NODE_DOWN:
        return apply__node_down(s, e->node_down, why);
    case ORLOP__ENTRY__WHAT_NODE_UP:
        return apply__node_up(s, e->node_up, why);
    case ORLOP__ENTRY__WHAT_VOLUME:
        return apply__volume(s, e->volume);
    case ORLOP__ENTRY__WHAT_TASK_CREATE:
        return apply__task_create(s, e->task_create, why);
    case ORLOP__ENTRY__WHAT_TASK_ASSIGN:
        return apply__task_assign(s, e->task_assign, tally, why);
    case ORLOP__ENTRY__WHAT_TASKS_MAKE:
        return apply__tasks_make(s, e->tasks_make, tally, why);
    case ORLOP__ENTRY__WHAT_TASK_PLACE:
        return apply__task_place(s, e->task_place, why);
    case ORLOP__ENTRY__WHAT_TASK_CLAIM:
        return apply__task_claim(s, e->task_claim, why);
    case ORLOP__ENTRY__WHAT_TASK_DRAIN:
        return apply__task_drain(s, e->task_drain, why);
    case ORLOP__ENTRY__WHAT_TASK_STOP:
        return apply__task_stop(s, e->task_stop, why);
    case ORLOP__ENTRY__WHAT_TASK_STATUS:
        return apply__task_status(s, e->task_status, why);
    case ORLOP__ENTRY__WHAT_APP_DELETE:
        return apply__app_delete(s, e->app_delete, why);
    case ORLOP__ENTRY__WHAT_JOURNAL:
        emit_journal(s, e->journal->data);
        return 0;
    case ORLOP__ENTRY__WHAT_UPDATE_STEP:
        return apply__update_step(s, e->update_step, why);
    case ORLOP__ENTRY__WHAT_RELEASE_STEP:
        return apply__release_step(s, e->release_step, why);
    case ORLOP__ENTRY__WHAT_CLOCK_SET:
        return apply__clock_set(s, e->clock_set, why);
    default:
        return apply_in_feature(s, e, NULL, why);
    }
}

static bool replaces(const Orlop__Entry *e) {
    return e->what_case == ORLOP__ENTRY__WHAT_TASK_CREATE ||
           e->what_case == ORLOP__ENTRY__WHAT_TASK_DRAIN;
}

/* It makes nodes' tasks no larger, and adds none that a tally does not count. */
static bool keeps_tally(const Orlop__Entry *e) {
    return replaces(e) || e->what_case == ORLOP__ENTRY__WHAT_TASK_ASSIGN ||
           e->what_case == ORLOP__ENTRY__WHAT_TASKS_MAKE ||
           e->what_case == ORLOP__ENTRY__WHAT_TASK_CLAIM ||
           e->what_case == ORLOP__ENTRY__WHAT_TASK_STOP;
}

int apply_batch(struct state *s, uint64_t idx, const Orlop__EntryBatch *batch,
                struct err *results) {
    ensure(idx > s->applied_idx);
    s->applied_idx = idx;
    s->next_task = 0;
    if (batch->time_unix_ms > s->now_ms) s->now_ms = batch->time_unix_ms; /* back: clock_set.h */
    s->leeway = (struct budget_cache){0};
    net_expire(s);
    struct quota_tally tally = {0};
    for (size_t i = 0; i < batch->n_entries; i++) {
        struct err why = {0};
        int r = one(s, batch->entries[i], &tally, &why);
        if (r == -ENOMEM || !keeps_tally(batch->entries[i])) quota_tally_fini(&tally);
        if (r == -ENOMEM) return r;
        if (replaces(batch->entries[i]))
            rule_use_budget(&s->leeway);
        else
            s->leeway = (struct budget_cache){0};
        if (results) results[i] = why;
        if (results && r < 0 && !why.code) results[i].code = r;
    }
    quota_tally_fini(&tally);
    return 0;
}

int apply_bytes(struct state *s, uint64_t idx, const uint8_t *data, size_t len) {
    struct arena arena;
    arena_init(&arena, APPLY_BUDGET_BYTES + len); /* a backup is as large as it is */
    Orlop__EntryBatch *b = arena_unpack(&arena, &orlop__entry_batch__descriptor, data, len);
    static const Orlop__EntryBatch nothing = ORLOP__ENTRY_BATCH__INIT;
    bool no_memory = !b && arena.exhausted && !arena.over; /* others may have had it */
    int r = no_memory
                ? -ENOMEM
                : apply_batch(s, idx, b && b->n_entries <= APPLY_ENTRIES_MAX ? b : &nothing, NULL);
    arena_fini(&arena);
    return r;
}

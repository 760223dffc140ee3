// SPDX-License-Identifier: Apache-2.0
/* The way of an entry: the leader admits it, it waits behind others, and every scheduler applies it. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scenario_int.h"
#include "scheduler/features/tenants/state/tenants.h"
#include "scheduler/state/apply/apply.h"
#include "scheduler/state/persist/state_codec.h"
#include "scheduler/state/rules.h"
#include "tests/lib/invariants.h"

static void expect_same(const struct state *a, const struct state *b) {
    auto_free uint8_t *of_a = NULL;
    auto_free uint8_t *of_b = NULL;
    size_t n, m;
    ensure(state_encode(a, &of_a, &n) == 0 && state_encode(b, &of_b, &m) == 0);
    bool follower_has_the_same = n == m && memcmp(of_a, of_b, n) == 0;
    ensure(follower_has_the_same);
}

void scenario__unfollow(struct scenario *sc) {
    if (sc->follower) state_fini(sc->follower);
    mem_free(steal_ptr(&sc->follower));
}

void scenario__follow(struct scenario *sc) {
    auto_free uint8_t *saved = NULL;
    struct err why = {0};
    size_t len;
    if (sc->follower) expect_same(&sc->s, sc->follower);
    scenario__unfollow(sc);
    ensure((sc->follower = mem_alloc(sizeof *sc->follower)));
    state_init(sc->follower);
    ensure(state_encode(&sc->s, &saved, &len) == 0);
    if (state_decode(sc->follower, saved, len, &why) < 0) fprintf(stderr, "%s\n", why.text);
    ensure(!why.code);
    expect_same(&sc->s, sc->follower);
}

/* The least that a quota has to count: not what nodes add to a global service, nor what is on its way out. */
static uint64_t tasks_of(const struct state *s, const char *tenant) {
    uint64_t n = 0;
    list_each_entry (const struct service, svc, &s->services_changed, changed) {
        const struct spec_service *def = rule_wanted(svc);
        if (!def || !str_eq(svc->app->spec->app->tenant, tenant) || spec_is_global(def)) continue;
        n += svc->oneoff ? !rule_oneoff_over(svc) : rule_replicas(svc);
    }
    return n;
}

/* No tenant has more than the highest quota that it has had. */
static void expect_within_quotas(struct scenario *sc) {
    const char *name;
    for (size_t i = 0; map_next(&sc->s.tenants, &i, &name, NULL);) {
        uint32_t now = state_tenant(&sc->s, name)->tasks;
        uintptr_t most = (uintptr_t) map_get(&sc->most_tasks, name);
        if (!now || now > most) most = now ? now : UINT32_MAX;
        ensure(map_set(&sc->most_tasks, name, (void *) most) == 0);
        ensure(tasks_of(&sc->s, name) <= most);
    }
}

static void commit(struct scenario *sc, const struct proposal *p) {
    struct arena a;
    arena_init(&a, APPLY_BUDGET_BYTES);
    const Orlop__EntryBatch *b = arena_unpack(&a, &orlop__entry_batch__descriptor, p->data, p->len);
    auto_free struct err *results = b ? mem_array(b->n_entries + 1, sizeof *results) : NULL;
    ensure(results);
    ensure(apply_batch(&sc->s, ++sc->idx, b, results) == 0);
    for (size_t i = 0; i < b->n_entries; i++)
        if (results[i].code) buf_printf(sc->out, "  refused: %s\n", results[i].text);
    arena_fini(&a);
    if (sc->skip_invariants) return;
    invariants_check(&sc->s);
    expect_within_quotas(sc);
    if (sc->follower)
        ensure(apply_bytes(sc->follower, sc->idx, p->data, p->len) == 0);
    else
        invariants_snapshot(&sc->s);
}

void scenario__commit(struct scenario *sc) {
    for (size_t i = 0; i < sc->n_proposals; i++) {
        commit(sc, &sc->proposals[i]);
        mem_free(sc->proposals[i].data);
    }
    sc->n_proposals = 0;
}

void scenario__apply(struct scenario *sc, Orlop__Entry **entries, size_t n) {
    Orlop__EntryBatch b = ORLOP__ENTRY_BATCH__INIT;
    struct proposal *p = &sc->proposals[sc->n_proposals++];
    b.time_unix_ms = sc->now_ms;
    b.entries = entries;
    b.n_entries = n;
    ensure((p->data = pb_pack(&b.base, &p->len)));
    if (!sc->late || sc->n_proposals == PROPOSALS_MAX) scenario__commit(sc);
}

static int admit(const struct state *s, const Orlop__Entry *e, struct err *why) {
    const Orlop__App *app = e->what_case == ORLOP__ENTRY__WHAT_APP_APPLY ? e->app_apply->app
                            : e->what_case == ORLOP__ENTRY__WHAT_APP_RUN ? e->app_run->app
                                                                         : NULL;
    char buf[TENANT_NAME_MAX];
    const char *tenant = apply_tenant_of(e, buf);
    if (*tenant && !state_tenant(s, tenant)) return err_say(why, -1, "no tenant %s", tenant);
    int r = app ? tenants_enforce_isolation(s, app, why) : 0;
    return r < 0 ? r : apply_admits(s, e->what_case, &e->app_apply->base, why);
}

void scenario__apply_one(struct scenario *sc, Orlop__Entry__WhatCase what, void *body) {
    Orlop__Entry e = ORLOP__ENTRY__INIT;
    Orlop__Entry *list[] = {&e};
    struct err why = {0};
    e.what_case = what;
    e.app_apply = body;
    if (sc->asks && admit(&sc->s, &e, &why) < 0)
        buf_printf(sc->out, "  not admitted: %s\n", why.text);
    else
        scenario__apply(sc, list, 1);
}

void scenario__request_id(struct scenario *sc, Orlop__RequestId *id) {
    static uint8_t client[16] = {1};
    orlop__request_id__init(id);
    id->client = (ProtobufCBinaryData){sizeof client, client};
    id->number = ++sc->requests;
}

char *scenario__tenant(const char *full, char buf[static TENANT_NAME_MAX]) {
    snprintf(buf, TENANT_NAME_MAX, "%.*s", TENANT_NAME_MAX - 1, tenant_of(full).name);
    return buf;
}

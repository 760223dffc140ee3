// SPDX-License-Identifier: Apache-2.0
#include "incidents.h"

#include <errno.h>
#include <stdio.h>

#include "incident_text.h"
#include "payload.h"
#include "proto/base/mem.h"
#include "proto/codec/sanitize.h"
#include "proto/model/tenant.h"
#include "scheduler/core/problem_privacy.h"
#include "scheduler/features/silences/state/silences.h"
#include "scheduler/features/webhooks/state/webhooks.h"
#include "scheduler/problems/causes.h"
#include "scheduler/problems/kinds.h"
#include "scheduler/state/apps/names.h"

enum {
    RECORD_BUDGET = 1 << 16,
    UPDATE_BUDGET = 256 << 20,
    KEY_MAX = TENANT_FULL_MAX + PROBLEM_KEY_MAX
};

/* The open problems of one incident. */
struct group {
    struct incident_members all, unsilenced;
};

/* --- grouping ---------------------------------------------------------------------------------- */

static const char *incident_key(const Orlop__Problem *m, char buf[static KEY_MAX]) {
    char own[PROBLEM_KEY_MAX];
    const char *tenant = problem_cause_is_private(m) ? "" : m->tenant;
    snprintf(buf, KEY_MAX, "%s/%s", tenant, *m->cause ? m->cause : problem_key(m, own));
    return buf;
}

static void add_member(struct incident_members *to, const Orlop__Problem *m) {
    if (*m->cause)
        incident_members_add_follower(to, m);
    else
        to->root = m;
}

static int group_problems(const struct incident_inputs *in, struct arena *a, struct map *groups) {
    char key[KEY_MAX], name[TENANT_FULL_MAX];
    struct problem_cursor at = {0};
    for (const struct problem *p; (p = problem_table_next(in->problems, &at));) {
        const Orlop__Problem *m = &p->m;
        const char *app = tenant_full(m->tenant, m->app, name);
        if (!p->open || (*in->chat->app && !names_app(in->chat->app, app))) continue;

        struct group *g = map_get(groups, incident_key(m, key));
        if (!g) {
            if (!(g = arena_alloc(a, sizeof *g)) || map_set(groups, key, g) < 0) return -ENOMEM;
            *g = (struct group){0};
        }
        add_member(&g->all, m);
        if (!silences_until_ms(in->state, (struct silence_subject){m->code, app, m->node},
                               in->now_ms))
            add_member(&g->unsilenced, m);
    }
    return 0;
}

/* --- decisions --------------------------------------------------------------------------------- */

static enum incident_phase phase_of(const struct incident_members *members) {
    if (members->has_critical_follower)
        return members->has_blocked_failover ? INCIDENT_STUCK : INCIDENT_OUTAGE;
    if (members->root)
        return str_eq(members->root->severity, PROBLEM_CRITICAL) ? INCIDENT_CRITICAL
                                                                 : INCIDENT_WARNING;
    return members->n_followers ? INCIDENT_REMAINS : INCIDENT_OVER;
}

static enum incident_phase told_phase(const struct incident *x) {
    return x->told ? (enum incident_phase) x->told->phase : INCIDENT_OVER;
}

/* A silence withholds bad news, and must not look like good news. */
static enum incident_phase phase_to_tell(const struct incident *x, const struct group *g) {
    const enum incident_phase told = told_phase(x), unsilenced = phase_of(&g->unsilenced),
                              all = phase_of(&g->all);
    if (unsilenced > told) return unsilenced;
    return all < told ? all : told;
}

static const Orlop__Problem *first_member(const struct incident_members *members) {
    return members->root ? members->root : members->followers[0];
}

static int64_t settling_time_ms(const struct incident *x, const struct group *g) {
    if (x->next > told_phase(x))
        return problem_can_be_grouped(first_member(&g->unsilenced)->code) ? INCIDENT_GATHER_MS : 0;
    return x->told->grouped || g->all.n_followers ? INCIDENT_CALM_MS : 0;
}

/* Bad news is never postponed by more bad news. Good news has to stay the same. */
static bool has_settled(struct incident *x, const struct group *g, int64_t mono_ms) {
    const enum incident_phase told = told_phase(x), phase = phase_to_tell(x, g);
    const bool is_still_worse = phase > told && x->next > told;
    if (phase != x->next && !is_still_worse) x->next_since_ms = mono_ms;
    x->next = phase;
    return phase != told && mono_ms - x->next_since_ms >= settling_time_ms(x, g);
}

/* The problem that the chat knows is still open, but now follows from another, whose incident reports on it. */
static bool has_merged(const struct incident *x, const char *key, const struct problem_table *t) {
    if (told_phase(x) == INCIDENT_OVER) return false;
    const Orlop__Event *title = x->told->title;
    const struct problem *root =
        problem_table_get(t, *title->service ? title->app : "", strchr(key, '/') + 1);
    return root && root->open && *root->m.cause;
}

static bool is_worth_a_message(enum incident_phase before, enum incident_phase now,
                               const Orlop__StoredWebhook *chat) {
    const bool only_eases = now < before && now > INCIDENT_REMAINS &&
                            (before < INCIDENT_OUTAGE || now >= INCIDENT_OUTAGE);
    const char *kind = now == INCIDENT_OVER ? "problem.resolved" : "problem.opened";
    return !only_eases && webhooks_wants_kind(chat, kind);
}

/* --- records ----------------------------------------------------------------------------------- */

static struct incident *get_incident(struct incidents *all, const char *key) {
    struct incident *x = map_get(&all->by_key, key);
    if (x || !(x = mem_zalloc(sizeof *x))) return x;
    arena_init(&x->arena, RECORD_BUDGET);
    if (map_set(&all->by_key, key, x) < 0) mem_free(steal_ptr(&x));
    return x;
}

static void free_incident(struct incident *x) {
    arena_fini(&x->arena);
    mem_free(x);
}

static void forget(struct incidents *all, const char *key, struct incident *x) {
    if (x->told) all->changed(all->ctx, key, NULL);
    free_incident(map_del(&all->by_key, key));
}

/* TOLD may borrow from the record that it replaces. */
static int set_told(struct incidents *all, const char *key, struct incident *x,
                    const Orlop__ChatIncident *told) {
    size_t len;
    auto_free uint8_t *packed = pb_pack(&told->base, &len);
    if (!packed) return -ENOMEM;
    (void) sanitize_strings(told->base.descriptor, packed,
                            len); /* truncation can split a character */
    arena_fini(&x->arena);
    arena_init(&x->arena, RECORD_BUDGET);
    if (!(x->told = arena_unpack(&x->arena, told->base.descriptor, packed, len))) return -ENOMEM;
    x->next = told_phase(x);
    all->changed(all->ctx, key, x->told);
    return 0;
}

static int tell(struct incidents *all, const char *key, struct incident *x, const struct group *g,
                const struct incident_inputs *in) {
    SCOPED_ARENA(a, RECORD_BUDGET);
    const enum incident_phase before = told_phase(x);
    const struct incident_members *members = x->next > before ? &g->unsilenced : &g->all;
    Orlop__ChatIncident now = ORLOP__CHAT_INCIDENT__INIT;
    Orlop__Event title;
    if (before != INCIDENT_OVER) now = *x->told;
    if (before == INCIDENT_OVER || members->root) {
        title = incident_problem_event(&a, first_member(members));
        now.title = &title;
    }
    now.phase = x->next;
    now.grouped |=
        members->n_followers > (members->root ? 0 : 1) || (before && members->n_followers);
    now.urgent |= x->next >= INCIDENT_CRITICAL || (x->told && *x->told->message && x->told->urgent);
    if (a.exhausted) return -ENOMEM;

    struct buf text;
    char id[PAYLOAD_ID_MAX];
    buf_init(&text, WEBHOOK_BODY_MAX);
    if (!in->adopt && is_worth_a_message(before, x->next, in->chat)) {
        incident_write_message(&text, &a, before, &now, members);
        Orlop__Event e = ORLOP__EVENT__INIT;
        e.time_unix_ms = in->now_ms;
        e.name = key;
        now.message = buf_str(&text);
        now.message_id = payload_id_of(&e, id);
    }
    const int r = buf_error(&text) || a.exhausted ? -ENOMEM : set_told(all, key, x, &now);
    buf_fini(&text);
    return r;
}

static int update_incident(struct incidents *all, const char *key, struct incident *x,
                           const struct group *g, const struct incident_inputs *in) {
    const bool has_message = x->told && *x->told->message;
    if (has_merged(x, key, in->problems)) {
        forget(all, key, x);
        return 0;
    }

    const bool is_due = has_settled(x, g, in->mono_ms) || (in->adopt && x->next != told_phase(x));
    if (is_due) return tell(all, key, x, g, in);
    if (x->next == INCIDENT_OVER && told_phase(x) == INCIDENT_OVER && !has_message)
        forget(all, key, x);
    return 0;
}

int incidents_update(struct incidents *all, const struct incident_inputs *in) {
    static const struct group empty;
    SCOPED_ARENA(a, UPDATE_BUDGET);
    struct map groups = {0};
    const char *key;
    void *x;
    int r = group_problems(in, &a, &groups);
    for (size_t i = 0; !r && map_next(&groups, &i, &key, NULL);)
        if (!get_incident(all, key)) r = -ENOMEM;

    for (size_t i = 0; !r && map_next(&all->by_key, &i, &key, &x);) {
        const struct group *g = map_get(&groups, key);
        r = update_incident(all, key, x, g ? g : &empty, in);
    }
    map_fini(&groups);
    return r;
}

int incidents_restore(struct incidents *all, const char *key, const Orlop__ChatIncident *told) {
    const bool is_valid = told->title && told->phase <= INCIDENT_STUCK && strchr(key, '/');
    if (!is_valid) {
        all->changed(all->ctx, key, NULL);
        return 0;
    }
    struct incident *x = get_incident(all, key);
    return x ? set_told(all, key, x, told) : -ENOMEM;
}

void incidents_confirm_messages(struct incidents *all, const struct map *queued) {
    const char *key;
    void *value;
    for (size_t i = 0; map_next(&all->by_key, &i, &key, &value);) {
        Orlop__ChatIncident *told = ((struct incident *) value)->told;
        if (!told || !*told->message || map_get(queued, told->message_id)) continue;
        told->message = told->message_id = "";
        all->changed(all->ctx, key, told);
    }
}

void incidents_fini(struct incidents *all) {
    void *x;
    for (size_t i = 0; map_next(&all->by_key, &i, NULL, &x);) free_incident(x);
    map_fini(&all->by_key);
}

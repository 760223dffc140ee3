// SPDX-License-Identifier: Apache-2.0
#include "quota_bytes.h"

#include <errno.h>

#include "proto/base/str.h"
#include "scheduler/state/release/app_history.h"

/* --- in the snapshot ------------------------------------------------------------------------- */

static bool counts_sealed_size_and_logins(const struct state *s, const struct spec *p) {
    return *p->app->tenant && s->rules >= RULES_SHARES_HOLD;
}

static size_t spec_stored_bytes(const struct state *s, const struct spec *p) {
    return (counts_sealed_size_and_logins(s, p) ? p->sealed_bytes : p->bytes) +
           (p->requested ? spec_stored_bytes(s, p->requested) : 0);
}

static size_t login_stored_bytes(const Orlop__RegistryLogin *l) {
    return l ? protobuf_c_message_get_packed_size(&l->base) : 0;
}

typedef size_t (*measure_cb)(const struct state *s, const struct spec *p);

static size_t sum_revisions(const struct app *a, measure_cb of) {
    size_t n = of(a->state, app_history_at(a, 0));
    for (size_t i = 0; i < a->release.n_variants; i++) n += of(a->state, a->release.variants[i]);
    for (size_t i = 0; i < a->n_history; i++) n += of(a->state, a->history[i]);
    map_each (const struct service, svc, &a->services)
        if (svc->oneoff) n += of(a->state, svc->oneoff);
    return n;
}

static size_t bytes_of(const struct app *a) {
    size_t n = sum_revisions(a, spec_stored_bytes);
    for (size_t i = 0; counts_sealed_size_and_logins(a->state, a->spec) && i < a->logins.n; i++)
        n += login_stored_bytes(a->logins.v[i]);
    return n;
}

/* A new revision evicts the oldest one, unless a task or an update still needs it. */
static size_t freed_bytes(const struct app *a, measure_cb of) {
    size_t n = 0;
    if (!a || a->n_history < STATE_HISTORY) return 0;
    if (!counts_sealed_size_and_logins(a->state, a->spec))
        return of(a->state, a->history[a->n_history - 1]);
    for (size_t i = app_history_count_retained(a, 1); i < a->n_history; i++)
        if (a->history[i]->refs == 1) n += of(a->state, a->history[i]);
    return n;
}

uint64_t quota_bytes_all(const struct state *s) {
    uint64_t all = 0;
    void *value;
    for (size_t i = 0; map_next(&s->apps, &i, NULL, &value);) all += bytes_of(value);
    return all;
}

void quota_bytes_add_to_cached_total(const struct app *a) {
    struct derived_most *m = &a->state->derived.most;
    m->has_bytes &= m->rules == a->state->rules;
    m->bytes += bytes_of(a);
}

static bool fits_cluster_total(const struct state *s, size_t more) {
    struct derived_most *m = (struct derived_most *) (uintptr_t) &s->derived.most;
    if (!m->has_bytes || m->rules != s->rules || m->bytes + more > QUOTA_BYTES_ALL)
        m->bytes = quota_bytes_all(s);
    m->has_bytes = true;
    m->rules = s->rules;
    return m->bytes + more <= QUOTA_BYTES_ALL;
}

/* Checks a change of TENANT that adds MORE bytes and frees ROOM. */
static int check_stored_bytes(const struct state *s, const char *tenant, size_t more, size_t room,
                              struct err *why) {
    if (s->admitted || s->rules < RULES_BYTES_OF_APPS || more <= room) return 0;
    if (!*tenant && fits_cluster_total(s, more - room)) return 0;
    size_t own = more - room, tenants = own, all = own;
    map_each (const struct app, one, &s->apps) {
        size_t n = bytes_of(one);
        all += n;
        if (*one->spec->app->tenant) tenants += n;
        if (str_eq(one->spec->app->tenant, tenant)) own += n;
    }
    if (*tenant && own > QUOTA_BYTES_TENANT)
        return err_say(why, -EDQUOT,
                       "the apps of tenant %s and their revision history would take %zu MiB of %d: "
                       "remove an app, or use smaller configs and secrets",
                       tenant, own >> 20, QUOTA_BYTES_TENANT >> 20);
    if (all > QUOTA_BYTES_ALL || (*tenant && tenants > QUOTA_BYTES_TENANTS))
        return err_say(
            why, -ENOSPC,
            "there is no room for the app: all apps%s and their revision history may take %d MiB",
            *tenant ? " of tenants" : "", (*tenant ? QUOTA_BYTES_TENANTS : QUOTA_BYTES_ALL) >> 20);
    return 0;
}

int quota_bytes_check(const struct state *s, const struct app *a, const struct spec *p, bool oneoff,
                      struct err *why) {
    return check_stored_bytes(s, p->app->tenant, spec_stored_bytes(s, p),
                              oneoff ? 0 : freed_bytes(a, spec_stored_bytes), why);
}

int quota_bytes_check_logins(const struct state *s, const struct quota_nodes *q, struct err *why) {
    const struct credentials *old = q->app ? &q->app->logins : NULL;
    size_t more = 0, room = 0;
    for (size_t i = 0; counts_sealed_size_and_logins(s, q->spec) && i < q->n_logins; i++) {
        more += login_stored_bytes(q->logins[i]);
        if (old)
            room += login_stored_bytes(credentials_find(old->v, old->n, q->logins[i]->registry));
    }
    return check_stored_bytes(s, q->spec->app->tenant, more, room, why);
}

/* --- in memory ------------------------------------------------------------------------------- */

enum {
    OWN = 2 * QUOTA_BYTES_TENANT,
    ALL = 2 * QUOTA_BYTES_TENANTS,
    ONE = OWN / (STATE_HISTORY + 1)
};

/* A small manifest can refer to one definition thousands of times. Each dry run and each scheduler start hashes all of
 * that on the event loop, so this many hashed bytes count as one byte of memory. */
enum { HASHED_FOR_ONE = 8 };

static size_t spec_memory_bytes(const struct state *, const struct spec *p) {
    size_t hashed = p->hashed_bytes / HASHED_FOR_ONE;
    return hashed > p->arena.used ? hashed : p->arena.used;
}

static int refuse_memory(const char *what, const char *tenant, size_t bytes, size_t most,
                         struct err *why) {
    return err_say(why, *tenant ? -EDQUOT : -ENOSPC,
                   "%s%s would take %zu MiB of the schedulers' memory; at most %zu: use fewer "
                   "labels, variables and mounts",
                   what, tenant, bytes >> 20, most >> 20);
}

int quota_bytes_check_memory(const struct state *s, const struct quota_nodes *q, struct err *why) {
    const char *tenant = q->spec->app->tenant;
    size_t more = spec_memory_bytes(s, q->spec),
           room = q->oneoff ? 0 : freed_bytes(q->app, spec_memory_bytes);
    size_t own = more, all = more;
    if (!*tenant) return 0;
    map_each (const struct app, a, &s->apps) {
        size_t n = *a->spec->app->tenant ? sum_revisions(a, spec_memory_bytes) : 0;
        all += n;
        if (str_eq(a->spec->app->tenant, tenant)) own += n;
    }
    own -= room;
    all -= room;
    /* Applies even if the change frees space, because concurrent changes would each count the same freed revision. */
    if (more > ONE) return refuse_memory("this app of tenant ", tenant, more, ONE, why);
    if (own > OWN)
        return refuse_memory("all revisions of the apps of tenant ", tenant, own, OWN, why);
    if (all <= ALL || more <= room) return 0;
    return refuse_memory("the apps of all tenants", "", all, ALL, why);
}

size_t quota_bytes_job_runs_left(const struct state *s, const char *tenant) {
    size_t own = 0, each = 0;
    map_each (const struct app, a, &s->apps) {
        if (!str_eq(a->spec->app->tenant, tenant)) continue;
        own += sum_revisions(a, spec_memory_bytes);
        if (a->spec->has_jobs)
            each += spec_memory_bytes(s, a->spec); /* an upper bound for one run */
    }
    return own < OWN ? (OWN - own) / (each + 1) : 0;
}

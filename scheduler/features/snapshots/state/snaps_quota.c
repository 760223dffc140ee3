// SPDX-License-Identifier: Apache-2.0
#include "snaps_quota.h"

#include <errno.h>
#include <stdckdint.h>

#include "proto/base/str.h"
#include "proto/model/microvm.h"
#include "scheduler/features/tenants/state/quota_disk.h"
#include "scheduler/features/tenants/state/tenants.h"
#include "scheduler/state/shares.h"
#include "swaps.h"

static bool has_same_app_and_schedule(const Orlop__Snap *a, const Orlop__Snap *b) {
    return *a->schedule && str_eq(a->schedule, b->schedule) && str_eq(a->app, b->app);
}

static bool entry_expires(const struct state *s, const Orlop__EntrySnapAdd *e,
                          const Orlop__Snap *old) {
    const Orlop__Snap *m;
    uint32_t newer = 1;
    for (size_t i = 0; i < e->n_expired_ids; i++)
        if (e->expired_ids[i] == old->id)
            return snap_is_automatic(old) ? tenant_same(old->app, e->snap->app)
                                          : *old->schedule && str_eq(old->app, e->snap->app);
    /* The rest is for entries of state version 7. */
    if (!has_same_app_and_schedule(e->snap, old)) return false;
    if (e->keep_ms && old->moment_unix_ms < e->snap->moment_unix_ms &&
        (uint64_t) e->snap->moment_unix_ms - (uint64_t) old->moment_unix_ms > e->keep_ms)
        return true;
    bool behind = false;
    for (size_t i = 0;
         e->keep_count && newer < e->keep_count && (m = snaps_next_of_app(s, old->app, &i));) {
        newer += behind && has_same_app_and_schedule(m, old);
        behind |= m == old;
    }
    return e->keep_count && newer >= e->keep_count;
}

const Orlop__Snap *snaps_quota_next_expired(const struct state *s, const Orlop__EntrySnapAdd *e,
                                            struct expiry_cursor *at) {
    const Orlop__Snap *old;
    while ((old = snaps_next_in(s, SNAPS_AUTOMATIC, &at->automatic)))
        if (entry_expires(s, e, old)) return old;
    while ((old = snaps_next_of_app(s, e->snap->app, &at->of_app)))
        if (!snap_is_automatic(old) && entry_expires(s, e, old)) return old;
    return NULL;
}

static bool fits_tenant_and_total_limits(const char *app, size_t more, size_t own, size_t tenants,
                                         size_t all, size_t max) {
    return all + more <= max && (!tenant_of(app).set || (own + more <= shares_one(max) &&
                                                         tenants + more <= shares_all(max)));
}

static int check_state_bytes(const struct snaps_uses *u, const char *app, size_t more,
                             struct err *why) {
    if (fits_tenant_and_total_limits(app, more, u->own.state_bytes, u->tenants.state_bytes,
                                     u->all.state_bytes, SNAPS_BYTES))
        return 0;
    return err_say(
        why, -ENOSPC,
        "the limit for snapshot metadata is reached: delete snapshots with `orlop snapshot rm`");
}

static int check_version_and_find_tenant(const struct state *s, const char *app,
                                         const Orlop__Tenant **ret, struct err *why) {
    const struct tenant_id owner = tenant_of(app);
    *ret = owner.set ? state_tenant(s, owner.name) : NULL;
    if (s->rules < RULES_SNAPSHOTS)
        return err_say(why, -ENOTSUP, "the cluster's state version did not support snapshots");
    return *ret || !owner.set ? 0 : err_say(why, -ENOENT, "there is no tenant %s", owner.name);
}

/* The size of the ready standby copies of APP's tenant, excluding standby BUT. */
static uint64_t standby_bytes(const struct state *s, const char *app, const Orlop__Standby *but) {
    const Orlop__Standby *m;
    uint64_t bytes = 0;
    for (size_t i = 0; (m = snaps_next_standby(s, &i));)
        if (m != but && tenant_same(m->app, app))
            bytes += snaps_file_bytes(
                &(Orlop__Snap){.parts = m->ready->parts, .n_parts = m->ready->n_parts});
    return bytes;
}

uint64_t snaps_quota_standby_bytes_left(const struct state *s, const Orlop__Standby *m) {
    const Orlop__Tenant *tenant;
    if (check_version_and_find_tenant(s, m->app, &tenant, NULL) < 0) return 0;
    if (!tenant || !tenant->disk_bytes) return UINT64_MAX;
    const uint64_t used =
        snaps_sum_limited_usage(s, m->app).own.file_bytes + standby_bytes(s, m->app, m);
    return used < tenant->disk_bytes ? tenant->disk_bytes - used : 0;
}

bool snaps_quota_is_of_store(const struct state *s, const Orlop__Snap *m) {
    return m->of_sandbox && s->rules >= RULES_SANDBOX_RECIPES;
}

int snaps_quota_check(const struct state *s, const Orlop__EntrySnapAdd *e, uint64_t *ret_bytes,
                      struct err *why) {
    const char *app = e->snap->app;
    const Orlop__Tenant *tenant;
    const Orlop__Snap *old;
    int r = check_version_and_find_tenant(s, app, &tenant, why);
    if (r < 0) return r;
    /* A capture can take hours, during which the tenant may be removed and its name reused. */
    if (tenant && !e->snap->imported && e->snap->moment_unix_ms < tenant->created_unix_ms)
        return err_say(why, -ENOENT, "its tenant has been removed meanwhile");
    if (snaps_quota_is_of_store(s, e->snap)) {
        if (ret_bytes) *ret_bytes = tenant && tenant->disk_bytes ? tenant->disk_bytes : UINT64_MAX;
        return 0;
    }

    struct snaps_uses u = snaps_sum_limited_usage(s, app);
    u.own.file_bytes += standby_bytes(s, app, NULL);
    size_t going = 0;
    for (struct expiry_cursor at = {0}; (old = snaps_quota_next_expired(s, e, &at));) {
        going++;
        u.own.file_bytes -= snaps_file_bytes(old);
    }
    if (tenant && !e->snap->of_sandbox &&
        u.own.snaps - u.own.of_sandboxes.snaps - going >= SNAPS_TENANT_MAX)
        return err_say(
            why, -EDQUOT,
            "tenant %s has %d snapshots, which is the limit: remove some with `orlop snapshot rm`",
            tenant->name, SNAPS_TENANT_MAX);
    if (!going && !fits_tenant_and_total_limits(app, 1, u.own.snaps, u.tenants.snaps, u.all.snaps,
                                                snaps_max(s)))
        return err_say(
            why, -ENOSPC,
            "the cluster has reached its snapshot limit: remove some with `orlop snapshot rm`");
    uint64_t most = tenant ? tenant->disk_bytes : 0,
             wanted = u.own.file_bytes + snaps_file_bytes(e->snap);
    if (most && wanted > most)
        return err_say(why, -EDQUOT,
                       "the snapshots of tenant %s would hold %llu MiB, above its quota of %llu "
                       "MiB: remove some with `orlop snapshot rm`%s",
                       tenant->name, (unsigned long long) (wanted >> 20),
                       (unsigned long long) (most >> 20),
                       e->snap->of_sandbox ? ", or remove paused sandboxes or templates" : "");
    if (ret_bytes) *ret_bytes = most ? most - wanted : UINT64_MAX;
    size_t more =
        orlop__entry_snap_add__get_packed_size(e) + snaps_manifest_overhead_bytes(e->manifest);
    return check_state_bytes(&u, app, more, why);
}

/* The larger of the data that F installs and the data that it keeps for an undo. */
static uint64_t undo_bytes_of(const struct state *s, const Orlop__Swap *w,
                              const Orlop__SwapFill *f) {
    bool is_root = f->was_here && f->place->kind == ORLOP__SNAP_PLACE__KIND__ROOT;
    const struct service *svc = is_root ? state_service(s, w->app, f->place->service) : NULL;
    const struct task *t = svc ? swaps_placed_task(svc, f->place->slot) : NULL;
    uint64_t goes = t ? quota_disk_of_task(s, t->def->def) : 0;
    uint64_t comes = f->limit_bytes > f->bytes ? f->limit_bytes : f->bytes;
    return goes > comes ? goes : comes;
}

/* A move has a source and a destination SwapFill for each part; only the latter counts. */
uint64_t snaps_quota_undo_bytes(const struct state *s, const Orlop__Swap *w) {
    uint64_t bytes = 0;
    for (size_t i = 0; tenant_of(w->app).set && i < w->n_fills; i++) {
        if (w->kind == ORLOP__SWAP__KIND__MOVE && w->fills[i]->was_here) continue;
        if (ckd_add(&bytes, bytes, undo_bytes_of(s, w, w->fills[i]))) return UINT64_MAX;
    }
    return bytes;
}

bool snaps_quota_starts_sandbox(const Orlop__SwapBeginRequest *r) {
    return r->swap->kind == ORLOP__SWAP__KIND__CLONE && r->manifest && sandbox_is_app(r->manifest);
}

/* A swap whose services never start keeps its undo data, even after the app is removed. A tenant's
 * only swap is always allowed. */
static int check_undo_quota(const struct state *s, const Orlop__Tenant *t, const Orlop__Swap *next,
                            struct err *why) {
    const Orlop__Swap *w;
    uint64_t bytes = snaps_quota_undo_bytes(s, next);
    for (size_t i = 0; (w = snaps_next_swap(s, &i));) {
        if (snaps_swap_is_over(w) || w->verification || !tenant_same(w->app, next->app) ||
            str_eq(w->app, next->app))
            continue;
        if (ckd_add(&bytes, bytes, w->aside_bytes) || bytes > t->disk_bytes)
            return err_say(why, -EDQUOT,
                           "the data kept for undo would exceed the disk quota of tenant %s: wait "
                           "for the %s of app %s, or run `orlop restore %s --accept`",
                           t->name, snaps_swap_kind_name(w), tenant_bare(w->app),
                           tenant_bare(w->app));
    }
    return 0;
}

/* A tenant's only swap is exempt from the metadata limit, so that a restore is possible at the
 * limit. The snapshot already stores the manifest. */
int snaps_quota_check_swap(const struct state *s, const Orlop__SwapBeginRequest *r,
                           struct err *why) {
    const Orlop__Tenant *tenant;
    int e = check_version_and_find_tenant(s, r->swap->app, &tenant, why);
    if (!e && tenant && tenant->disk_bytes && !r->swap->verification && !r->swap->failover &&
        !snaps_quota_starts_sandbox(r))
        e = check_undo_quota(s, tenant, r->swap, why);
    if (e < 0) return e;
    struct snaps_uses u = snaps_sum_limited_usage(s, r->swap->app);
    if (!fits_tenant_and_total_limits(r->swap->app, 1, u.own.swaps, u.tenants.swaps, u.all.swaps,
                                      SWAPS_MAX))
        return err_say(
            why, -ENOSPC,
            "too many rollbacks, clones and moves are in progress or have failed to start");
    size_t more = orlop__swap_begin_request__get_packed_size(r) +
                  snaps_manifest_overhead_bytes(r->manifest) +
                  snaps_undo_manifest_bytes(s, r->swap);
    return u.own.swaps ? check_state_bytes(&u, r->swap->app, more, why) : 0;
}

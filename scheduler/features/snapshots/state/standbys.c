// SPDX-License-Identifier: Apache-2.0
#include "standbys.h"

#include <errno.h>
#include <stdio.h>
#include <time.h>

#include "scheduler/state/apply/apply_internal.h"
#include "scheduler/state/data/data_records.h"
#include "scheduler/state/data/locality.h"
#include "scheduler/state/data/volname.h"

enum standby_source standbys_primary_status(const struct state *s, const Orlop__Standby *m) {
    const struct node *n = state_node(s, m->primary);
    bool is_missing = false;
    for (size_t i = 0; i < m->ready->n_parts; i++) {
        const char *volume = m->ready->parts[i]->place->volume, *home = locality_node(s, volume);
        if (!n && (!home || locality_is_lost(s, volume))) return SOURCE_LOST;
        if (n && (!home || !str_eq(home, n->name))) return SOURCE_REPLACED;
        is_missing |= locality_is_missing(s, volume);
    }
    if (!n) return SOURCE_REPLACED;
    if (!n->up) return SOURCE_DOWN;
    return is_missing ? SOURCE_MISSING : SOURCE_UP;
}

bool standbys_is_last_copy(const struct state *s, const Orlop__Standby *m) {
    const enum standby_source source = standbys_primary_status(s, m);
    return m->ready->n_parts && source != SOURCE_UP && source != SOURCE_REPLACED;
}

bool standbys_blocks_redeployment(const struct state *s, const Orlop__Standby *m) {
    const struct app *a = state_app(s, m->app);
    return a && a->removing && a->remove_volumes && standbys_primary_status(s, m) == SOURCE_DOWN;
}

const Orlop__SnapPart *standbys_find_volume_part(const Orlop__StandbyCopy *c, const char *volume) {
    for (size_t i = 0; i < c->n_parts; i++)
        if (str_eq(c->parts[i]->place->volume, volume)) return c->parts[i];
    return NULL;
}

bool standbys_task_mounts_volume(const Orlop__StandbyCopy *c, const struct task *t) {
    for (size_t i = 0; i < c->n_parts; i++)
        if (volname_is_mounted_by_task(t, c->parts[i]->place->volume)) return true;
    return false;
}

static bool swap_affects_standby(const Orlop__Swap *w, const Orlop__Standby *m) {
    for (size_t i = 0; i < w->n_fills; i++)
        if (standbys_find_volume_part(m->ready, w->fills[i]->place->volume)) return true;
    /* The volumes of a first copy are not recorded yet. */
    return !m->ready->n_parts && str_eq(w->app, m->app) &&
           snaps_swap_includes_service(w, m->service);
}

bool standbys_is_swapping(const struct state *s, const Orlop__Standby *m) {
    const Orlop__Swap *w = snaps_find_app_swap(s, m->app);
    return w && w->phase < ORLOP__SWAP__PHASE__STARTING && swap_affects_standby(w, m);
}

/* --- failover -------------------------------------------------------------------------------- */

static const Orlop__Standby *standby_of_failover(const struct state *s, const Orlop__Swap *w) {
    return w->failover ? snaps_standby(s, w->app, w->failover->service) : NULL;
}

/* No lease is awaited, so the node must stay up and confirm that the old containers have stopped. M may be NULL. */
static int check_volumes_still_missing(const struct state *s, const Orlop__Standby *m,
                                       const Orlop__Failover *f, struct err *why) {
    if (m && m->mod == f->standby_mod && standbys_primary_status(s, m) == SOURCE_MISSING) return 0;
    return err_say(why, -EAGAIN, "node %s has its volumes again, or has gone down", f->from);
}

/* The node may be up or down. As in a restore, the swap stops its containers or waits for their leases. M may be NULL. */
static int check_copy_unchanged(const struct state *s, const Orlop__Standby *m,
                                const Orlop__Failover *f, struct err *why) {
    if (m && m->mod == f->standby_mod && standbys_primary_status(s, m) != SOURCE_REPLACED) return 0;
    return err_say(why, -EAGAIN, "the standby copy or its volumes have changed");
}

int standbys_check_primary_still_down(const struct state *s, const Orlop__Swap *w,
                                      struct err *why) {
    if (!standbys_is_promotion(w) || w->back || w->phase > ORLOP__SWAP__PHASE__STOPPING) return 0;
    const Orlop__Standby *m = standby_of_failover(s, w);
    if (w->failover->volumes_missing) return check_volumes_still_missing(s, m, w->failover, why);
    if (w->failover->abandons_volumes) return check_copy_unchanged(s, m, w->failover, why);

    const struct node *n = state_node(s, w->failover->from);
    if (n && n->returning_idx)
        return err_say(why, -EAGAIN,
                       "node %s has reconnected, but has not caught up; if that persists, switch "
                       "the machine off",
                       n->name);
    if (n && (n->up || n->mod != w->failover->from_mod))
        return err_say(why, -EAGAIN, "node %s has reconnected", n->name);
    if (m && m->mod == w->failover->standby_mod && standbys_is_last_copy(s, m)) return 0;
    return err_say(why, -EAGAIN, "the standby copy or its volumes have changed");
}

static int check_keeps_last_copies(const struct state *s, const Orlop__Swap *w, struct err *why) {
    const Orlop__Standby *m;
    for (size_t i = 0; (m = snaps_next_standby(s, &i));) {
        const struct node *n = state_node(s, m->node);
        if (!n || !standbys_is_last_copy(s, m) || !swap_affects_standby(w, m)) continue;
        if (n->up)
            return err_say(why, -EBUSY,
                           "this would discard the standby of %s, which has its newest data: run "
                           "`orlop failover %s` first",
                           m->service, m->service);
        return err_say(why, -EBUSY,
                       "this would discard the standby of %s, which has its newest data: if its "
                       "node is lost, run `orlop node rm --force %s` and retry; otherwise start "
                       "that node and run `orlop failover %s`",
                       m->service, n->name, m->service);
    }
    return 0;
}

int standbys_check_swap(const struct state *s, const Orlop__Swap *w, struct err *why) {
    if (!w->failover) return check_keeps_last_copies(s, w, why);
    const Orlop__Standby *m = standby_of_failover(s, w);
    const struct app *a = state_app(s, w->app);
    if (!m || m->mod != w->failover->standby_mod || !a || state_revision(a) != w->revision)
        return err_say(why, -EAGAIN, "the app or its standby copy has changed; retry");
    return standbys_check_primary_still_down(s, w, why);
}

enum { UTC_TEXT_MAX = 32 };

static const char *format_utc(int64_t unix_ms, char buf[static UTC_TEXT_MAX]) {
    struct tm tm = {0};
    gmtime_r(&(time_t){unix_ms / 1000}, &tm);
    strftime(buf, UTC_TEXT_MAX, "%Y-%m-%dT%H:%M:%SZ", &tm);
    return buf;
}

const char *standbys_describe_failover(const Orlop__Failover *f,
                                       char buf[static FAILOVER_TEXT_MAX]) {
    char from[UTC_TEXT_MAX], to[UTC_TEXT_MAX], loss[128] = "no writes were lost";
    format_utc(f->copy_unix_ms, from);
    if (!f->loss_known)
        snprintf(loss, sizeof loss, "writes since %s may be lost", from);
    else if (f->loss_ms)
        snprintf(loss, sizeof loss, "writes from %s to %s may be lost", from,
                 format_utc(f->copy_unix_ms + (int64_t) f->loss_ms + 999, to));
    snprintf(buf, FAILOVER_TEXT_MAX, "failover of %.64s from %.64s to %.64s: %s", f->service,
             *f->from ? f->from : "a lost disk", f->to, loss);
    return buf;
}

/* A staging directory cannot be reused once a swap has renamed its files. The copy whose ID W has used gets another,
 * and is staged again from its trees. */
static int renew_staging_id(struct state *s, const Orlop__Standby *m, const Orlop__Swap *w) {
    Orlop__Standby next = *m;
    Orlop__StandbyCopy **used = standbys_is_promotion(w) ? &next.ready : &next.spare, copy = **used;
    copy.swap = (copy.swap * UINT64_C(0x9e3779b97f4a7c15) + s->applied_idx) | 1;
    *used = &copy;
    next.mod = s->applied_idx;
    return snaps__set_standby(s, &next);
}

int standbys__swap_begun(struct state *s, const Orlop__Swap *w) {
    const Orlop__Standby *m = standby_of_failover(s, w);
    return m && !standbys_is_promotion(w) ? renew_staging_id(s, m, w) : 0;
}

/* A swap does not wait for tasks on a node that is down, so the planner may not have stopped them yet. From now on, that
 * node must learn of the stop before it gets a lease. */
int standbys__stop_old_tasks(struct state *s, const Orlop__Swap *w) {
    const Orlop__Standby *m = standbys_is_promotion(w) ? standby_of_failover(s, w) : NULL;
    const struct app *a = state_app(s, w->app);
    void *svc;
    for (size_t i = 0; m && a && map_next(&a->services, &i, NULL, &svc);)
        list_each_entry (struct task, t, &((struct service *) svc)->tasks, service_link) {
            if (!t->node || rule_final(t) || t->want == ORLOP__WANT__WANT_STOP) continue;
            if (standbys_task_mounts_volume(m->ready, t) && apply__stop_task(s, t) < 0)
                return -ENOMEM;
        }
    return 0;
}

/* A copy from before a restore or a move must not be promoted. An undo leaves the copy of the original data. */
int standbys__update_after_swap(struct state *s, const Orlop__Swap *w) {
    const Orlop__Standby *m = standby_of_failover(s, w);
    int r = 0;
    if (m && w->back && standbys_is_promotion(w)) return renew_staging_id(s, m, w);
    if (m && w->back && str_eq(m->primary, w->failover->from)) return 0;
    for (size_t i = 0; !r && (m = snaps_next_standby(s, &i));)
        if (swap_affects_standby(w, m) && !(w->back && standbys_is_last_copy(s, m)))
            r = snaps__delete_standby(s, m);
    return r;
}

int standbys__record_diverged_saved(struct state *s, const Orlop__Snap *m, const char *node) {
    int r = 0;
    for (size_t i = 0; !r && i < m->n_parts; i++) {
        const Orlop__DataEntry *e =
            data_records_diverged_volume(s, m->parts[i]->place->volume, node);
        if (!e || e->swap != m->id) continue;
        Orlop__DataEntry saved = *e;
        saved.saved_as = m->name;
        r = data_records_put(s, &saved);
    }
    return r;
}

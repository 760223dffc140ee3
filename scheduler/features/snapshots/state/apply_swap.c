// SPDX-License-Identifier: Apache-2.0
/* The phases of a swap.
 *
 *   STAGING ──► STOPPING ──► SWAPPING ──► STARTING ──► DONE
 *      │           │            │ fails      │ undo
 *      │           │            ▼            ▼
 *      │           │         SWAPPING ◄── STOPPING        with `back`
 *      ▼           ▼            ▼
 *      FAILED ◄─────────── STARTING
 */
#include <errno.h>

#include "apply_snap.h"
#include "binds.h"
#include "data_only.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "rollback_keep.h"
#include "scheduler/features/tenants/state/quota.h"
#include "scheduler/state/apps/leftovers.h"
#include "scheduler/state/changes.h"
#include "scheduler/state/data/data_inventory.h"
#include "scheduler/state/data/data_losses.h"
#include "scheduler/state/data/locality.h"
#include "scheduler/state/release/app_history.h"
#include "scheduler/state/release/legacy.h"
#include "scheduler/state/release/release.h"
#include "scheduler/state/release/update.h"
#include "scheduler/state/tables.h"
#include "snaps_quota.h"
#include "standbys.h"
#include "swaps.h"

enum { SWAP_REMEMBERED_MS = 600000, SWAP_ANSWER_BYTES = 4096 };

static const char *phase_text(const Orlop__Swap *w) {
    static const char *const texts[] = {"",
                                        "preparing files",
                                        "stopping containers",
                                        "swapping files",
                                        "starting containers",
                                        "done",
                                        "the app is unchanged"};
    return texts[w->phase];
}

/* Triggers replanning, because the swap's services are being held or released. */
static void trigger_service_replanning(struct state *s, const Orlop__Swap *w) {
    const struct app *a = state_app(s, w->app);
    for (size_t i = 0; a && i < w->n_services; i++) {
        struct service *svc = map_get(&a->services, w->services[i]);
        if (!svc) continue;
        state__bump(&svc->mod, &svc->mod_before, s->applied_idx);
        state__touch_service(s, svc);
    }
}

/* W was the last user of its trees on their source nodes too, unless its snapshot still has them. */
static int queue_nodes_of_swap_for_gc(struct state *s, const Orlop__Swap *w) {
    char key[TENANT_FULL_MAX];
    const bool has_snapshot = snaps_find(s, tenant_beside(w->app, w->snapshot, key)) != NULL;
    int r = 0;
    for (size_t i = 0; !r && i < w->n_fills; i++) {
        const Orlop__SwapFill *f = w->fills[i];
        r = snaps__queue_node_for_gc(s, f->node);
        for (size_t k = 0; !r && !has_snapshot && k < f->n_from; k++)
            r = snaps__queue_node_for_gc(s, f->from[k]);
    }
    return r;
}

/* NEXT is a shallow copy of the stored swap; its pointers are invalid afterwards. */
static int enter_phase(struct state *s, Orlop__Swap next, Orlop__Swap__Phase phase) {
    char text[2 * ERR_TEXT_MAX], app[TENANT_FULL_MAX], said[ERR_TEXT_MAX];
    snprintf(said, sizeof said, "%s", next.text);
    str_make_printable(said, ""); /* truncated UTF-8 could not be stored */
    next.text = said;
    /* swaps_will_restart_slot() needs the services that an aborted swap has stopped. */
    const bool keeps_services =
        s->rules >= RULES_RESTORE_CORDONED && next.phase == ORLOP__SWAP__PHASE__STOPPING;
    next.phase = phase;
    next.since_unix_ms = s->now_ms;
    snprintf(app, sizeof app, "%s", next.app);
    snprintf(text, sizeof text, "%s%s: %s%s%s", snaps_swap_kind_name(&next),
             next.back ? " is undone" : "", phase_text(&next), *next.text ? ": " : "", next.text);
    if (phase != ORLOP__SWAP__PHASE__STAGING) trigger_service_replanning(s, &next);
    if (phase == ORLOP__SWAP__PHASE__DONE) data_losses_swap_done(s, &next);
    if (snaps_swap_is_over(&next)) {
        if (queue_nodes_of_swap_for_gc(s, &next) < 0) return -ENOMEM;
        if (!keeps_services) next.n_services = 0;
        next.n_fills = next.n_only = next.n_notes = next.n_bind_homes = 0;
        next.manifest = next.before = "";
    }
    int r = snaps__set_swap(s, &next);
    if (!r) apply__emit_app_event(s, CHANGE_SWAP, app, text);
    return r;
}

/* Fails the swap, or starts to undo it if files may already have been replaced. */
static int abort_swap(struct state *s, Orlop__Swap next, const char *why) {
    next.text = why;
    if (next.phase < ORLOP__SWAP__PHASE__SWAPPING)
        return enter_phase(s, next, ORLOP__SWAP__PHASE__FAILED);
    next.back = true;
    return enter_phase(s, next,
                       next.phase == ORLOP__SWAP__PHASE__SWAPPING ? next.phase
                                                                  : ORLOP__SWAP__PHASE__STOPPING);
}

/* --- the files are in place ------------------------------------------------------------------ */

/* After an undo, points F's volume back at its unavailable node, so that no container starts on an
 * empty replacement. */
static int restore_unavailable_volume_node(struct state *s, const Orlop__SwapFill *f) {
    locality_forget(s, f->place->volume);
    const bool is_removed = !state_node(s, f->awaited);
    if (is_removed && !locality_awaits_losses(s)) return 0;
    int r = locality_record_volume_node(s, f->place->volume, f->awaited, f->limit_bytes);
    if (!r) locality_set_lost(s, f->place->volume, f->was_lost || is_removed);
    return r;
}

/* Records the node that now has VOLUME as its home. A global service's volume exists on several
 * nodes, so its home is left unchanged. */
static int update_volume_node(struct state *s, const Orlop__Swap *w, const char *volume) {
    const Orlop__SwapFill *at = NULL;
    const char *home = locality_node(s, volume);
    bool is_touched = false;
    size_t n = 0;
    for (size_t i = 0; i < w->n_fills; i++) {
        const Orlop__SwapFill *f = w->fills[i];
        if (!str_eq(f->place->volume, volume)) continue;
        is_touched |= home && str_eq(home, f->node);
        if (!(w->back ? f->was_here : *f->tree != 0)) continue;
        at = f;
        n++;
    }
    if (!w->back && n) locality_set_lost(s, volume, false);
    if (n > 1 || (at ? home && str_eq(home, at->node) : !is_touched)) return 0;
    locality_forget(s, volume);
    if (!at) return 0;

    const int r = locality_record_volume_node(s, volume, at->node, at->limit_bytes);
    if (!state_node(s, at->node) && locality_awaits_losses(s)) locality_set_lost(s, volume, true);
    return r;
}

/* A tenant's quota counts the copy on each node, even if no container ever runs there. */
static int record_volume_copies_for_quota(struct state *s, const Orlop__Swap *w) {
    char key[LOCALITY_COPY_MAX];
    int r = 0;
    for (size_t i = 0; !r && tenant_of(w->app).set && i < w->n_fills; i++) {
        const Orlop__SwapFill *f = w->fills[i];
        const char *volume = f->place->volume;
        if (w->kind == ORLOP__SWAP__KIND__MOVE || !*volume) continue;
        const char *home = locality_node(s, volume),
                   *copy = locality_copy_key(volume, f->node, key);
        uint64_t had = locality_size_on(s, volume, f->node);
        if (!w->back)
            r = locality_record_volume_node(s, home && str_eq(home, f->node) ? volume : copy,
                                            f->node, had > f->limit_bytes ? had : f->limit_bytes);
        else if (w->kind == ORLOP__SWAP__KIND__CLONE)
            locality_forget(s, copy);
    }
    return r;
}

static int deploy_swap_manifest(struct state *s, const Orlop__Swap *w, const Orlop__App *manifest,
                                struct err *why) {
    Orlop__AppApplyRequest r = ORLOP__APP_APPLY_REQUEST__INIT;
    struct buf answer;
    r.app = (Orlop__App *) (uintptr_t) manifest;
    r.tenant = manifest->tenant;
    r.files = w->compose_files;
    r.only = w->only;
    r.n_only = w->back ? 0 : w->n_only;
    r.remove_orphans = !r.n_only;
    buf_init(&answer, SWAP_ANSWER_BYTES);
    int e = apply__take_app(s, &r, &answer, why);
    buf_fini(&answer);
    return e;
}

static int apply_swap_revision(struct state *s, Orlop__Swap *next,
                               char before[static SNAPS_DIGEST_MAX], struct err *why) {
    const struct app *a = state_app(s, next->app);
    struct spec *was = a && !a->removing ? release_pin_accepted(a) : NULL;
    if (a && !a->removing && !was) return -ENOMEM;
    int r = deploy_swap_manifest(s, next, snaps_manifest(s, next->manifest), why);
    if (!r && was) r = snaps__store_manifest(s, was->app, before);
    if (!r && was) next->before = before;
    if (!r) next->revision = state_revision(state_app(s, next->app));
    spec_unpin(was);
    return r;
}

/* If the previous revision is rejected, the app keeps its definition; its files are still
 * restored. */
static int revert_swap_revision(struct state *s, Orlop__Swap *next, struct err *why) {
    Orlop__AppRemoveRequest remove = ORLOP__APP_REMOVE_REQUEST__INIT;
    struct app *a = state_app(s, next->app);
    remove.leave_networks = true;
    if (*next->before) return deploy_swap_manifest(s, next, snaps_manifest(s, next->before), why);
    return a ? apply__remove_app(s, a, &remove) : 0;
}

/* Starts the services like `up`. A move starts only those in `only`, because others that share
 * their volumes may have finished. */
static void start_services(struct state *s, const Orlop__Swap *w) {
    Orlop__AppApplyRequest r = ORLOP__APP_APPLY_REQUEST__INIT;
    struct app *a = state_app(s, w->app);
    if (!a || a->removing || !w->n_services) return;
    r.only = swaps_relocates(w) ? w->only : w->services;
    r.n_only = swaps_relocates(w) ? w->n_only : w->n_services;
    if (legacy_applies(a)) legacy_after_swap(a, w);
    if (!w->n_left_stopped) {
        (void) apply__start_stopped_containers(s, a, &r);
        return;
    }

    const struct strv stopped = {.v = w->left_stopped, .n = w->n_left_stopped};
    r.n_only = 1;
    for (r.only = w->services; r.only < w->services + w->n_services; r.only++)
        if (!strv_has(&stopped, *r.only)) (void) apply__start_stopped_containers(s, a, &r);
}

/* The app's code needs the schema of a migration that completed after the standby copy was made. */
static int repeat_lost_migrations(struct state *s, const Orlop__Swap *w) {
    struct app *a = state_app(s, w->app);
    if (!a || a->removing || w->back || !standbys_is_promotion(w)) return 0;
    return apply__repeat_migrations(s, a, w->services, w->n_services, w->failover->copy_unix_ms);
}

static int finish_swapping(struct state *s, Orlop__Swap next) {
    char before[SNAPS_DIGEST_MAX], event[FAILOVER_TEXT_MAX];
    struct err why = {0};
    int r = 0;
    if (!next.back && *next.manifest) r = apply_swap_revision(s, &next, before, &why);
    if (next.back && next.revision) r = revert_swap_revision(s, &next, &why);
    if (r == -ENOMEM) return r;
    if (r < 0 && !next.back) return abort_swap(s, next, why.text);
    if (r < 0) {
        err_wrap(&why, r, "the files were restored, but the revision could not be");
        next.text = why.text;
    }
    for (size_t i = 0; i < next.n_fills; i++) {
        const Orlop__SwapFill *f = next.fills[i];
        if (!*f->place->volume) continue;
        r = next.back && *f->awaited ? restore_unavailable_volume_node(s, f)
                                     : update_volume_node(s, &next, f->place->volume);
        if (r < 0) return r;
    }
    if (record_volume_copies_for_quota(s, &next) < 0 || binds_record_service_nodes(s, &next) < 0)
        return -ENOMEM;
    if (next.failover && !next.back)
        apply__emit_app_event(s, CHANGE_SWAP, next.app,
                              standbys_describe_failover(next.failover, event));
    if (next.back) data_losses_swap_undone(s, &next);
    if (data__on_swap_applied(s, &next) < 0 || standbys__update_after_swap(s, &next) < 0)
        return -ENOMEM;
    start_services(s, &next);
    if (repeat_lost_migrations(s, &next) < 0) return -ENOMEM;
    return enter_phase(s, next, ORLOP__SWAP__PHASE__STARTING);
}

/* --- entries --------------------------------------------------------------------------------- */

int apply__swap_step(struct state *s, const Orlop__EntrySwapStep *e, struct err *why) {
    const Orlop__Swap *w = snaps_find_app_swap(s, e->app);
    if (!w || w->id != e->id || w->phase != e->from || w->back != e->back ||
        snaps_swap_is_over(w) || (*e->failed && w->back))
        return err_say(
            why, -ESTALE,
            "the rollback, clone or move entered another phase after this step was planned");
    Orlop__Swap next = *w;
    struct err returned;
    if (*e->failed) return abort_swap(s, next, e->failed);
    if (w->phase == ORLOP__SWAP__PHASE__SWAPPING) return finish_swapping(s, next);
    if (standbys_check_primary_still_down(s, w, &returned) < 0)
        return abort_swap(s, next, returned.text);
    if (e->n_fills && w->phase <= ORLOP__SWAP__PHASE__STOPPING && !w->back) {
        next.fills = e->fills;
        next.n_fills = e->n_fills;
    }
    int r = snaps_check_swap(&next, why);
    if (!r) r = swaps_check_can_advance(s, w, s->now_ms, why);
    if (!r && w->phase == ORLOP__SWAP__PHASE__STOPPING) r = standbys__stop_old_tasks(s, w);
    if (r < 0) return r;
    bool is_back = w->back && w->phase == ORLOP__SWAP__PHASE__STARTING;
    return enter_phase(s, next, is_back ? ORLOP__SWAP__PHASE__FAILED : w->phase + 1);
}

static int check_can_undo_or_accept(const struct state *s, const Orlop__Swap *w,
                                    const Orlop__SwapBeginRequest *r, struct err *why) {
    const char *app = tenant_bare(r->swap->app);
    if (r->undo && w && w->phase == ORLOP__SWAP__PHASE__DONE &&
        keep_find_pre_restore_snapshot(s, w))
        return err_say(
            why, -ENOENT,
            "the restore of app %s has finished, so it cannot be undone; snapshot %s has "
            "the data that it replaced",
            app, w->keep_as);
    if (!w || snaps_swap_is_over(w))
        return err_say(why, -ENOENT,
                       "app %s has no rollback or move to %s: the previous data is kept only until "
                       "the app has run for %d s",
                       app, r->undo ? "undo" : "accept", SWAPS_PROVEN_MS / 1000);
    if (r->undo && w->back)
        return err_say(why, -EALREADY, "the %s of app %s is being undone already",
                       snaps_swap_kind_name(w), app);
    if (r->undo || w->phase == ORLOP__SWAP__PHASE__STARTING) return 0;
    return err_say(why, -EBUSY, "the %s of app %s is still under way", snaps_swap_kind_name(w),
                   app);
}

/* Ending W deletes the files that it has set aside, and the anonymous volumes that no container has taken yet. */
static bool may_supersede(const struct state *s, const Orlop__Swap *w, const Orlop__Swap *next) {
    /* W has set nothing aside, and waits for a node that is down. */
    if (standbys_is_promotion(w) && w->back) return true;
    /* The service's node died before the last failover finished. The standby is newer than W's undo files. */
    if (w->failover && standbys_is_promotion(next) && !w->back)
        return str_eq(w->failover->service, next->failover->service);
    if (s->rules < RULES_KEEP_REPLACED || w->back || w->kind != ORLOP__SWAP__KIND__ROLLBACK)
        return false;
    const bool saved = keep_find_pre_restore_snapshot(s, w) != NULL;
    for (size_t i = 0; i < w->n_fills; i++) {
        const Orlop__SwapFill *f = w->fills[i];
        if (keep_is_replaced(f) && !saved) return false;
        if (f->place->kind != ORLOP__SNAP_PLACE__KIND__ANONYMOUS || !*f->tree ||
            (*next->keep_as && !next->n_only))
            continue;
        const struct service *svc = state_service(s, w->app, f->place->service);
        if (svc && swaps_restored_files_are_unused(w, svc, f->place->slot)) return false;
    }
    return true;
}

/* Checks that NEXT may begin after W, the app's previous data replacement (rollback, clone or move). */
int apply__may_follow_swap(const struct state *s, const Orlop__Swap *w, const Orlop__Swap *next,
                           struct err *why) {
    int r = swaps_check_none_in_progress(s, w->app, why);
    if (r < 0 || snaps_swap_is_over(w) || swaps_is_irreversible(s, w) ||
        may_supersede(s, w, next) || swaps_check_can_advance(s, w, INT64_MAX, NULL) == 0)
        return r;
    return err_say(
        why, -EBUSY,
        "the last %s of app %s did not start successfully, and the previous data is still kept: "
        "`orlop restore` restores it with --undo, discarding all writes since, or deletes it with "
        "--accept",
        snaps_swap_kind_name(w), tenant_bare(w->app));
}

/* Rejects a tenant's volume that is in another swap, or was created after this one was planned. */
static int check_volume_conflicts(const struct state *s, const Orlop__Swap *next, struct err *why) {
    for (size_t i = 0; tenant_of(next->app).set && i < next->n_fills; i++) {
        const Orlop__SwapFill *f = next->fills[i];
        const char *volume = f->place->volume;
        const Orlop__Swap *other = snaps_swap_of_volume(s, volume);
        bool is_new = next->kind != ORLOP__SWAP__KIND__MOVE && !f->was_here && !*f->awaited;
        if (other && !str_eq(other->app, next->app)) return swaps_check_volume(s, volume, why);
        if (is_new && locality_node(s, volume))
            return err_say(why, -EBUSY, "volume %s was created in the meantime; retry",
                           tenant_bare(volume));
    }
    return 0;
}

int apply__check_swap_request(const struct state *s, const Orlop__SwapBeginRequest *r,
                              struct err *why) {
    if (!r->swap) return err_say(why, -EINVAL, "the request has no swap");
    const Orlop__Swap *w = snaps_find_app_swap(s, r->swap->app);
    const struct app *a = leftovers_visible_app(s, r->swap->app);
    if (r->undo && w && swaps_is_irreversible(s, w))
        return err_say(why, -EINVAL, "app %s has its data from a %s, which cannot be undone",
                       tenant_bare(w->app), w->failover ? "failover" : "cluster restore");
    if (r->undo || r->accept) return check_can_undo_or_accept(s, w, r, why);
    int e = snaps_check_swap(r->swap, why);
    if (!e && (r->manifest || (!a && !data_only_is_files_only_swap(s, r->swap))))
        e = apply__check_manifest(r->manifest, r->swap->app, why);
    if (!e && a && a->removing)
        e = err_say(why, -EBUSY, "app %s is being removed", tenant_bare(a->name));
    if (!e && a && r->swap->kind == ORLOP__SWAP__KIND__CLONE)
        e = err_say(why, -EEXIST, "app %s already exists", tenant_bare(a->name));
    if (!e && w) e = apply__may_follow_swap(s, w, r->swap, why);
    if (!e) e = standbys_check_swap(s, r->swap, why);
    if (!e) e = check_volume_conflicts(s, r->swap, why);
    if (!e && !r->swap->verification) e = quota_check_swap(s, r->swap, why);
    return e < 0 ? e : snaps_quota_check_swap(s, r, why);
}

static int accept_swap(struct state *s, const Orlop__Swap *w) {
    return enter_phase(s, *w, w->back ? ORLOP__SWAP__PHASE__FAILED : ORLOP__SWAP__PHASE__DONE);
}

/* Finished swaps are kept for a while, up to SWAPS_MAX, so that waiting clients can read the
 * result. */
static void prune_finished_swaps(struct state *s) {
    char app[TENANT_FULL_MAX];
    const Orlop__Swap *w;
    size_t n = 0;
    for (size_t i = 0; (w = snaps_next_swap(s, &i));) n += snaps_swap_is_over(w);
    for (size_t i = 0; (w = snaps_next_swap(s, &i));) {
        if (!snaps_swap_is_over(w) ||
            (n <= SWAPS_MAX && s->now_ms - w->since_unix_ms < SWAP_REMEMBERED_MS))
            continue;
        snprintf(app, sizeof app, "%s", w->app);
        snaps__delete_swap(s, app);
        n--;
    }
}

int apply__swap_begin(struct state *s, const Orlop__SwapBeginRequest *r, struct err *why) {
    char digest[SNAPS_DIGEST_MAX] = "", none[] = "", key[TENANT_FULL_MAX];
    char user[sizeof((struct spec *) NULL)->author] = "";
    int e = apply__check_swap_request(s, r, why);
    if (!e && s->rules >= RULES_SWAP_USER) e = app_history_entry_user(s, user, sizeof user);
    if (e < 0) return e;
    const Orlop__Swap *w = snaps_find_app_swap(s, r->swap->app);
    Orlop__Swap next = r->undo ? *w : *r->swap;
    next.user = user;
    if (r->undo) return abort_swap(s, next, "by `orlop restore --undo`");
    if (w && !snaps_swap_is_over(w)) e = accept_swap(s, w);
    if (e < 0 || r->accept) return e;
    prune_finished_swaps(s);
    if (r->manifest && (e = snaps__store_manifest(s, r->manifest, digest)) < 0) return e;
    next.manifest = digest;
    next.before = next.text = none;
    next.back = false;
    next.revision = 0;
    next.aside_bytes = snaps_quota_starts_sandbox(r) ? 0 : snaps_quota_undo_bytes(s, &next);
    data_losses_swap_begun(s, &next, snaps_find(s, tenant_beside(next.app, next.snapshot, key)));
    e = data_only_keep_definition(s, &next);
    if (!e) e = standbys__swap_begun(s, &next);
    return e < 0 ? e : enter_phase(s, next, ORLOP__SWAP__PHASE__STAGING);
}

/* --- app removal during a swap ---------------------------------------------------------------- */

int apply__end_swap_on_app_removal(struct state *s, const char *app, bool volumes) {
    const Orlop__Swap *w = snaps_find_app_swap(s, app);
    if (!w || snaps_swap_is_over(w)) return 0;
    if (w->phase < ORLOP__SWAP__PHASE__SWAPPING)
        return abort_swap(s, *w, "the app is being removed");
    return volumes ? accept_swap(s, w) : 0;
}

// SPDX-License-Identifier: Apache-2.0
/* Registers standbys with the state machine. Their records are stored with the snapshots. */
#include <stdio.h>

#include "failover.h"
#include "scheduler/state/admission/only_copy.h"
#include "scheduler/state/data/locality.h"
#include "scheduler/state/data/volname.h"
#include "scheduler/state/release/standby_owner.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/state_feature.h"

/* --- records --------------------------------------------------------------------------------- */

static bool standby_node_has_same_disk(const struct state *s, const Orlop__Standby *m) {
    const struct node *n = state_node(s, m->node);
    return n && m->store.len == sizeof n->store &&
           memcmp(m->store.data, n->store, sizeof n->store) == 0;
}

static int check_record(const struct state *s, const Orlop__Standby *m, struct err *why) {
    struct standby b;
    if (!standby_of(state_service(s, m->app, m->service), &b) || !b.primary ||
        !str_eq(b.primary->name, m->primary) || standbys_primary_status(s, m) == SOURCE_REPLACED ||
        standbys_is_swapping(s, m))
        return err_say(why, -ESTALE, "the service or its volumes have changed");
    if (!standby_node_has_same_disk(s, m))
        return err_say(why, -ESTALE, "the standby node has lost its disk");
    return b.row ? 0 : standby_check_limit(s, m->app, why);
}

static int apply_record(struct state *s, const Orlop__EntryStandby *e, struct err *why) {
    int r = snaps_check_standby(e->row, why);
    if (r < 0) return r;
    Orlop__Standby next = *e->row;
    const Orlop__Standby *old = snaps_standby(s, next.app, next.service);
    if ((old ? old->mod : 0) != e->expected_mod || (old && standbys_is_swapping(s, old)))
        return err_say(why, -ESTALE, "the standby has changed meanwhile");
    const bool discards = old && (e->remove || !next.ready->n_parts);
    if (discards && standbys_is_last_copy(s, old))
        return err_say(why, -EBUSY, "the standby has the only reachable copy");
    if (!e->remove) r = check_record(s, &next, why);
    if (!r && discards) r = snaps__delete_standby(s, old);
    next.mod = s->applied_idx;
    return r < 0 || e->remove ? r : snaps__set_standby(s, &next);
}

static int apply_standby_entry(struct state *s, const Orlop__Entry *e, struct buf *,
                               struct err *why) {
    return e->what_case == ORLOP__ENTRY__WHAT_STANDBY ? apply_record(s, e->standby, why)
                                                      : ENTRY_NOT_HANDLED;
}

/* --- apps ------------------------------------------------------------------------------------ */

static bool has_max_loss(const struct spec_service *def) {
    return def && def->def->standby && def->def->standby->max_loss_ms;
}

/* An app must stay deployable after the loss of schedulers, which `failover.blocked` reports. */
static bool adds_max_loss(const struct app *a, const Orlop__Service *def) {
    const struct service *svc = a && !a->removing ? map_get(&a->services, def->name) : NULL;
    return def->standby->max_loss_ms && !(svc && (has_max_loss(standby_owner_def(svc)) ||
                                                  has_max_loss(spec_find(a->spec, def->name))));
}

static int admit_standby_group(const struct state *s, const struct app *a,
                               const struct standby_group *g, struct err *why) {
    char what[LOCALITY_TEXT_MAX];
    if (s->n_members < FAILOVER_SCHEDULERS_MIN && adds_max_loss(a, g->services[0]))
        return err_say(
            why, -EINVAL,
            "`max_loss` needs three schedulers; see `orlop token create --role scheduler`");
    for (size_t i = 0; i < g->n_services; i++)
        if (locality_needs_host_resource(g->services[i], what))
            return err_say(why, -EINVAL, "%s needs %s, which stays on its node",
                           g->services[i]->name, what);
    for (size_t i = 0; i < g->n_volumes; i++) {
        const struct app *other = volname_user(s, g->volumes[i]->name, a);
        if (other)
            return err_say(why, -EBUSY, "app %s also uses volume %s", tenant_bare(other->name),
                           g->volumes[i]->key);
    }
    return 0;
}

static int admit_standby_groups(const struct state *s, const struct app *a, const struct spec *p,
                                struct err *why) {
    struct standby_group g;
    for (size_t i = 0; i < p->app->n_services; i++) {
        const Orlop__Service *def = p->app->services[i];
        int r =
            def->standby && standby_group(p->app, def, &g) ? admit_standby_group(s, a, &g, why) : 0;
        if (r < 0) return err_wrap(why, r, "%s cannot have a standby", def->name);
    }
    return 0;
}

/* Without the policy, nothing could promote the copy or keep a container from starting with empty volumes. */
static int check_app_keeps_standby_policy(const Orlop__App *app, const Orlop__Standby *m,
                                          struct err *why) {
    for (size_t i = 0; str_eq(app->name, tenant_bare(m->app)) && i < app->n_services; i++)
        if (app->services[i]->standby && str_eq(app->services[i]->name, m->service)) return 0;
    for (size_t i = 0; i < app->n_volumes; i++)
        if (standbys_find_volume_part(m->ready, app->volumes[i]->name))
            return err_say(why, -EBUSY,
                           "only the standby of %s in app %s has volume %s: keep its "
                           "x-orlop.standby until `orlop failover` has run",
                           m->service, tenant_bare(m->app), tenant_bare(app->volumes[i]->name));
    return 0;
}

static int admit_revision(const struct state *s, const struct app *a, const Orlop__App *app,
                          struct err *why) {
    const Orlop__Standby *m;
    for (size_t i = 0; (m = snaps_next_standby(s, &i));) {
        const struct app *user = state_app(s, m->app);
        if (standbys_is_last_copy(s, m) && check_app_keeps_standby_policy(app, m, why) < 0)
            return -EBUSY;
        for (size_t k = 0; user && user != a && k < app->n_volumes; k++)
            if (standbys_find_volume_part(m->ready, app->volumes[k]->name))
                return err_say(why, -EBUSY,
                               "volume %s has a standby in app %s, so no other app can use it",
                               tenant_bare(app->volumes[k]->name), tenant_bare(m->app));
    }
    return 0;
}

static int derive_leases_and_admit(const struct state *s, const struct app *a, struct spec *p,
                                   bool at_admission, struct err *why) {
    if (s->rules >= RULES_STANDBY) standby_derive_leases(p->app);
    return at_admission ? admit_revision(s, a, p->app, why) : 0;
}

/* `down -v` removes the volumes of the newest revision, except external ones. */
static bool volume_survives_app_removal(const struct app *a, const char *volume) {
    for (size_t i = 0; a && i < a->spec->app->n_volumes; i++)
        if (str_eq(a->spec->app->volumes[i]->name, volume))
            return a->spec->app->volumes[i]->external;
    return true;
}

static int keep_surviving_parts(struct state *s, const Orlop__Standby *m) {
    Orlop__SnapPart *parts[STANDBY_VOLUMES_MAX];
    Orlop__Standby next = *m;
    Orlop__StandbyCopy ready = *m->ready;
    ready.parts = parts;
    ready.n_parts = 0;
    for (size_t i = 0; i < m->ready->n_parts && ready.n_parts < array_len(parts); i++)
        if (volume_survives_app_removal(state_app(s, m->app), m->ready->parts[i]->place->volume))
            parts[ready.n_parts++] = m->ready->parts[i];
    next.ready = &ready;
    next.mod = s->applied_idx;
    return ready.n_parts ? snaps__set_standby(s, &next) : snaps__delete_standby(s, m);
}

/* A dead primary counts as up for a while, so the leader removes the other copies only once the app is gone. */
static int drop_app_standbys(struct state *s, const char *app, bool volumes) {
    const Orlop__Standby *m;
    int r = 0;
    for (size_t i = 0; volumes && !r && (m = snaps_next_standby(s, &i));)
        if (str_eq(m->app, app)) r = keep_surviving_parts(s, m);
    return r;
}

static int fail_only_standby_has_volumes(const struct app *a, const Orlop__Standby *m,
                                         struct err *why) {
    bool removable = true;
    for (size_t i = 0; i < m->ready->n_parts; i++)
        removable &= !volume_survives_app_removal(a, m->ready->parts[i]->place->volume);
    return err_say(
        why, -ENODATA, "only the standby on node %s has its volumes: run `orlop failover %s`%s",
        m->node, m->service, removable ? ", or give up that data with `orlop down -v`" : "");
}

static int check_task_needs_no_failover(const struct task *t, struct err *why) {
    const struct state *s = t->service->app->state;
    if (!snaps_count_standbys(s)) return 0;
    const Orlop__Swap *w = snaps_find_app_swap(s, t->service->app->name);
    const Orlop__Standby *m =
        snaps_swap_holds(w) && w->failover ? snaps_standby(s, w->app, w->failover->service) : NULL;
    /* A swap does not hold one-offs, which would start on the old node. */
    if (m && standbys_task_mounts_volume(m->ready, t))
        return err_say(why, -ENODATA, "waiting for the failover of %s", m->service);
    /* After `node rm --force`, the service would start with empty volumes, and those would replace the copy. */
    for (size_t i = 0; (m = snaps_next_standby(s, &i));)
        if (!*m->primary && standbys_task_mounts_volume(m->ready, t) && standbys_is_last_copy(s, m))
            return fail_only_standby_has_volumes(t->service->app, m, why);
    return 0;
}

/* --- nodes, backups and tenants -------------------------------------------------------------- */

static int update_standbys_on_disk_loss(struct state *s, const struct node *n) {
    const Orlop__Standby *m;
    int r = 0;
    for (size_t i = 0; !r && (m = snaps_next_standby(s, &i));) {
        Orlop__Standby orphan = *m;
        orphan.primary = "";
        orphan.mod = s->applied_idx;
        if (str_eq(m->node, n->name))
            r = snaps__delete_standby(s, m);
        else if (str_eq(m->primary, n->name))
            r = snaps__set_standby(s, &orphan);
    }
    return r;
}

static int list_standbys_only_on(const struct node *n, struct strv *list) {
    const struct state *s = n->state;
    char item[ONLY_COPY_ITEM_MAX];
    const Orlop__Standby *m;
    int r = 0;
    for (size_t i = 0; !r && (m = snaps_next_standby(s, &i));) {
        if (!str_eq(m->node, n->name) || !standbys_is_last_copy(s, m)) continue;
        snprintf(item, sizeof item, "the standby of %s/%s", m->app, m->service);
        r = strv_add(list, item);
    }
    return r;
}

static int format_failover_advice(const struct state *s, const Orlop__Standby *m, char *advice) {
    const struct service *svc = state_service(s, m->app, m->service);
    const struct tenant_id owner = tenant_of(m->app);
    if (standbys_primary_status(s, m) == SOURCE_REPLACED) return 0;
    const bool blocked = standbys_blocks_redeployment(s, m);
    snprintf(advice, ERR_TEXT_MAX,
             "run %s%s%s%s`orlop %s%s%sfailover -p %s %s` to use the standby copy on node %s",
             blocked ? "`orlop node rm --force " : "", blocked ? m->primary : "",
             blocked ? "`, " : "",
             blocked || !svc || !standby_owner_def(svc) ? "`orlop up` and " : "",
             owner.set ? "--tenant " : "", owner.name, owner.set ? " " : "", tenant_bare(m->app),
             m->service, m->node);
    return 1;
}

static int failover_advice_for_volume(const struct state *s, const char *volume, char *advice) {
    const Orlop__Standby *m;
    for (size_t i = 0; (m = snaps_next_standby(s, &i));)
        if (standbys_find_volume_part(m->ready, volume))
            return format_failover_advice(s, m, advice);
    return 0;
}

static int failover_advice_for_task(const struct task *t, char *advice) {
    const struct state *s = t->service->app->state;
    const Orlop__Standby *m;
    for (size_t i = 0; (m = snaps_next_standby(s, &i));)
        if (standbys_task_mounts_volume(m->ready, t)) return format_failover_advice(s, m, advice);
    return 0;
}

static int list_newest_copy(const Orlop__Standby *m, struct strv *list) {
    char item[ONLY_COPY_ITEM_MAX];
    snprintf(item, sizeof item, "the newest standby copy of %s/%s on node %s", m->app, m->service,
             m->node);
    return strv_add(list, item);
}

/* A disk that only the backup knows may rejoin after the restore. Its copy may have outlived the primary, even if it
 * was incomplete at the time of the backup. */
static int list_copies_lost_by_restore(const struct state *s, const struct state *backup,
                                       struct strv *list) {
    const Orlop__Standby *m;
    int r = 0;
    for (size_t i = 0; !r && (m = snaps_next_standby(s, &i));)
        if (standbys_is_last_copy(s, m)) r = list_newest_copy(m, list);
    for (size_t i = 0; !r && (m = snaps_next_standby(backup, &i));)
        if (!standby_node_has_same_disk(s, m)) r = list_newest_copy(m, list);
    return r;
}

/* Nodes have overwritten the copies that a backup names. */
static int drop_restored_standbys(struct state *s, struct replaced_state *) {
    const Orlop__Standby *m;
    int r = 0;
    for (size_t i = 0; !r && (m = snaps_next_standby(s, &i));) r = snaps__delete_standby(s, m);
    return r;
}

static void drop_tenant_standbys(struct state *s, const char *tenant) {
    const Orlop__Standby *m;
    for (size_t i = 0; (m = snaps_next_standby(s, &i));)
        if (str_eq(tenant_of(m->app).name, tenant))
            (void) snaps__delete_standby(s, m); /* a failure only delays garbage collection */
}

const struct state_feature standby_state = {
    .apply = apply_standby_entry,
    .prepare_revision = derive_leases_and_admit,
    .admit_deployment = admit_standby_groups,
    .app_removing = drop_app_standbys,
    .check_task_data = check_task_needs_no_failover,
    .disk_lost = update_standbys_on_disk_loss,
    .list_only_on = list_standbys_only_on,
    .list_not_in = list_copies_lost_by_restore,
    .find_standby = failover_advice_for_volume,
    .find_task_standby = failover_advice_for_task,
    .backup_restored = drop_restored_standbys,
    .tenant_removed = drop_tenant_standbys,
};

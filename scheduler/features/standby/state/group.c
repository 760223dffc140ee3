// SPDX-License-Identifier: Apache-2.0
#include "group.h"

#include <errno.h>

#include "scheduler/features/snapshots/state/pb_list.h"
#include "scheduler/features/snapshots/state/target_fit.h"
#include "scheduler/state/data/data_inventory.h"
#include "scheduler/state/data/data_records.h"
#include "scheduler/state/data/volname.h"
#include "scheduler/state/placement/rules_place.h"
#include "scheduler/state/release/standby_owner.h"
#include "scheduler/state/shares.h"

bool standby_of(const struct service *svc, struct standby *ret) {
    const struct spec_service *def = svc ? standby_owner_def(svc) : NULL;
    if (!def) return false;
    const struct state *s = svc->app->state;
    *ret = (struct standby){.state = s, .owner = svc, .policy = def->def->standby};
    if (!standby_group(def->app, def->def, &ret->group)) return false;
    for (size_t i = 0; i < ret->group.n_services; i++) {
        const struct service *member = map_get(&svc->app->services, ret->group.services[i]->name);
        if (member && rule_wanted(member)) ret->members[ret->n_members++] = member;
    }
    for (size_t i = 0; i < ret->group.n_volumes; i++) {
        const char *volume = ret->group.volumes[i]->name, *home = locality_node(s, volume);
        if (home) ret->volumes[ret->n_volumes++] = volume;
        if (home && !ret->primary) ret->primary = state_node(s, home);
    }
    ret->row = snaps_standby(s, svc->app->name, svc->name);
    ret->node = ret->row ? state_node(s, ret->row->node) : NULL;
    return true;
}

bool standby_next(const struct app *a, size_t *pos, struct standby *ret) {
    void *svc;
    while (map_next(&a->services, pos, NULL, &svc))
        if (standby_of(svc, ret)) return true;
    return false;
}

bool standby_service_should_run(const struct service *svc) {
    const struct task *t = rule_container(svc->app->state, svc, 1);
    return rule_wants(svc, 1) && !(t && rule_over(t) && !rule_went_with_node(t));
}

/* --- volumes --------------------------------------------------------------------------------- */

static const Orlop__Volume *group_volume(const struct standby *b, const char *name) {
    for (size_t i = 0; i < b->group.n_volumes; i++)
        if (str_eq(b->group.volumes[i]->name, name)) return b->group.volumes[i];
    return NULL;
}

uint64_t standby_volume_limit(const struct standby *b, const char *volume) {
    const Orlop__Volume *v = group_volume(b, volume);
    const struct home *home = map_get(&b->state->homes, volume);
    const uint64_t recorded = home ? home->size_bytes : 0;
    return v && v->size_bytes > recorded ? v->size_bytes : recorded;
}

bool standby_has_copy(const struct standby *b) {
    bool any = false;
    if (!b->row || standbys_primary_status(b->state, b->row) == SOURCE_REPLACED) return false;
    for (size_t i = 0; i < b->n_volumes; i++)
        if (!standbys_find_volume_part(b->row->ready, b->volumes[i])) return false;
    for (size_t i = 0; i < b->group.n_volumes; i++)
        any |= standbys_find_volume_part(b->row->ready, b->group.volumes[i]->name) != NULL;
    return any;
}

static int check_volumes_not_shared(const struct standby *b, struct err *why) {
    for (size_t i = 0; i < b->n_volumes; i++) {
        const struct app *other = volname_user(b->state, b->volumes[i], b->owner->app);
        if (other)
            return err_say(why, -EINVAL, "app %s also uses volume %s", tenant_bare(other->name),
                           tenant_bare(b->volumes[i]));
    }
    return 0;
}

int standby_check_primary_volumes(const struct standby *b, struct err *why) {
    if (b->row && standbys_primary_status(b->state, b->row) == SOURCE_LOST)
        return err_say(why, -ENODATA, "its volumes were lost with their node's disk");
    if (!b->primary) return err_say(why, -EAGAIN, "its volumes do not exist yet");
    if (!b->primary->up) return err_say(why, -EHOSTDOWN, "node %s is down", b->primary->name);
    for (size_t i = 0; i < b->n_volumes; i++) {
        if (locality_check_volume_not_lost(b->state, b->volumes[i], why) < 0) return -ENODATA;
        if (!str_eq(locality_node(b->state, b->volumes[i]), b->primary->name))
            return err_say(why, -EINVAL, "its volumes are on different nodes");
    }
    return check_volumes_not_shared(b, why);
}

int standby_check_covers_all_data(const struct standby *b, struct err *why) {
    for (size_t i = 0; i < b->n_members; i++)
        list_each_entry (const struct task, t, &b->members[i]->tasks, service_link) {
            if (t->node == b->primary && data_in_anonymous_volumes(t) && !t->superseded &&
                !rule_is_oneshot(t->service))
                return err_say(why, -ENODATA,
                               "%s has written to an anonymous volume, which is not copied: mount "
                               "a named volume at each VOLUME of its image",
                               t->service->name);
        }
    return check_volumes_not_shared(b, why);
}

void standby_add_volumes_to_swap(struct arena *a, const struct standby *b,
                                 const Orlop__StandbyCopy *copy, Orlop__Swap *w) {
    for (size_t i = 0; i < copy->n_parts; i++) {
        const Orlop__SnapPart *p = copy->parts[i];
        const char *volume = p->place->volume, *home = locality_node(b->state, volume);
        Orlop__SwapFill *f = pb_new(a, swap_fill);
        if (!f || !group_volume(b, volume)) continue;
        f->place = p->place;
        f->node = b->row->node;
        f->tree = p->tree;
        f->bytes = p->bytes;
        f->made = p->made;
        f->limit_bytes = standby_volume_limit(b, volume);
        if (home) f->awaited = arena_strdup(a, home);
        f->was_lost = !home || locality_is_lost(b->state, volume);
        PB_LIST_ADD(a, f, from, f->node);
        PB_LIST_ADD(a, w, fills, f);
    }
}

/* --- nodes ----------------------------------------------------------------------------------- */

static int check_node_capacity(const struct standby *b, const struct node *n, struct err *why) {
    SCOPED_ARENA(a, PB_LIST_BUDGET_BYTES);
    struct map taken = {0};
    int r = 0;
    for (size_t i = 0; !r && i < b->n_members; i++) {
        const struct service *svc = b->members[i];
        if (svc != b->owner && !standby_service_should_run(svc)) continue;
        r = rule_check_node_constraints(n, svc, rule_wanted(svc), 0, why);
        if (!r) r = target_fit_reserve(&a, &taken, n, rule_wanted(svc), why);
    }
    map_fini(&taken);
    return r == -ENOMEM ? err_set(why, r, "standby") : r;
}

int standby_check_node(const struct standby *b, const struct node *n, struct err *why) {
    struct err cause = {0};
    if (!n) return err_say(why, -ENOENT, "it has no standby node");
    if (!n->up) return err_say(why, -EHOSTDOWN, "node %s is down", n->name);
    if (b->primary && !str_eq(n->inventory->arch, b->primary->inventory->arch))
        return err_say(why, -EINVAL, "node %s has another CPU architecture", n->name);
    for (size_t i = 0; i < b->n_members; i++)
        if (rule_allows(n, rule_wanted(b->members[i]), &cause) < 0)
            return err_say(why, -EINVAL, "%s", cause.text);
    for (size_t i = 0; i < b->n_volumes; i++)
        if (data_records_diverged_volume(b->state, b->volumes[i], n->name))
            return err_say(why, -EEXIST, "node %s still has a diverged copy of volume %s", n->name,
                           tenant_bare(b->volumes[i]));
    return check_node_capacity(b, n, why);
}

int standby_check_limit(const struct state *s, const char *app, struct err *why) {
    const Orlop__Standby *m;
    size_t own = 0, tenants = 0;
    for (size_t i = 0; tenant_of(app).set && (m = snaps_next_standby(s, &i));) {
        tenants += tenant_of(m->app).set;
        own += tenant_same(m->app, app);
    }
    if (snaps_count_standbys(s) < STANDBYS_MAX && tenants < shares_all(STANDBYS_MAX) &&
        own < shares_one(STANDBYS_MAX))
        return 0;
    return err_say(why, -ENOSPC, "the limit for the number of standbys is reached");
}

const struct node *standby_choose_node(const struct standby *b, struct err *why) {
    const struct node *best = NULL, *full = NULL;
    struct err last = {0};
    if (!b->row && standby_check_limit(b->state, b->owner->app->name, why) < 0) return NULL;
    map_each_while (map_len(&b->state->nodes) > 1, const struct node, n, &b->state->nodes) {
        if (n == b->primary || n == b->node || n->mode != ORLOP__NODE_MODE__NODE_ACTIVE ||
            (best && n->n_tasks >= best->n_tasks))
            continue;
        int r = standby_check_node(b, n, &last);
        if (r == 0) best = n;
        if (r == -ENOSPC && !b->row) full = n;
    }
    if (!best && !full)
        err_say(why, -ENOENT, "no second node can run it%s%s", last.code ? ": " : "", last.text);
    return best ? best : full;
}

// SPDX-License-Identifier: Apache-2.0
#include "volume_groups.h"

#include <errno.h>

#include "data_records.h"
#include "locality.h"
#include "proto/model/tenant.h"
#include "volname.h"

/* The volume at mount I of DEF, if it is on exactly one node. */
static const Orlop__Volume *pinning_volume(const struct spec *spec, const struct spec_service *def,
                                           size_t i) {
    const Orlop__Volume *v = volname_mounted(spec, def->def->mounts[i]);
    return v && !locality_is_remote(v) && !spec_is_global(def) ? v : NULL;
}

/* --- the node of a new volume ---------------------------------------------------------------- */

struct group {
    const struct state *state;
    const struct map *planned;
    const struct spec *spec;
    struct map volumes;      /* by name */
    const struct node *node; /* of the first member that has one */
};

/* A volume for each replica joins no group, so that the replicas can spread. */
static const char *member_name(const struct spec *spec, const struct spec_service *def, size_t i,
                               char buf[static TEMPLATE_VOLUME_MAX]) {
    const Orlop__Volume *v = pinning_volume(spec, def, i);
    return v && !template_has(v->name, TEMPLATE_TASK_SLOT) ? volname_of(v, def->def, 1, buf) : NULL;
}

static bool mounts_member(const struct group *g, const struct spec_service *def) {
    for (size_t i = 0; i < def->def->n_mounts; i++) {
        char buf[TEMPLATE_VOLUME_MAX];
        const char *name = member_name(g->spec, def, i, buf);
        if (name && map_get(&g->volumes, name)) return true;
    }
    return false;
}

/* The node is only a preference, so without memory the group stays smaller. */
static void add_volumes_of(struct group *g, const struct spec_service *def) {
    for (size_t i = 0; !g->node && i < def->def->n_mounts; i++) {
        char buf[TEMPLATE_VOLUME_MAX];
        const char *name = member_name(g->spec, def, i, buf);
        if (!name) continue;

        const char *home = locality_node(g->state, name);
        g->node = home ? state_node(g->state, home) : map_get(g->planned, name);
        if (!g->node && map_set(&g->volumes, name, g) < 0) return;
    }
}

const struct node *volume_group_node(const struct state *s, const struct map *planned,
                                     const struct spec *spec, const struct spec_service *def) {
    struct group g = {.state = s, .planned = planned, .spec = spec};
    add_volumes_of(&g, def);
    for (size_t known = 0; !g.node && known < map_len(&g.volumes);) {
        known = map_len(&g.volumes);
        for (size_t i = 0; !g.node && i < spec->app->n_services; i++) {
            const struct spec_service *other = &spec->services[i];
            if (other->def->n_mounts > 1 && mounts_member(&g, other)) add_volumes_of(&g, other);
        }
    }
    map_fini(&g.volumes);
    return g.node;
}

int volume_group_plan_node(struct map *planned, const struct spec *spec,
                           const struct spec_service *def, const struct node *n) {
    for (size_t i = 0; i < def->def->n_mounts; i++) {
        char buf[TEMPLATE_VOLUME_MAX];
        const char *name = member_name(spec, def, i, buf);
        if (!name || locality_node(n->state, name) || map_get(planned, name)) continue;
        if (map_set(planned, name, (void *) (uintptr_t) n) < 0) return -ENOMEM;
    }
    return 0;
}

/* --- volumes on different nodes -------------------------------------------------------------- */

/* Older releases started such a replica anyway. It keeps the copy that it has written since. */
static bool has_own_copy(const struct node *n, const struct service *svc, uint32_t slot,
                         const char *volume) {
    if (data_records_diverged_volume(n->state, volume, n->name)) return false;
    if (locality_is_on(n->state, volume, n->name)) return true; /* recorded only for tenants */
    for (const struct task *t = svc ? state_newest(svc, slot) : NULL; t; t = t->older)
        if (t->node == n && volname_is_mounted_by_task(t, volume)) return true;
    return false;
}

int volume_group_check_node(const struct node *n, const struct service *svc,
                            const struct spec *spec, const struct spec_service *def, uint32_t slot,
                            struct err *why) {
    for (size_t i = 0; n->state->rules >= RULES_SECOND_COPIES && i < def->def->n_mounts; i++) {
        char buf[TEMPLATE_VOLUME_MAX];
        const Orlop__Volume *v = pinning_volume(spec, def, i);
        const char *volume = v ? volname_of(v, def->def, slot, buf) : NULL;
        const char *home = volume ? locality_node(n->state, volume) : NULL;
        if (!home || str_eq(home, n->name) || has_own_copy(n, svc, slot, volume)) continue;
        if (locality_is_on_removed_node(n->state, volume)) continue;
        return err_say(why, -ENOSPC, "volume %s is on node %s", tenant_bare(volume), home);
    }
    return 0;
}

const char *volume_group_find_second_copy(const struct task *t,
                                          char buf[static TEMPLATE_VOLUME_MAX]) {
    const struct node *n = t->node;
    for (size_t i = 0; n && i < t->def->def->n_mounts; i++) {
        const Orlop__Volume *v = pinning_volume(t->spec, t->def, i);
        const char *volume = v ? volname_of(v, t->def->def, t->slot, buf) : NULL;
        const char *home = volume ? locality_node(n->state, volume) : NULL;
        if (!home || str_eq(home, n->name)) continue;
        if (!data_records_diverged_volume(n->state, volume, n->name)) return volume;
    }
    return NULL;
}

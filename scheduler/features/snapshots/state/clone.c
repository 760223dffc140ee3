// SPDX-License-Identifier: Apache-2.0
#include "clone.h"

#include <errno.h>

#include "binds.h"
#include "clone_app.h"
#include "clone_context.h"
#include "clone_inert.h"
#include "data_only.h"
#include "info.h"
#include "pb_list.h"
#include "proto/model/egress.h"
#include "proto/model/microvm.h"
#include "proto/model/upgrade.h"
#include "scheduler/features/tenants/state/quota_disk.h"
#include "scheduler/features/tenants/state/tenants.h"
#include "scheduler/state/apply/apply.h"
#include "scheduler/state/apps/leftovers.h"
#include "scheduler/state/data/locality.h"
#include "scheduler/state/data/volname.h"
#include "scheduler/state/placement/rules_place.h"
#include "selection.h"
#include "target_fit.h"

struct cloning {
    struct arena *arena;
    const struct state *s;
    const Orlop__Snap *snap;
    const Orlop__AppCloneRequest *asked;
    struct spec *original, *spec;
    struct map taken;   /* reservations; see target_fit.h */
    struct map volumes; /* names of the volumes already processed */
    Orlop__Swap *swap;
    const char *substitute;
    bool verification;
    bool inert; /* for a preview: clone_inert.h */
};

/* Chooses the node for data that the original has on node WAS. All unavailable nodes share one
 * substitute, so that containers stay with their volumes. */
static const char *target_node(struct cloning *c, const struct spec_service *def, const char *was) {
    if (spec_is_global(def)) return was;
    if (*c->asked->node) return c->asked->node;
    const struct node *n = state_node(c->s, was);
    if (n && n->up && n->mode == ORLOP__NODE_MODE__NODE_ACTIVE) return was;
    void *value;
    for (size_t i = 0; !c->substitute && map_next(&c->s->nodes, &i, NULL, &value);) {
        n = value;
        if (n->up && n->mode == ORLOP__NODE_MODE__NODE_ACTIVE && rule_allows(n, def, NULL) == 0 &&
            rule_fits(n, def, NULL) == 0)
            c->substitute = n->name;
    }
    return c->substitute ? c->substitute : was;
}

/* Adds a SwapFill that copies the snapshot part P for the service DEF. */
static int plan_part_clone(struct cloning *c, const Orlop__SnapPart *p,
                           const struct spec_service *def, Orlop__SwapFill **ret, struct err *why) {
    char name[TENANT_FULL_MAX];
    const struct node *n;
    if (!snap_live_node_with_part(c->s, p, NULL))
        return snap_fail_part_unavailable(c->s, snap_describe_place(c->snap->app, p->place, name),
                                          p->nodes, p->n_nodes, why);
    int r = target_fit_find_live_node(c->s, target_node(c, def, p->node), &n, why);
    if (r < 0)
        return err_wrap(why, r, "cannot place %s (--node selects another node)", def->def->name);
    Orlop__SwapFill *f = *ret = pb_new(c->arena, swap_fill);
    if (!f || !(f->place = arena_copy(c->arena, &p->place->base))) return -ENOMEM;
    f->node = n->name;
    f->tree = p->tree;
    f->bytes = p->bytes;
    f->from = p->nodes;
    f->n_from = p->n_nodes;
    PB_LIST_ADD(c->arena, c->swap, fills, f);
    return 0;
}

/* --- volumes --------------------------------------------------------------------------------- */

static int check_volume_name_is_free(const struct cloning *c, const char *volume, struct err *why) {
    if (!locality_node(c->s, volume) && !volname_user(c->s, volume, NULL)) return 0;
    return err_say(why, -EEXIST, "volume %s already exists, and the clone would overwrite it",
                   tenant_bare(volume));
}

/* Plans the contents of volume V, which replaces a bind mount. A global service has one on each node. */
static int clone_bind(struct cloning *c, const struct spec_service *def, const Orlop__Volume *v,
                      struct err *why) {
    char key[CLONE_KEY_MAX];
    Orlop__SwapFill *f = NULL;
    int r = check_volume_name_is_free(c, v->name, why);
    for (size_t i = 0; !r && i < c->snap->n_parts; i++) {
        const Orlop__SnapPart *p = c->snap->parts[i];
        if (!snap_is_bind(p->place) || !str_eq(clone_bind_key(p->place->path, key), v->key))
            continue;
        if (f && !spec_is_global(def))
            return err_say(why, -EINVAL, "cannot clone host path %.160s: several nodes have it",
                           p->place->path);
        r = plan_part_clone(c, p, def, &f, why);
        if (r < 0 || !f) return r;
        orlop__snap_place__init(f->place);
        f->place->kind = ORLOP__SNAP_PLACE__KIND__VOLUME;
        if (!(f->place->volume = arena_strdup(c->arena, v->name))) return -ENOMEM;
    }
    return r;
}

/* Clones the volume KEY as mounted by replica SLOT of DEF. A global service has one copy per
 * node. */
static int clone_volume(struct cloning *c, const struct spec_service *def, const char *key,
                        uint32_t slot, struct err *why) {
    char was[TEMPLATE_VOLUME_MAX], name[TEMPLATE_VOLUME_MAX];
    const Orlop__Volume *v = spec_volume(c->spec, key), *old = spec_volume(c->original, key);
    if (!v || map_get(&c->volumes, volname_of(v, def->def, slot, name))) return 0;
    if (map_set(&c->volumes, name, c) < 0) return -ENOMEM;
    if (!old) return clone_bind(c, def, v, why);
    const size_t had = c->swap->n_fills;
    volname_of(old, def->def, slot, was);
    int r = check_volume_name_is_free(c, name, why);
    for (size_t i = 0; !r && i < c->snap->n_parts; i++) {
        Orlop__SwapFill *f = NULL;
        if (!str_eq(c->snap->parts[i]->place->volume, was)) continue;
        r = plan_part_clone(c, c->snap->parts[i], def, &f, why);
        if (r < 0 || !f) return r;
        f->limit_bytes = v->size_bytes;
        if (!(f->place->volume = arena_strdup(c->arena, name))) return -ENOMEM;
    }
    if (r < 0 || v->n_options || c->swap->n_fills > had) return r;
    if (!old->external && !volname_user(c->s, was, state_app(c->s, c->snap->app))) return 0;
    return err_say(why, -EINVAL,
                   "cannot clone volume %s: it has driver options, or is saved with another app",
                   tenant_bare(was));
}

/* --- containers ------------------------------------------------------------------------------ */

static int check_node_accepts(const struct node *n, const struct spec_service *def,
                              struct err *why) {
    if (n->mode == ORLOP__NODE_MODE__NODE_ACTIVE) return rule_allows(n, def, why);
    return err_say(why, -ENOSPC, "node %s is cordoned or draining; run `orlop node activate %s`",
                   n->name, n->name);
}

/* MORE: replicas of DEF that N gets before this one. WAS: where the original is. */
static int check_clone_placement(struct cloning *c, const struct spec_service *def,
                                 const struct node *n, const char *was, uint32_t more,
                                 struct err *why) {
    char what[LOCALITY_TEXT_MAX];
    const char *name = def->def->name;
    uint32_t most = def->def->placement ? def->def->placement->max_replicas_per_node : 0;
    if (was && !str_eq(was, n->name) && locality_needs_host_resource(def->def, what))
        return err_say(why, -EINVAL, "%s needs %s, which is on node %s", name, what, was);
    int r = check_node_accepts(n, def, why);
    if (r < 0) return r;
    if (rule_has_host_port(def)) most = 1;
    if (most && more >= most)
        return err_say(why, -ENOSPC, "a node can run at most %u of the replicas of %s", most, name);
    return target_fit_reserve(c->arena, &c->taken, n, def, why);
}

static int plan_container_files_clone(struct cloning *c, const struct spec_service *def,
                                      const Orlop__SnapPart *p, struct err *why) {
    static const char anew[] = "a clone starts from the snapshot's files; memory is not restored";
    Orlop__SwapFill *f = NULL;
    if (snap_is_memory(p->place)) { /* the clone would duplicate keys and RNG state */
        PB_LIST_ADD_WORD(c->arena, c->swap, notes, anew);
        return 0;
    }
    if (p->place->machine != microvm_wanted(def->def))
        return err_say(why, -EINVAL, "the isolation mode of %s has changed since the snapshot",
                       def->def->name);
    int r = plan_part_clone(c, p, def, &f, why);
    if (f && def->def->resources &&
        (p->place->kind == ORLOP__SNAP_PLACE__KIND__ROOT || tenant_of(c->swap->app).set))
        f->limit_bytes = def->def->resources->root_bytes;
    return r;
}

/* Adds an empty SwapFill, which pins a container without saved files to the requested node. */
static int pin_container(struct cloning *c, const struct spec_service *def, uint32_t slot) {
    Orlop__SwapFill *f = pb_new(c->arena, swap_fill);
    if (!f || !(f->place = pb_new(c->arena, snap_place))) return -ENOMEM;
    f->node = c->asked->node;
    f->place->kind = ORLOP__SNAP_PLACE__KIND__ROOT;
    f->place->slot = slot;
    f->place->service = arena_strdup(c->arena, def->def->name);
    PB_LIST_ADD(c->arena, c->swap, fills, f);
    return 0;
}

static int clone_container(struct cloning *c, const struct spec_service *def, uint32_t slot,
                           struct err *why) {
    const char *was = NULL;
    bool is_asked = *c->asked->node && !spec_is_global(def);
    int r = 0;
    for (size_t i = 0; !r && i < def->def->n_mounts; i++)
        if (def->def->mounts[i]->kind == ORLOP__MOUNT__KIND__VOLUME)
            r = clone_volume(c, def, def->def->mounts[i]->source, slot, why);
    for (size_t i = 0; !r && i < c->snap->n_parts; i++) {
        const Orlop__SnapPart *p = c->snap->parts[i];
        if (p->place->slot != slot || !str_eq(p->place->service, def->def->name)) continue;
        if (snap_part_is_lost_but_optional(c->s, p)) {
            PB_LIST_ADD_WORD(c->arena, c->swap, notes,
                             "containers whose files the snapshot has lost start from their image");
            continue;
        }
        r = plan_container_files_clone(c, def, p, why);
        was = p->node;
    }
    if (!r && !was && is_asked) r = pin_container(c, def, slot);
    const struct node *n = is_asked || was ? state_node(c->s, target_node(c, def, was)) : NULL;
    return r < 0 || !n ? r : check_clone_placement(c, def, n, was, is_asked ? slot - 1 : 0, why);
}

/* Returns the highest slot of DEF that the clone starts with. For a global service, RET receives
 * the slots that have files in the snapshot. */
static uint32_t initial_replicas(const struct cloning *c, const struct spec_service *def,
                                 struct slots *ret) {
    uint32_t last = 0;
    if (!spec_is_global(def))
        return def->def->autoscale ? def->def->autoscale->min : def->def->replicas;
    for (size_t i = 0; i < c->snap->n_parts; i++) {
        const Orlop__SnapPlace *p = c->snap->parts[i]->place;
        if (str_eq(p->service, def->def->name) && slots_add(ret, p->slot) && p->slot > last)
            last = p->slot;
    }
    return last;
}

/* A global service can have thousands of slots. Unless a volume name depends on the slot, those
 * without files are equivalent to slot 1 and can be skipped. */
static bool needs_each_slot(const struct cloning *c, const struct spec_service *def) {
    for (size_t i = 0; i < def->def->n_mounts; i++) {
        const Orlop__Volume *v = volname_mounted(c->spec, def->def->mounts[i]);
        if (v && template_has(v->name, TEMPLATE_TASK_SLOT)) return true;
    }
    return !spec_is_global(def);
}

/* An inert service has no replicas, but its later definition needs the volumes of all that the original has. */
static uint32_t slots_with_volumes(const struct cloning *c, const struct spec_service *def) {
    struct slots unused = {0};
    const uint32_t n =
        c->inert ? initial_replicas(c, spec_find(c->original, def->def->name), &unused) : 0;
    return n ? n : 1;
}

static int clone_service(struct cloning *c, const struct spec_service *def, struct err *why) {
    struct slots taken = {0};
    uint32_t replicas = initial_replicas(c, def, &taken);
    bool each = needs_each_slot(c, def);
    size_t had = c->swap->n_fills;
    int r = 0;
    PB_LIST_ADD_WORD(c->arena, c->swap, services, def->def->name);
    for (uint32_t slot = 1; !r && slot <= replicas; slot++)
        if (each || slot == 1 || slots_has(&taken, slot)) r = clone_container(c, def, slot, why);
    for (uint32_t slot = 1, last = replicas ? 0 : slots_with_volumes(c, def); slot <= last; slot++)
        for (size_t i = 0; !r && i < def->def->n_mounts; i++)
            if (def->def->mounts[i]->kind == ORLOP__MOUNT__KIND__VOLUME)
                r = clone_volume(c, def, def->def->mounts[i]->source, slot, why);
    for (size_t i = had; !r && !replicas && i < c->swap->n_fills; i++)
        r = check_node_accepts(state_node(c->s, c->swap->fills[i]->node), def, why);
    return r;
}

/* --- planning --------------------------------------------------------------------------------- */

static int admit_clone(struct cloning *c, Orlop__App *manifest, struct err *why) {
    Orlop__AppApplyRequest q = ORLOP__APP_APPLY_REQUEST__INIT;
    const struct node *n;
    q.app = manifest;
    q.tenant = manifest->tenant;
    if (leftovers_visible_app(c->s, c->swap->app))
        return err_say(why, -EEXIST, "app %s already exists", manifest->name);
    int r = *c->asked->node ? target_fit_find_live_node(c->s, c->asked->node, &n, why) : 0;
    if (!r) r = tenants_enforce_isolation(c->s, manifest, why);
    /* Apply admits a test restore later, when the swap exempts it from the quota. */
    if (!r && !c->verification) r = apply_admits_app(c->s, &q, why);
    if (!r) r = spec_copy(manifest, 1, &c->spec);
    if (!r) r = tenants_prefix_volume_names(c->s, c->spec);
    if (!r) r = quota_disk_set_default_sizes(c->s, c->spec);
    return r < 0 ? r : spec_seal(c->spec);
}

static int check_selection(const struct cloning *c, struct err *why) {
    if (c->snap->slot)
        return err_say(why, -EINVAL,
                       "snapshot %s has only one replica; a clone needs whole services",
                       c->snap->name);
    if (c->asked->n_services > c->original->app->n_services)
        return err_say(why, -EINVAL, "app %s does not have that many services",
                       tenant_bare(c->snap->app));
    for (size_t i = 0; i < c->asked->n_services; i++)
        if (!spec_find(c->original, c->asked->services[i]))
            return err_say(why, -ENOENT, "app %s has no service %.64s", tenant_bare(c->snap->app),
                           c->asked->services[i]);
    return 0;
}

static int plan_clone_of(struct cloning *c, const Orlop__App *original,
                         Orlop__SwapBeginRequest *ret, struct err *why) {
    char key[TENANT_FULL_MAX];
    if (lacks_definition(original))
        return err_say(why, -EINVAL,
                       "only the data of %s was saved, without services to start; deploy an app "
                       "that uses it, and run `orlop backup run`",
                       tenant_bare(c->snap->app));
    c->swap = ret->swap = pb_new(c->arena, swap);
    ret->manifest = arena_copy(c->arena, &original->base);
    if (!c->swap || !ret->manifest) return err_set(why, -ENOMEM, "clone");
    c->swap->kind = ORLOP__SWAP__KIND__CLONE;
    c->swap->snapshot = c->snap->name;
    c->swap->app = arena_strdup(c->arena, tenant_beside(c->snap->app, c->asked->name, key));
    const char *egress = *c->asked->egress ? c->asked->egress : EGRESS_NONE;
    const struct clone_options o = {.name = c->asked->name,
                                    .snap = c->snap,
                                    .services = c->asked->services,
                                    .n_services = c->asked->n_services,
                                    .egress = c->inert || str_eq(egress, EGRESS_ANY) ? "" : egress,
                                    .verification = c->verification};
    int r = egress_check(o.egress, why);
    if (!r) r = spec_copy(original, c->snap->revision, &c->original);
    if (!r) r = spec_seal(c->original);
    if (!r) r = check_selection(c, why);
    if (!r && c->inert) r = clone_make_inert(c->arena, ret->manifest, c->snap);
    if (!r) r = clone_app(c->arena, ret->manifest, &o, c->swap, why);
    if (!upgrade_is_complete(c->s->rules)) ret->manifest->clone_egress = "";
    if (!r) r = admit_clone(c, ret->manifest, why);
    for (size_t i = 0; !r && i < c->spec->app->n_services; i++)
        r = clone_service(c, &c->spec->services[i], why);
    spec_unref(c->spec);
    spec_unref(c->original);
    map_fini(&c->taken);
    map_fini(&c->volumes);
    return r == -ENOMEM || c->arena->exhausted ? err_set(why, -ENOMEM, "clone") : r;
}

int clone_plan(struct arena *a, const struct state *s, const Orlop__Snap *m,
               const Orlop__AppCloneRequest *q, Orlop__SwapBeginRequest *ret, struct err *why) {
    struct cloning c = {.arena = a, .s = s, .snap = m, .asked = q};
    return plan_clone_of(&c, snaps_manifest(s, m->manifest), ret, why);
}

int clone_plan_test_restore(struct arena *a, const struct state *s, const Orlop__Snap *m,
                            const char *name, Orlop__SwapBeginRequest *ret, struct err *why) {
    Orlop__AppCloneRequest q = ORLOP__APP_CLONE_REQUEST__INIT;
    struct cloning c = {.arena = a, .s = s, .snap = m, .asked = &q, .verification = true};
    q.name = name;
    return plan_clone_of(&c, snaps_manifest(s, m->manifest), ret, why);
}

int clone_plan_preview(struct arena *a, const struct state *s, const Orlop__Snap *m,
                       const Orlop__App *original, char *name, Orlop__SwapBeginRequest *ret,
                       struct err *why) {
    Orlop__AppCloneRequest q = ORLOP__APP_CLONE_REQUEST__INIT;
    struct cloning c = {.arena = a, .s = s, .snap = m, .asked = &q, .inert = true};
    q.name = name;
    return plan_clone_of(&c, original, ret, why);
}

/* The parts that C will have, without their trees. */
static void add_expected_snapshot_parts(struct choice *c) {
    const char *node;
    void *value;
    for (size_t i = 0; map_next(&c->nodes, &i, &node, &value);) {
        const Orlop__CaptureRequest *q = value;
        for (size_t k = 0; k < q->n_places; k++) {
            Orlop__SnapPart *p = pb_new(&c->arena, snap_part);
            if (!p) return;
            p->place = q->places[k]->place;
            const struct spec_service *def = spec_find(c->spec, p->place->service);
            p->place->machine = def && microvm_wanted(def->def);
            p->node = arena_strdup(&c->arena, node);
            PB_LIST_ADD(&c->arena, p, nodes, p->node);
            PB_LIST_ADD(&c->arena, &c->snap, parts, p);
        }
    }
}

static int precheck(struct arena *a, const struct state *s, const Orlop__AppCloneRequest *q,
                    bool inert, struct err *why) {
    Orlop__SwapBeginRequest unused = ORLOP__SWAP_BEGIN_REQUEST__INIT;
    const struct app *app = state_app(s, q->app);
    struct choice choice;
    struct cloning c = {.arena = a, .s = s, .snap = &choice.snap, .asked = q, .inert = inert};
    if (!app) return err_say(why, -ENOENT, "no such app: %s", tenant_bare(q->app));
    int r = selection_make_with(&choice, app, NULL, 0, 0, q->binds ? SELECT_BINDS : 0, why);
    if (!r) add_expected_snapshot_parts(&choice);
    if (!r && choice.arena.exhausted) r = err_set(why, -ENOMEM, "clone");
    if (!r) r = plan_clone_of(&c, choice.spec->app, &unused, why);
    selection_fini(&choice);
    return r;
}

int clone_precheck(struct arena *a, const struct state *s, const Orlop__AppCloneRequest *q,
                   struct err *why) {
    return precheck(a, s, q, false, why);
}

int clone_precheck_preview(struct arena *a, const struct state *s, const char *original, char *name,
                           struct err *why) {
    Orlop__AppCloneRequest q = ORLOP__APP_CLONE_REQUEST__INIT;
    q.app = original;
    q.name = name;
    q.binds = true;
    return precheck(a, s, &q, true, why);
}

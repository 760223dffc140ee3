// SPDX-License-Identifier: Apache-2.0
/* Snapshots of apps: added, copied, removed. */
#include <errno.h>
#include <stdio.h>

#include "apply_snap.h"
#include "data_only.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/validate/check.h"
#include "scheduler/state/data/data_unsaved.h"
#include "snaps_quota.h"
#include "standbys.h"

void apply__emit_app_event(struct state *s, enum change_kind kind, const char *app,
                           const char *text) {
    const struct tenant_id owner = tenant_of(app);
    const struct change c = {.kind = kind,
                             .idx = s->applied_idx,
                             .time_ms = s->now_ms,
                             .app = state_app(s, app),
                             .tenant = owner.name,
                             .text = text};
    if (s->observer) s->observer(s->observer_ctx, &c);
}

int apply__check_manifest(const Orlop__App *manifest, const char *app, struct err *why) {
    char full[TENANT_FULL_MAX];
    if (manifest && str_eq(tenant_full(manifest->tenant, manifest->name, full), app))
        return check_app_stored(manifest, why);
    return err_say(why, -EINVAL, "the manifest is not that of app %s", tenant_bare(app));
}

static int remove_snap(struct state *s, const Orlop__Snap *m) {
    char key[TENANT_FULL_MAX];
    apply__emit_app_event(s, CHANGE_SNAP_REMOVED, m->app, m->name);
    return snaps__delete(s, tenant_beside(m->app, m->name, key));
}

/* A restore trusts a memory image until the snapshot records the removal of its node. A snapshot
 * added after that removal would never record it. */
static int check_memory_nodes(const struct state *s, const Orlop__Snap *m, struct err *why) {
    for (size_t i = 0; i < m->n_parts; i++) {
        const Orlop__SnapPart *p = m->parts[i];
        if (p->place->kind == ORLOP__SNAP_PLACE__KIND__MEMORY && !state_node(s, p->node))
            return err_say(why, -ENOENT, "there is no node %.64s", p->node);
    }
    return 0;
}

/* A sandbox's row has its definition. Its snapshot only has to hold the image, so thousands can share one manifest. */
static int store_image_of_sandbox(struct state *s, const Orlop__App *manifest,
                                  char ret[static SNAPS_DIGEST_MAX]) {
    Orlop__Service d = ORLOP__SERVICE__INIT, *services[] = {&d};
    Orlop__App app = ORLOP__APP__INIT;
    app.name = d.name = manifest->services[0]->name;
    app.tenant = manifest->tenant;
    app.services = services;
    app.n_services = d.replicas = 1;
    d.image = manifest->services[0]->image;
    d.image_digest = manifest->services[0]->image_digest;
    return snaps__store_manifest(s, &app, ret);
}

static int add_snap(struct state *s, const Orlop__EntrySnapAdd *e, struct err *why) {
    char key[TENANT_FULL_MAX], digest[SNAPS_DIGEST_MAX];
    const Orlop__Snap *old;
    int r = snaps_check(e->snap, why);
    if (!r) r = check_memory_nodes(s, e->snap, why);
    if (!r && !(s->rules >= RULES_DATA_RECORDS && lacks_definition(e->manifest)))
        r = apply__check_manifest(e->manifest, e->snap->app, why);
    if (!r && snaps_find(s, tenant_beside(e->snap->app, e->snap->name, key)))
        r = err_say(why, -EEXIST, "snapshot %s already exists", e->snap->name);
    if (!r) r = snaps_quota_check(s, e, NULL, why);
    for (struct expiry_cursor at = {0}; !r && (old = snaps_quota_next_expired(s, e, &at));)
        r = remove_snap(s, old);
    if (!r)
        r = snaps_quota_is_of_store(s, e->snap) && e->manifest->n_services == 1
                ? store_image_of_sandbox(s, e->manifest, digest)
                : snaps__store_manifest(s, e->manifest, digest);
    if (r < 0) return r;
    Orlop__Snap m = *e->snap;
    m.manifest = digest;
    r = snaps__set(s, &m);
    if (!r && *e->salvaged_node) r = standbys__record_diverged_saved(s, &m, e->salvaged_node);
    if (!r) apply__emit_app_event(s, CHANGE_SNAP_TAKEN, m.app, m.name);
    return r;
}

int apply__snap_add(struct state *s, const Orlop__EntrySnapAdd *e, struct err *why) {
    for (size_t i = 0; i < e->n_saved_tasks; i++) {
        const struct task *t = state_task(s, e->saved_tasks[i]->task);
        if (!t || !t->unsaved) return err_say(why, -ESTALE, "the data was deleted meanwhile");
    }
    int r = e->snap || !e->n_saved_tasks ? add_snap(s, e, why) : 0;
    for (size_t i = 0; !r && i < e->n_saved_tasks; i++) {
        const Orlop__SavedTask *saved = e->saved_tasks[i];
        struct task *t = state_task(s, saved->task); /* releasing another may have deleted it */
        if (t)
            r = apply__release_data(s, t,
                                    (saved->anonymous ? UNSAVED_ANONYMOUS : 0) |
                                        (saved->disk ? UNSAVED_DISK : 0));
    }
    return r;
}

int apply__check_snap_removal(const struct state *s, const Orlop__SnapRemoveRequest *r,
                              struct err *why) {
    char key[TENANT_FULL_MAX];
    if (check_is_name(r->name, SNAPS_NAME_MAX) &&
        snaps_find(s, tenant_full(r->tenant, r->name, key)))
        return 0;
    return err_say(why, -ENOENT, "there is no snapshot %.160s", r->name);
}

int apply__snap_remove(struct state *s, const Orlop__SnapRemoveRequest *r, struct err *why) {
    char key[TENANT_FULL_MAX];
    int e = apply__check_snap_removal(s, r, why);
    return e < 0 ? e : remove_snap(s, snaps_find(s, tenant_full(r->tenant, r->name, key)));
}

/* Adds WORD to the list *V, or removes it if GONE is set. */
static int set_list_member(struct arena *a, const char ***v, size_t *n, const char *word,
                           bool gone) {
    const char **words = arena_alloc(a, (*n + 1) * sizeof *words);
    size_t kept = 0;
    if (!words) return -ENOMEM;
    for (size_t i = 0; i < *n; i++)
        if (!str_eq((*v)[i], word)) words[kept++] = (*v)[i];
    if (!gone) words[kept++] = word;
    *v = words;
    *n = kept;
    return 0;
}

static bool entry_includes_tree(const Orlop__EntrySnapCopy *e, const char *tree) {
    for (size_t i = 0; i < e->n_trees; i++)
        if (str_eq(e->trees[i], tree)) return true;
    return !e->n_trees;
}

int apply__snap_copy(struct state *s, const Orlop__EntrySnapCopy *e, struct err *why) {
    const Orlop__Snap *old = snaps_find(s, e->name);
    struct arena a;
    if (!old || old->id != e->id)
        return err_say(why, -ENOENT, "there is no snapshot %.160s", tenant_bare(e->name));
    if (!*e->store && !e->gone && !state_node(s, e->node))
        return err_say(why, -ENOENT, "there is no node %.64s", e->node);
    arena_init(&a, SPEC_BUDGET_BYTES);
    Orlop__Snap *m = arena_copy(&a, &old->base);
    int r = m ? 0 : -ENOMEM;
    if (!r && *e->store) r = set_list_member(&a, &m->copies, &m->n_copies, e->store, e->gone);
    for (size_t i = 0; !r && !*e->store && i < m->n_parts; i++)
        if (entry_includes_tree(e, m->parts[i]->tree))
            r = set_list_member(&a, &m->parts[i]->nodes, &m->parts[i]->n_nodes, e->node, e->gone);
    if (!r && e->gone) r = snaps__queue_node_for_gc(s, e->node);
    if (!r) r = snaps__set(s, m);
    arena_fini(&a);
    return r;
}

int apply__snap_verified(struct state *s, const Orlop__SnapVerification *e) {
    const Orlop__SnapVerification *old = snaps_verification(s, e->app);
    const struct app *a = state_app(s, e->app);
    Orlop__SnapVerification row = *e;
    if (!a || a->removing) return 0;
    row.unix_ms = s->now_ms;
    row.succeeded_unix_ms = old ? old->succeeded_unix_ms : 0;
    if (!*e->error) row.succeeded_unix_ms = s->now_ms;
    return snaps__set_verification(s, &row);
}

/* --- lost and recovered disks ----------------------------------------------------------------- */

enum { FORMER_DISK_MAX = STATE_NAME_MAX + 34 };

static char *format_former_disk_id(const struct node *n, char buf[static FORMER_DISK_MAX]) {
    char hex[2 * sizeof n->store + 1];
    for (size_t i = 0; i < sizeof n->store; i++) snprintf(hex + 2 * i, 3, "%02x", n->store[i]);
    snprintf(buf, FORMER_DISK_MAX, "%s/%s", n->name, hex);
    return buf;
}

static bool is_held_by(const Orlop__Snap *m, const char *holder) {
    for (size_t i = 0; i < m->n_parts; i++)
        for (size_t k = 0; k < m->parts[i]->n_nodes; k++)
            if (str_eq(m->parts[i]->nodes[k], holder)) return true;
    return false;
}

/* Bounds the holder list: a node can report a new disk any number of times, and each report adds a
 * former disk. */
static void forget_oldest_disks(Orlop__SnapPart *p, const char *node) {
    size_t disks = 0, kept = 0;
    for (size_t i = 0; i < p->n_nodes; i++) disks += snaps_is_former_disk_of(p->nodes[i], node);
    for (size_t i = 0; i < p->n_nodes; i++) {
        if (disks > SNAPS_FORMER_DISKS_MAX && snaps_is_former_disk_of(p->nodes[i], node))
            disks--;
        else
            p->nodes[kept++] = p->nodes[i];
    }
    p->n_nodes = kept;
}

static int rename_holder_in_snapshot(struct state *s, const Orlop__Snap *old, const char *from,
                                     char *to) {
    struct arena a;
    arena_init(&a, SPEC_BUDGET_BYTES);
    Orlop__Snap *m = arena_copy(&a, &old->base);
    for (size_t i = 0; m && i < m->n_parts; i++) {
        for (size_t k = 0; k < m->parts[i]->n_nodes; k++)
            if (str_eq(m->parts[i]->nodes[k], from)) m->parts[i]->nodes[k] = to;
        forget_oldest_disks(m->parts[i], from);
    }
    int r = m ? snaps__set(s, m) : -ENOMEM;
    arena_fini(&a);
    return r;
}

static int rename_holder_in_all_snapshots(struct state *s, const char *from, char *to) {
    const Orlop__Snap *m;
    int r = 0;
    for (size_t i = 0; !r && (m = snaps_next(s, &i));)
        if (is_held_by(m, from)) r = rename_holder_in_snapshot(s, m, from, to);
    return r;
}

int apply__snaps_on_disk_lost(struct state *s, const struct node *n) {
    char disk[FORMER_DISK_MAX];
    return rename_holder_in_all_snapshots(s, n->name, format_former_disk_id(n, disk));
}

int apply__snaps_on_disk_found(struct state *s, const struct node *n) {
    char disk[FORMER_DISK_MAX];
    return rename_holder_in_all_snapshots(s, format_former_disk_id(n, disk), n->name);
}

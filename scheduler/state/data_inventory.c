// SPDX-License-Identifier: Apache-2.0
#include "data_inventory.h"

#include <errno.h>
#include <stdio.h>

#include "proto/base/str.h"
#include "rules.h"
#include "volname.h"

/* --- the data of a task ---------------------------------------------------------------------- */

/* T's files exist, and no `rm`, `scale` or `down` has asked to delete them. */
static bool keeps_files(const struct task *t) {
    return state_version_at_least(t->service, RULES_TASK_DATA) && t->node && !rule_forgotten(t) &&
           !t->forget && t->slot <= rule_replicas(t->service);
}

bool data_in_anonymous(const struct task *t) {
    return t->status.anonymous && !t->status.anonymous_unchanged && !t->anonymous_released &&
           !t->more->orders.renew_volumes && keeps_files(t);
}

static int64_t used_until_ms(const struct task *t) {
    return rule_lives(t) ? INT64_MAX : rule_final(t) ? t->ended_ms : INT64_MAX - 1;
}

/* A restart keeps a container's root; an update or a recreation starts from the image. */
static bool passes_root_to(const struct task *t, const struct spec_service *def) {
    return def && t->generation >= t->service->fresh_from && spec_is_alike(def, t->def);
}

/* It also counts while the VM is awake. Otherwise one packet would let a pending drain discard it. */
static bool has_vm_disk(const struct task *t) {
    if (!t->def->def->suspend_after_ms || !rule_started(t) || !keeps_files(t)) return false;
    if (rule_lives(t)) return true;
    for (const struct task *next = t->newer; next; next = next->newer)
        if (next->more->orders.swap ||
            (rule_started(next) && used_until_ms(next) >= used_until_ms(t)))
            return false;
    return passes_root_to(t, rule_wanted(t->service));
}

bool data_in_task(const struct task *t) {
    return data_in_anonymous(t) || has_vm_disk(t);
}

/* --- placement ------------------------------------------------------------------------------- */

/* The task with the replica's current anonymous volumes. After a cancelled replacement it is not the newest. */
static const struct task *anonymous_holder(const struct service *svc, uint32_t slot) {
    const struct task *holder = NULL;
    for (const struct task *t = state_newest(svc, slot); t; t = t->older)
        if (t->status.anonymous &&
            (!holder || rule_lives(t) || used_until_ms(t) > used_until_ms(holder)))
            holder = t;
    return holder;
}

/* The node whose tasks have data that a container of DEF in SLOT uses. A one-shot service can run again anywhere. */
static const struct node *task_data_node(const struct service *svc, const struct spec_service *def,
                                         uint32_t slot, char what[static LOCALITY_TEXT_MAX]) {
    const struct task *t = anonymous_holder(svc, slot);
    if (t && data_in_anonymous(t) && !spec_is_global(def) && !rule_is_oneshot(svc)) {
        snprintf(what, LOCALITY_TEXT_MAX, "its anonymous volume");
        return t->node;
    }
    if (!def->def->suspend_after_ms || spec_is_global(def)) return NULL;
    for (t = state_newest(svc, slot); t; t = t->older) {
        if (!has_vm_disk(t) || !passes_root_to(t, def)) continue;
        snprintf(what, LOCALITY_TEXT_MAX, "its micro-VM's disk");
        return t->node;
    }
    return NULL;
}

bool data_pins_task(const struct task *t, char *what) {
    char text[LOCALITY_TEXT_MAX];
    if (!what) what = text;
    return locality_is_pinned(t, what) ||
           (t->node && task_data_node(t->service, t->def, t->slot, what) == t->node);
}

const struct node *data_home(const struct state *s, const struct service *svc,
                             const struct spec *spec, const struct spec_service *def, uint32_t slot,
                             char what[static LOCALITY_TEXT_MAX]) {
    const struct node *n = locality_home(s, svc, spec, def, slot, what);
    return n ? n : task_data_node(svc, def, slot, what);
}

/* --- the entries of a node ------------------------------------------------------------------- */

struct data_entry data_entry_of_key(const char *key) {
    struct data_entry e = {.kind = locality_is_bind_key(key) ? DATA_BINDS : DATA_VOLUME};
    if (e.kind == DATA_BINDS)
        snprintf(e.name, sizeof e.name, "%s", key + 1);
    else
        snprintf(e.name, sizeof e.name, "%.*s", (int) strcspn(key, "/"), key);
    return e;
}

const char *data_describe(const struct data_entry *e, char buf[static DATA_TEXT_MAX]) {
    static const char *const kinds[] = {[DATA_VOLUME] = "volume",
                                        [DATA_BINDS] = "the bind mounts of",
                                        [DATA_ANONYMOUS] = "anonymous volumes of",
                                        [DATA_VM_DISK] = "the disk of micro-VM"};
    snprintf(buf, DATA_TEXT_MAX, "%s %s", kinds[e->kind], e->name);
    return buf;
}

static int visit_key(const char *key, data_entry_fn *fn, void *ctx) {
    const struct data_entry e = data_entry_of_key(key);
    return fn(&e, ctx);
}

static int visit_container(const struct task *t, enum data_kind kind, data_entry_fn *fn,
                           void *ctx) {
    char name[STATE_NAME_MAX], full[TENANT_FULL_MAX];
    struct data_entry e = {.kind = kind};
    snprintf(e.name, sizeof e.name, "%s",
             tenant_full(t->service->app->owner.name, state_task_name(t, name), full));
    return fn(&e, ctx);
}

static bool lists_anonymous(const struct task *t) {
    if (state_version_at_least(t->service, RULES_TASK_DATA)) return data_in_anonymous(t);
    return t->status.anonymous && !t->lost && !t->forget && !t->service->app->removing &&
           !(t->newer && t->newer->more->orders.swap);
}

static bool has_bind_data(const struct task *t) {
    for (const struct task *next = t->newer; next; next = next->newer)
        if (next->node) return false;
    for (size_t i = 0; i < t->def->def->n_mounts; i++) {
        const Orlop__Mount *m = t->def->def->mounts[i];
        if (m->kind == ORLOP__MOUNT__KIND__BIND && !m->read_only && !locality_is_everywhere(m))
            return keeps_files(t) && !spec_is_global(t->def) && !t->service->oneoff;
    }
    return false;
}

static int visit_task(const struct task *t, data_entry_fn *fn, void *ctx) {
    char key[LOCALITY_COPY_MAX];
    int r = lists_anonymous(t) ? visit_container(t, DATA_ANONYMOUS, fn, ctx) : 0;
    if (!r && has_vm_disk(t)) r = visit_container(t, DATA_VM_DISK, fn, ctx);
    if (r || !has_bind_data(t)) return r;
    locality_bind_key(t->service->app->name, t->service->name, key);
    return locality_node(t->node->state, key) ? 0 : visit_key(key, fn, ctx);
}

/* A global service has separate volumes on each node. state.homes records them only for tenants. */
static int visit_global_volumes(const struct node *n, const struct service *svc, data_entry_fn *fn,
                                void *ctx) {
    const struct spec_service *def = rule_wanted(svc);
    int r = 0;
    if (!def || !spec_is_global(def) || svc->app->owner.set || rule_allows(n, def, NULL) < 0)
        return 0;
    for (size_t i = 0; !r && i < def->def->n_mounts; i++) {
        char name[TEMPLATE_VOLUME_MAX];
        const Orlop__Volume *v = volname_mounted(state_spec_of(svc), def->def->mounts[i]);
        if (v && !locality_is_remote(v))
            r = visit_key(volname_of(v, def->def, n->number, name), fn, ctx);
    }
    return r;
}

int data_each_on(const struct node *n, data_entry_fn *fn, void *ctx) {
    const char *key;
    void *value;
    int r = 0;
    for (size_t i = 0; !r && map_next(&n->state->homes, &i, &key, &value);) {
        const struct home *h = value;
        if (!h->lost && str_eq(h->node, n->name)) r = visit_key(key, fn, ctx);
    }
    list_each (it, &n->tasks)
        if (!r) r = visit_task(list_entry(it, struct task, node_link), fn, ctx);
    list_each (it, &n->state->services_changed)
        if (!r) r = visit_global_volumes(n, list_entry(it, struct service, changed), fn, ctx);
    return r;
}

/* --- swaps ----------------------------------------------------------------------------------- */

/* The newest task of the replica whose anonymous volumes F replaces, or NULL. */
static struct task *replica_of_fill(const struct state *s, const Orlop__Swap *w,
                                    const Orlop__SwapFill *f) {
    if (f->place->kind != ORLOP__SNAP_PLACE__KIND__ANONYMOUS) return NULL;
    const struct service *svc = state_service(s, w->app, f->place->service);
    return svc ? state_newest(svc, f->place->slot) : NULL;
}

int data_check_swap(const struct state *s, const Orlop__Swap *w, struct err *why) {
    for (size_t i = 0; i < w->n_fills; i++) {
        const Orlop__SwapFill *f = w->fills[i];
        for (const struct task *t = f->was_here ? NULL : replica_of_fill(s, w, f); t; t = t->older)
            if (data_in_anonymous(t) && str_eq(t->node->name, f->node))
                return err_say(
                    why, -EBUSY,
                    "this would overwrite older anonymous volumes of %.40s on node %.40s: "
                    "first move tasks/%s/anon out of that node's state directory",
                    t->service->name, f->node, t->id);
    }
    return 0;
}

/* A restore also replaces the volumes on a node that is down, which has no fill. */
void data__swapped(struct state *s, const Orlop__Swap *w) {
    for (size_t i = 0; s->rules >= RULES_TASK_DATA && i < w->n_fills; i++) {
        struct task *t = replica_of_fill(s, w, w->fills[i]);
        const struct task *holder = t ? anonymous_holder(t->service, t->slot) : NULL;
        for (; t; t = t->older)
            if (w->back ? t->more->orders.swap == w->id : t == holder) t->anonymous_released = true;
    }
}

/* --- reports --------------------------------------------------------------------------------- */

/* The agent gives a task the anonymous volumes of its predecessors on the same node. */
static void release_inherited(const struct task *t) {
    for (struct task *old = t->older; old; old = old->older)
        if (old->status.anonymous && old->node == t->node && rule_final(old))
            old->anonymous_released = true;
}

void data__reported(struct task *t, const Orlop__TaskStatus *st) {
    /* The node's last scan can finish after the task has ended. */
    if (st->anonymous && rule_final(t)) t->status.anonymous_unchanged = st->anonymous_unchanged;
    if (!state_version_at_least(t->service, RULES_TASK_DATA) || !t->status.anonymous) return;
    if (st->anonymous)
        release_inherited(t);
    else if (t != anonymous_holder(t->service, t->slot)) /* a holder waits for its heir's report */
        t->anonymous_released = true;
}

void data__disk_lost(struct node *n) {
    if (n->state->rules < RULES_TASK_DATA) return;
    list_each (it, &n->tasks) list_entry(it, struct task, node_link)->anonymous_released = true;
}

/* An older scheduler has dropped `anonymous_unchanged` from the reports, so E has the leader's values. */
void data__upgrade(struct state *s, const Orlop__EntryRules *e) {
    void *value;
    for (size_t i = 0; map_next(&s->tasks, &i, NULL, &value);) {
        struct task *t = value;
        t->status.anonymous_unchanged = false;
        if (!t->status.anonymous) continue;
        release_inherited(t);
        if (t->newer && t->newer->more->orders.swap) t->anonymous_released = true;
    }
    for (size_t i = 0; i < e->n_anonymous_unchanged; i++) {
        struct task *t = state_task(s, e->anonymous_unchanged[i]);
        if (t) t->status.anonymous_unchanged = true;
    }
}

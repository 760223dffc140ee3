// SPDX-License-Identifier: Apache-2.0
#include "restore_running.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scheduler/state/data/bind_mounts.h"
#include "scheduler/state/data/data_mounts.h"
#include "scheduler/state/data/locality.h"
#include "scheduler/state/network/blocks.h"
#include "scheduler/state/policy.h"
#include "scheduler/state/release/app_history.h"
#include "scheduler/state/release/update.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/state_feature.h"
#include "scheduler/state/tables.h"
#include "state_codec.h"

/* The spec of a running task. spec->revision is 0 until it is added to the restored app's
 * history. */
struct running_spec {
    const char *app; /* NULL: none yet */
    uint64_t revision;
    struct spec *spec;
};

struct running {
    struct state *s;
    const Orlop__Snapshot *old;
    struct map living;        /* ids of the tasks that nodes have */
    struct running_spec last; /* cache: consecutive tasks often share a spec */
};

/* Table order differs between schedulers, so tasks are sorted to keep apply deterministic. */
static int by_revision(const void *a, const void *b) {
    const Orlop__SnapshotTask *x = *(Orlop__SnapshotTask *const *) a;
    const Orlop__SnapshotTask *y = *(Orlop__SnapshotTask *const *) b;
    int r = strcmp(x->app, y->app);
    if (r) return r;
    if (x->revision != y->revision) return x->revision < y->revision ? -1 : 1;
    return strcmp(x->task, y->task);
}

static bool is_running_and_healthy(const Orlop__SnapshotTask *t) {
    return t->want == ORLOP__WANT__WANT_RUN && !t->lost && !t->forget && *t->node &&
           t->status->state == ORLOP__TASK_STATE__RUNNING &&
           (t->status->health == ORLOP__HEALTH__HEALTH_NONE ||
            t->status->health == ORLOP__HEALTH__HEALTH_HEALTHY);
}

/* --- compatibility with the restored state ---------------------------------------------------- */

static bool same_network(const struct running *r, uint32_t id) {
    const struct network *n = state_network(r->s, id);
    for (size_t i = 0; n && i < r->old->n_networks; i++) {
        const Orlop__SnapshotNetwork *m = r->old->networks[i];
        if (m->id == id)
            return m->subnet == n->subnet && m->prefix_len == n->prefix_len &&
                   str_eq(m->name, n->name) && str_eq(m->app, n->app ? n->app->name : "");
    }
    return false;
}

static bool addresses_are_free(const struct running *r, const Orlop__SnapshotTask *m) {
    for (size_t i = 0; i < m->n_addresses; i++) {
        const Orlop__TaskAddress *a = m->addresses[i];
        const struct network *n = state_network(r->s, a->network);
        if (!same_network(r, a->network) || (n && blocks_holder(n, a->address))) return false;
    }
    return true;
}

/* A cluster restore marks volumes as lost until it has replaced them. It restores a shared volume with one of its apps,
 * and that swap cannot stop the containers of the others. */
static bool mounts_lost_shared_volume(const struct service *svc, const struct spec *p,
                                      const struct spec_service *def, uint32_t slot) {
    const struct state *s = svc->app->state;
    if (s->rules < RULES_SHARED_BACKUPS) return false;
    for (struct data_mount d = data_mounts(svc, p, def, slot); data_mounts_next(&d);)
        if (d.volume && locality_is_lost(s, d.name) && volname_user(s, d.name, svc->app))
            return true;
    return false;
}

/* The same for a host path that another app restores. */
static bool mounts_shared_host_path(const struct service *svc, const struct spec_service *def) {
    const struct state *s = svc->app->state;
    if (!binds_include_all_writable(s) || !def->def->n_mounts || svc->app->owner.set) return false;
    map_each (const struct app, a, &s->apps)
        if (a != svc->app && binds_uses_data_of(def->def, a->spec->app) &&
            STATE_FEATURES_CALL(is_restoring, s, a->name))
            return true;
    return false;
}

/* Deletes the backup's unfinished tasks in SLOT. Returns -EBUSY if one of them is still live. */
static int empty_slot(struct running *r, struct service *svc, uint32_t slot) {
    list_each_entry (const struct task, t, &svc->tasks, service_link)
        if (t->slot == slot && map_get(&r->living, t->id)) return -EBUSY;
    for (struct list *it = svc->tasks.next, *next; it != &svc->tasks; it = next) {
        struct task *t = list_entry(it, struct task, service_link);
        next = it->next;
        int e = t->slot == slot && !rule_final(t) ? state__delete_task(r->s, t) : 0;
        if (e < 0) return e;
    }
    return 0;
}

/* --- its revision ---------------------------------------------------------------------------- */

static const Orlop__App *find_definition(const struct running *r, const Orlop__SnapshotTask *m) {
    char key[TENANT_FULL_MAX];
    for (size_t i = 0; i < r->old->n_apps; i++) {
        const Orlop__SnapshotApp *a = r->old->apps[i];
        if (!str_eq(state_app_key(r->s, a->spec, key), m->app)) continue;
        if (a->revision == m->revision) return a->spec;
        for (size_t k = 0; k < a->n_history; k++)
            if (a->history_revisions[k] == m->revision) return a->history[k];
        for (size_t k = 0; a->release && k < a->release->n_variants; k++)
            if (a->release->variant_ids[k] == m->revision) return a->release->variants[k];
    }
    return NULL;
}

/* Sets *RET to the spec that M runs, or to NULL if it is unknown. */
static int find_spec(struct running *r, const Orlop__SnapshotTask *m, struct spec **ret) {
    const struct running_spec *last = &r->last;
    bool known = last->app && str_eq(last->app, m->app) && last->revision == m->revision;
    const Orlop__App *app = known ? NULL : find_definition(r, m);
    int e = 0;
    if (!known) {
        spec_unref(r->last.spec);
        r->last = (struct running_spec){.app = m->app, .revision = m->revision};
    }
    if (app) e = spec_copy(app, 0, &r->last.spec);
    if (app && !e) e = spec_seal(r->last.spec);
    *ret = r->last.spec;
    return e;
}

/* P is numbered before the restored revision, which will replace it. */
static int insert_into_history(struct app *a, struct spec *p) {
    if (p->revision) return 0; /* already inserted */
    p->revision = app_history_at(a, 0)->revision++;
    for (size_t i = 0; i < a->release.n_variants; i++)
        if (a->release.variants[i]->revision == p->revision) a->release.variants[i]->revision++;
    return app_history_push(a, spec_ref(p));
}

/* --- one container --------------------------------------------------------------------------- */

static int adopt_task(struct running *r, Orlop__SnapshotTask *m) {
    struct service *svc =
        is_running_and_healthy(m) ? state_service(r->s, m->app, m->service) : NULL;
    const struct spec_service *wanted = svc && !svc->oneoff ? rule_wanted(svc) : NULL;
    if (!wanted || state_task(r->s, m->task) || !state_node(r->s, m->node) ||
        !rule_wants(svc, m->slot) || rule_is_oneshot(svc))
        return 0;
    struct spec *p;
    int e = find_spec(r, m, &p);
    const struct spec_service *def = !e && p ? spec_find(p, svc->name) : NULL;
    if (!def || mounts_lost_shared_volume(svc, p, def, m->slot) ||
        mounts_shared_host_path(svc, def))
        return e;
    e = empty_slot(r, svc, m->slot);
    if (e < 0 || !addresses_are_free(r, m)) return e == -EBUSY ? 0 : e;
    bool same = str_eq(def->hash, wanted->hash);
    if (!same) e = insert_into_history(svc->app, p);
    m->revision = same ? spec_id(state_spec_of(svc)) : p->revision;
    if (same || m->generation > svc->generation) m->generation = svc->generation;
    struct err err = {0};
    if (!e) e = state_decode_task(r->s, m, &err);
    return e;
}

int restore_adopt_running_tasks(struct state *s, const uint8_t *old, size_t len) {
    struct arena a;
    arena_init(&a, STATE_DECODE_BUDGET(len));
    Orlop__Snapshot *m = arena_unpack(&a, &orlop__snapshot__descriptor, old, len);
    struct running r = {.s = s, .old = m};
    int e = m ? 0 : -ENOMEM;
    if (m && m->n_tasks) qsort(m->tasks, m->n_tasks, sizeof *m->tasks, by_revision);
    for (size_t i = 0; !e && i < m->n_tasks; i++)
        if (!rule_state_is_final(m->tasks[i]->status->state))
            e = map_set(&r.living, m->tasks[i]->task, m->tasks[i]);
    for (size_t i = 0; !e && i < m->n_tasks; i++) e = adopt_task(&r, m->tasks[i]);
    spec_unref(r.last.spec);
    map_fini(&r.living);
    arena_fini(&a);
    return e;
}

// SPDX-License-Identifier: Apache-2.0
/* Nodes: register, first full report, up, down. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "apply_internal.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/identity/role.h"
#include "scheduler/state/data/data_inventory.h"
#include "scheduler/state/data/data_losses.h"
#include "scheduler/state/data/data_records.h"
#include "scheduler/state/data/locality.h"
#include "scheduler/state/data/volname.h"
#include "scheduler/state/identities.h"
#include "scheduler/state/state_feature.h"
#include "scheduler/state/swap_locks.h"

static int by_id(const void *a, const void *b) {
    return strcmp((*(struct task *const *) a)->id, (*(struct task *const *) b)->id);
}

/* Those that hold something there. A copy: ending one may delete others that have ended before.
 * Sorted, because the list's own order is not in a snapshot. */
static int holders(const struct node *n, struct task ***ret, size_t *ret_n) {
    struct task **v = mem_array(n->n_tasks + 1, sizeof *v);
    if (!v) return -ENOMEM;
    *ret_n = 0;
    list_each (it, &n->tasks) {
        struct task *t = list_entry(it, struct task, node_link);
        if (t->holds) v[(*ret_n)++] = t;
    }
    qsort(v, *ret_n, sizeof(struct task *), by_id);
    *ret = v;
    return 0;
}

int apply__end_all(struct state *s, struct node *n, const char *why) {
    auto_free struct task **v = NULL;
    size_t count = 0;
    int r = holders(n, &v, &count);
    for (size_t i = 0; i < count && !r; i++)
        r = apply__end_task(s, v[i], ORLOP__TASK_STATE__FAILED, true, why);
    return r;
}

static int add_node(struct state *s, const char *name, struct node **ret) {
    const int r = state__add_node(s, name, ret);
    if (!r) locality_node_added(*ret);
    return r;
}

static int lose_state_directory(struct state *s, struct node *n) {
    auto_data_list struct data_list before = {0};
    int r = data_list(
        s, (struct data_filter){.node = n->name, .project_files = true, .losses = true}, &before);
    if (r < 0) return r;
    locality_mark_node_volumes_lost(s, n);
    data__disk_lost(n);
    r = STATE_FEATURES_CALL(disk_lost, s, n);
    return r ? r : data_losses_on_node_disk_lost(s, &before);
}

int apply__node_register(struct state *s, const Orlop__EntryNodeRegister *e, struct err *why) {
    if (e->store.len != 16)
        return err_say(why, -EINVAL, "the ID of the node's state directory must have 16 bytes");
    struct node *n = state_node(s, e->node);
    bool fresh = !n || memcmp(n->store, e->store.data, 16) != 0;
    if (n && fresh && n->up)
        return err_say(why, -EEXIST, "node %s is already up with a different state directory",
                       e->node);
    if (!n && map_len(&s->nodes) >= state_nodes_max(s))
        return err_say(why, -ENOSPC, "the cluster has reached its limit of %u nodes",
                       state_nodes_max(s));
    int r = !n ? add_node(s, e->node, &n) : fresh ? lose_state_directory(s, n) : 0;
    /* Its agent has deleted the sandboxes before it said Hello. */
    if (!r && fresh) r = apply__end_all(s, n, "the node rejoined with an empty state directory");
    if (!r) r = state__set_node_inventory(n, e->inventory);
    if (r < 0) return r;
    memcpy(n->store, e->store.data, 16);
    if (fresh && STATE_FEATURES_CALL(disk_found, s, n) < 0) return -ENOMEM;
    n->boot = e->boot;
    if (fresh) n->up = false;
    if (fresh) n->returning_idx = 0;
    state__bump(&n->mod, &n->mod_before, s->applied_idx);
    state__touch_node(s, n);
    state__emit_node(s, CHANGE_NODE_REGISTERED, n, NULL);
    return 0;
}

/* KEY is of a volume, or of a copy (locality_copy_key). A container that was placed there during the removal makes it anew. */
static int forget_volume(struct state *s, const char *key) {
    const char *home = locality_node(s, key);
    const struct node *n = home && s->rules >= RULES_VOLUMES_ON_NODES ? state_node(s, home) : NULL;
    char volume[LOCALITY_COPY_MAX];
    auto_free struct task **tasks = NULL;
    size_t n_tasks = 0;
    snprintf(volume, sizeof volume, "%.*s", (int) strcspn(key, "/"), key);
    if (snaps_swap_of_volume(s, volume)) return 0; /* that has begun during the removal */
    int r = n ? holders(n, &tasks, &n_tasks) : 0;
    data_records_forget_volume(s, volume,
                               strchr(key, '/') ? strchr(key, '/') + 1
                               : home           ? home
                                                : "");
    locality_forget(s, key);
    for (size_t i = 0; !r && i < n_tasks; i++) {
        const struct task *t = tasks[i];
        if (!rule_final(t) && tenant_same(volume, t->service->app->name) &&
            volname_is_mounted_by_task(t, volume))
            r = locality_record_task(s, t);
    }
    return r;
}

/* The report may be older than the volume's removal or move. */
static void apply_volume_report(struct state *s, const Orlop__EntryVolume *e) {
    const char *home = locality_node(s, e->volume);
    if (!home || !str_eq(home, e->node)) return;

    const bool is_missing = e->report == ORLOP__ENTRY_VOLUME__REPORT__MISSING;
    if (is_missing || locality_is_missing(s, e->volume))
        locality_set_missing(s, e->volume, is_missing);
}

/* A node has the volume; or, without one, nobody waits for it any more. */
int apply__volume(struct state *s, const Orlop__EntryVolume *e) {
    if (e->report == ORLOP__ENTRY_VOLUME__REPORT__FOUND_COPY)
        return data_records_add_found_copy(s, e->volume, state_node(s, e->node));
    if (e->report) {
        apply_volume_report(s, e);
        return 0;
    }
    if (!*e->node) return forget_volume(s, e->volume);
    if (!state_node(s, e->node) && s->rules >= RULES_GONE_MAKES_NOTHING) return 0;
    int r = locality_record_volume_node(s, e->volume, e->node, 0);
    if (!r && str_eq(locality_node(s, e->volume), e->node)) locality_set_lost(s, e->volume, false);
    return r;
}

/* A task's ID begins with the incarnation that created it. */
static bool was_created_since_restore(const struct state *s, const struct task *t) {
    return s->rules >= RULES_FIRST_REPORT && s->restored && strtoull(t->id, NULL, 10) == s->inc;
}

/* Whether T's absence from the report E proves that it is lost: the node has acknowledged T, or T comes from a
 * restored state, or T is orphaned. Orphans are in no task set (view.c), and a set of an earlier session is stored
 * before the report or not at all. */
static bool knew_of(const struct state *s, const Orlop__EntryNodeSync *e, const struct node *n,
                    const struct task *t) {
    if (t->status.state == ORLOP__TASK_STATE__ORPHANED) return true;
    if (n->synced_inc != s->inc && !was_created_since_restore(s, t)) return true;
    return e->acked && e->acked->inc == s->inc && e->acked->idx >= t->assigned_idx;
}

static int judge_absent(struct state *s, const Orlop__EntryNodeSync *e, struct node *n) {
    auto_free struct task **v = NULL;
    size_t count = 0;
    struct map reported = {0};
    int r = holders(n, &v, &count);
    for (size_t i = 0; i < e->n_tasks && !r; i++) r = map_set(&reported, e->tasks[i]->task, n);
    for (size_t i = 0; i < count && !r; i++) {
        if (!knew_of(s, e, n, v[i]) || map_get(&reported, v[i]->id)) continue;
        r = apply__end_task(s, v[i], ORLOP__TASK_STATE__FAILED, true,
                            "lost: its node no longer has the container");
    }
    map_fini(&reported);
    return r;
}

static bool is_in_sync(const struct state *s, const char *name) {
    const struct node *n = state_node(s, name);
    return n && n->synced_inc == s->inc;
}

/* Everybody has been here since the restore: a higher incarnation than ours is nobody's any more. */
static void end_restore(struct state *s) {
    const Orlop__StoredPrincipal *p;
    const char *name;
    if (!s->restored || s->rules < RULES_RESTORE_ENDS) return;
    for (size_t i = 0; map_next(&s->nodes, &i, &name, NULL);)
        if (!is_in_sync(s, name)) return;
    for (size_t i = 0; (p = identities_next(&s->identities.principals, &i));) {
        enum role role = role_of_name(p->role); /* one may have come after the backup */
        bool has_node = role == ROLE_NODE || role == ROLE_SCHEDULER;
        if (has_node && !p->removed_unix_ms && !is_in_sync(s, p->name)) return;
    }
    s->restored = false;
}

int apply__node_sync(struct state *s, const Orlop__EntryNodeSync *e, struct err *why) {
    struct node *n = state_node(s, e->node);
    if (!n) return err_say(why, -ENOENT, "there is no node %s", e->node);
    int r = judge_absent(s, e, n);
    for (size_t i = 0; i < e->n_tasks && !r; i++) r = apply__merge_status(s, n, e->tasks[i]);
    if (r < 0) return r;
    n->synced_inc = s->inc;
    end_restore(s);
    if (!n->up) n->returning_idx = s->applied_idx;
    state__emit_node(s, CHANGE_NODE_SYNCED, n, NULL);
    return 0;
}

static void touch_services(struct state *s, struct node *n) {
    list_each (it, &n->tasks) {
        struct task *t = list_entry(it, struct task, node_link);
        if (t->holds) state__touch_service(s, t->service);
    }
}

int apply__node_up(struct state *s, const Orlop__EntryNodeUp *e, struct err *why) {
    struct node *n = state_node(s, e->node);
    if (n && n->up && e->leased) {
        n->leased = map_len(&s->nodes) > 1;
        return 0;
    }
    if (!n || n->up)
        return err_say(why, -ECANCELED, "cannot mark node %s as up: it is unknown or already up",
                       e->node);
    if (!n->returning_idx || e->acked_idx < n->returning_idx)
        return err_say(why, -ESTALE, "node %s has not applied the latest changes yet", e->node);
    n->up = true;
    n->down_ms = 0;
    n->returning_idx = 0;
    state__touch_node(s, n);
    s->node_up_ms = s->now_ms;
    state__bump(&n->mod, &n->mod_before, s->applied_idx);
    touch_services(s, n);
    state__emit_node(s, CHANGE_NODE_UP, n, NULL);
    return 0;
}

int apply__node_down(struct state *s, const Orlop__EntryNodeDown *e, struct err *why) {
    struct node *n = state_node(s, e->node);
    if (!n || (!n->up && !n->returning_idx))
        return err_say(why, -ECANCELED,
                       "cannot mark node %s as down: it is unknown or already down", e->node);
    if (n->up) n->down_ms = s->now_ms;
    n->up = false;
    n->returning_idx = 0;
    state__touch_node(s, n);
    state__bump(&n->mod, &n->mod_before, s->applied_idx);
    touch_services(s, n);
    state__emit_node(s, CHANGE_NODE_DOWN, n, e->reason);
    return 0;
}

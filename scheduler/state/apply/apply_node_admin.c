// SPDX-License-Identifier: Apache-2.0
/* Node administration: labels, modes, removal and rebalancing. */
#include <errno.h>

#include "apply.h"
#include "apply_internal.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/validate/check.h"
#include "scheduler/state/admission/only_copy.h"
#include "scheduler/state/data/data_inventory.h"
#include "scheduler/state/data/data_losses.h"
#include "scheduler/state/data/locality.h"
#include "scheduler/state/identities.h"
#include "scheduler/state/identity/members.h"
#include "scheduler/state/release/app_history.h"
#include "scheduler/state/state_feature.h"

/* The number of labels that N would have after R, or -ENOMEM. */
static ssize_t count_labels_after(struct node *n, const Orlop__NodeLabelRequest *r) {
    struct map keys = {0};
    const char *key;
    int e = 0;
    for (size_t i = 0; !e && map_next(&n->labels, &i, &key, NULL);) e = map_set(&keys, key, n);
    for (size_t i = 0; i < r->n_remove; i++) (void) map_del(&keys, r->remove[i]);
    for (size_t i = 0; !e && i < r->n_set; i++) e = map_set(&keys, r->set[i]->key, n);
    ssize_t count = e < 0 ? e : (ssize_t) map_len(&keys);
    map_fini(&keys);
    return count;
}

/* Running tasks are not moved: constraints only affect later placements. */
int apply__node_label(struct state *s, const Orlop__NodeLabelRequest *r, struct err *why) {
    struct node *n = state_node(s, r->node);
    if (!n) return err_say(why, -ENOENT, "there is no node %s", r->node);
    int e = 0;
    for (size_t i = 0; i < r->n_set && !e; i++)
        e = check_node_label(r->set[i]->key, r->set[i]->value, why);
    if (e < 0) return e;
    ssize_t count = s->rules >= RULES_LABEL_COUNT ? count_labels_after(n, r)
                                                  : (ssize_t) (map_len(&n->labels) + r->n_set);
    if (count < 0) return (int) count;
    if (count > STATE_LABELS_MAX)
        return err_say(why, -ENOSPC, "a node has at most %d labels", STATE_LABELS_MAX);
    for (size_t i = 0; i < r->n_remove && !e; i++) e = state__set_label(n, r->remove[i], NULL);
    for (size_t i = 0; i < r->n_set && !e; i++)
        e = state__set_label(n, r->set[i]->key, r->set[i]->value);
    if (e < 0) return e;
    state__bump(&n->mod, &n->mod_before, s->applied_idx);
    state__emit_node(s, CHANGE_NODE_LABELS, n, NULL);
    return 0;
}

int apply__node_mode(struct state *s, const Orlop__NodeModeRequest *r, struct err *why) {
    static const char *const words[] = {"active", "cordoned", "draining"};
    struct node *n = state_node(s, r->node);
    if (!n) return err_say(why, -ENOENT, "there is no node %s", r->node);
    if ((size_t) r->mode >= array_len(words))
        return err_say(why, -EINVAL, "mode %d of a node is not known", (int) r->mode);
    if (n->mode == r->mode) return 0;
    n->mode = r->mode;
    derived_mark_dirty(n);
    state__bump(&n->mod, &n->mod_before, s->applied_idx);
    state__emit_node(s, CHANGE_NODE_MODE, n, words[n->mode]);
    return 0;
}

/* --- removal --------------------------------------------------------------------------------- */

/* Returns a task that is pinned to N, and describes its data in WHAT; or returns NULL. */
static const struct task *find_pinned_task(const struct node *n,
                                           char what[static LOCALITY_TEXT_MAX]) {
    const struct task *first = NULL; /* lowest ID: list order differs between schedulers */
    list_each_entry (const struct task, t, &n->tasks, node_link) {
        if (first && strcmp(first->id, t->id) < 0) continue;
        if (rule_lives(t) && !spec_is_global(t->def) && data_pins_task(t, NULL)) first = t;
    }
    return first && data_pins_task(first, what) ? first : NULL;
}

int apply_admits_node_removal(const struct state *s, const struct node *n, bool force,
                              struct err *why) {
    char what[LOCALITY_TEXT_MAX], name[STATE_NAME_MAX];
    if (state_member_on(s, n->name))
        return err_say(why, -EBUSY, "node %s is a scheduler: `orlop node demote %s` first", n->name,
                       n->name);
    if (force) return 0;
    if (n->up)
        return err_say(why, -EBUSY,
                       "node %s is up: drain it and stop it first, or remove it with --force",
                       n->name);
    int r = only_copy_check_restore_first(n, why);
    if (r < 0) return r;
    const struct task *t = find_pinned_task(n, what);
    const char *volume =
        !t && s->rules >= RULES_LOST_VOLUMES ? locality_find_used_volume_on(s, n) : NULL;
    /* The state stores these errors, so older versions keep their text. */
    const char *loses = locality_awaits_losses(s) ? "loses any data on that node" : NULL;
    if (volume) /* of a stopped or pending service */
        return err_say(why, -EBUSY, "an app needs volume %s of node %s; with --force, it %s",
                       volume, n->name,
                       loses ? loses : "starts with an empty volume on another node");
    if (!t) return s->rules >= RULES_ONLY_COPY ? only_copy_check_node(n, why) : 0;
    return err_say(why, -EBUSY, "%s waits for node %s: %s is there; with --force, it %s",
                   state_task_name(t, name), n->name, what,
                   loses ? loses : "starts without that on another node");
}

/* Ends N's tasks, releases their resources and unlinks them from N. */
static int detach_all_tasks(struct state *s, struct node *n) {
    int r = s->rules >= RULES_REMOVED_IN_ORDER ? apply__end_all(s, n, "its node was removed") : 0;
    while (!list_empty(&n->tasks) && !r) {
        struct task *t = list_entry(n->tasks.next, struct task, node_link);
        if (t->holds) { /* ending T may delete it */
            r = apply__end_task(s, t, ORLOP__TASK_STATE__FAILED, true, "its node was removed");
            continue;
        }
        list_del(&t->node_link);
        t->node = NULL;
    }
    return r;
}

int apply__node_remove(struct state *s, const Orlop__NodeRemoveRequest *r, struct err *why) {
    struct node *n = state_node(s, r->node);
    if (!n) return err_say(why, -ENOENT, "there is no node %s", r->node);
    int e = apply_admits_node_removal(s, n, r->force, why);
    if (e < 0) return e;
    if (identities_find(s, n->name)) { /* revoke its certificate */
        Orlop__PrincipalRemoveRequest p = ORLOP__PRINCIPAL_REMOVE_REQUEST__INIT;
        p.name = n->name;
        e = apply__principal_remove(s, &p, why);
    }
    if (!e) e = app_history_record_lost_logs(s, n);
    if (!e) e = data_losses_on_node_removed(s, n);
    if (!e) e = detach_all_tasks(s, n);
    if (!e) e = STATE_FEATURES_CALL(disk_lost, s, n);
    if (!e) e = state__add_tombstone(s, TOMB_NODE, 0, n->name, NULL);
    if (e < 0) return e;
    app_history_forget_log_node(s, n);
    locality_node_removed(s, n);
    state__emit_node(s, CHANGE_NODE_REMOVED, n, NULL);
    state__delete_node(s, n);
    void *last;
    for (size_t i = 0; map_len(&s->nodes) == 1 && map_next(&s->nodes, &i, NULL, &last);)
        ((struct node *) last)->leased = false; /* a single node needs no lease */
    return 0;
}

/* --- rebalance ------------------------------------------------------------------------------- */

/* Cancels moves that are still pending from an earlier rebalance. */
static void forget_moves(struct state *s) {
    void *t;
    for (size_t i = 0; map_next(&s->tasks, &i, NULL, &t);) ((struct task *) t)->move = false;
    list_each (it, &s->nodes_changed) list_entry(it, struct node, changed)->has_moves = false;
}

int apply__node_rebalance(struct state *s, const Orlop__NodeRebalanceRequest *r,
                          struct buf *answer) {
    Orlop__NodeRebalanceAnswer m = ORLOP__NODE_REBALANCE_ANSWER__INIT;
    auto_free Orlop__NodeMove **moves = mem_array(r->n_moves + 1, sizeof *moves);
    if (!moves) return -ENOMEM;
    forget_moves(s);
    for (size_t i = 0; i < r->n_moves; i++) {
        struct task *t = state_task(s, r->moves[i]->task);
        if (!t || !rule_lives(t) || !t->node || !str_eq(t->node->name, r->moves[i]->from)) continue;
        t->move = t->node->has_moves = true;
        moves[m.n_moves++] = r->moves[i];
        state__bump(&t->service->mod, &t->service->mod_before, s->applied_idx);
        state__emit(s, CHANGE_TASK_MOVING, t->service->app, t->service, t, r->moves[i]->to);
    }
    m.moves = moves;
    return apply__respond(s, &m.base, &m.version, answer);
}

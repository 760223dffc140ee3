// SPDX-License-Identifier: Apache-2.0
#include "changes.h"

#include <errno.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "shares.h"

void state__touch_service(struct state *s, struct service *svc) {
    list_del(&svc->changed);
    list_add_tail(&s->services_changed, &svc->changed);
    svc->ver = s->applied_idx;
}

void state__touch_task(struct state *s, struct task *t) {
    t->ver = s->applied_idx;
    derived_update_replica_count(t);
    if (!t->node) return;
    list_del(&t->node_link);
    list_add_tail(&t->node->tasks, &t->node_link);
}

void state__touch_node(struct state *s, struct node *n) {
    list_del(&n->changed);
    list_add_tail(&s->nodes_changed, &n->changed);
    n->ver = s->applied_idx;
    derived_mark_dirty(n);
}

void state__touch_network(struct state *s, struct network *n) {
    n->ver = s->networks_ver = s->applied_idx;
}

void state__free_tomb(struct tomb *t) {
    list_del(&t->link);
    mem_free(t->name);
    mem_free(t->node);
    mem_free(t);
}

static int new_tomb(enum tomb_kind kind, const char *name, const char *node, struct tomb **ret) {
    struct tomb *t = mem_zalloc(sizeof *t);
    if (!t) return -ENOMEM;
    t->kind = kind;
    t->name = name ? mem_strdup(name) : NULL;
    t->node = node ? mem_strdup(node) : NULL;
    if ((name && !t->name) || (node && !t->node)) {
        state__free_tomb(t);
        return -ENOMEM;
    }
    *ret = t;
    return 0;
}

static void evict_old_tombstones(struct state *s) {
    const int64_t expired_ms = s->now_ms - STATE_TOMB_MINUTES * INT64_C(60000);
    list_each_safe (it, &s->tombs) {
        struct tomb *oldest = list_entry(it, struct tomb, link);
        if (s->n_tombs <= STATE_TOMBS_MAX && oldest->time_ms > expired_ms) return;
        s->tombs_since = oldest->idx;
        s->n_tombs--;
        state__free_tomb(oldest);
    }
}

int state__add_tombstone(struct state *s, enum tomb_kind kind, uint64_t id, const char *name,
                         const char *node) {
    struct tomb *t;
    if (new_tomb(kind, name, node, &t) < 0) return -ENOMEM;
    t->id = id;
    t->idx = s->applied_idx;
    t->time_ms = s->now_ms;
    list_add_tail(&s->tombs, &t->link);
    s->n_tombs++;
    evict_old_tombstones(s);
    return 0;
}

void state__drop_volume_tombstone(struct state *s, const char *name) {
    list_each_safe (it, &s->volumes_gone) {
        struct tomb *t = list_entry(it, struct tomb, link);
        if (!str_eq(t->name, name)) continue;
        state__free_tomb(t); /* NAME may point into T */
        s->n_volumes_gone--;
        return;
    }
}

/* Counts of volume tombstones: those of one owner, and those of all tenants. */
struct gone {
    size_t own, tenants;
    const struct tomb *oldest_own, *oldest_of_tenants;
};

static struct gone count_volume_tombstones(const struct state *s, const char *name,
                                           uint64_t since) {
    struct gone g = {0};
    list_each_entry (const struct tomb, t, &s->volumes_gone, link) {
        if (t->idx < since) continue;
        if (tenant_same(t->name, name) && !g.own++) g.oldest_own = t;
        if (tenant_of(t->name).set && !g.tenants++) g.oldest_of_tenants = t;
    }
    return g;
}

/* Returns the tombstone to evict after NAME was added, or NULL. A tenant above its share evicts its
 * own oldest. */
static const struct tomb *tomb_to_evict(const struct state *s, const char *name) {
    if (s->n_volumes_gone <= STATE_VOLUMES_GONE_MAX) return NULL;
    if (s->rules < RULES_SHARES_HOLD) return list_entry(s->volumes_gone.next, struct tomb, link);
    const struct gone g = count_volume_tombstones(s, name, 0);
    if (g.own > STATE_VOLUMES_GONE_MAX) return g.oldest_own;
    if (g.tenants <= STATE_TENANTS_VOLUMES_GONE_MAX) return NULL;
    bool has_share = g.own > shares_one(STATE_TENANTS_VOLUMES_GONE_MAX);
    return has_share ? g.oldest_own : g.oldest_of_tenants;
}

bool state__can_add_volume_tombstone(const struct state *s, const char *name) {
    if (s->rules < RULES_SHARES_HOLD || !tenant_of(name).set) return true;
    const struct gone now = count_volume_tombstones(s, name, s->applied_idx);
    return now.own < shares_one(STATE_TENANTS_VOLUMES_GONE_MAX) &&
           now.tenants < STATE_TENANTS_VOLUMES_GONE_MAX;
}

int state__add_volume_tombstone(struct state *s, const char *name, uint64_t idx) {
    state__drop_volume_tombstone(s, name);
    struct tomb *t;
    if (new_tomb(TOMB_VOLUME, name, NULL, &t) < 0) return -ENOMEM;
    t->idx = idx;
    list_add_tail(&s->volumes_gone, &t->link);
    s->n_volumes_gone++;
    const struct tomb *out = tomb_to_evict(s, name);
    if (out) state__drop_volume_tombstone(s, out->name);
    return 0;
}

void state__emit(struct state *s, enum change_kind kind, const struct app *a,
                 const struct service *svc, const struct task *t, const char *text) {
    if (!s->observer) return;
    struct change c = {.kind = kind, .idx = s->applied_idx, .time_ms = s->now_ms};
    c.app = a;
    c.service = svc;
    c.task = t;
    c.node = t ? t->node : NULL;
    c.text = text;
    s->observer(s->observer_ctx, &c);
}

void state__emit_node(struct state *s, enum change_kind kind, const struct node *n,
                      const char *text) {
    if (!s->observer) return;
    struct change c = {.kind = kind, .idx = s->applied_idx, .time_ms = s->now_ms};
    c.node = n;
    c.text = text;
    s->observer(s->observer_ctx, &c);
}

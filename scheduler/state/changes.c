// SPDX-License-Identifier: Apache-2.0
#include "changes.h"

#include <errno.h>

#include "runtime/base/mem.h"
#include "runtime/base/str.h"
#include "stay.h"

void state__touch_service(struct state *s, struct service *svc) {
    list_del(&svc->changed);
    list_add_tail(&s->services_changed, &svc->changed);
    svc->ver = s->applied_idx;
}

void state__touch_task(struct state *s, struct task *t) {
    t->ver = s->applied_idx;
    if (!t->node) return;
    list_del(&t->node_link);
    list_add_tail(&t->node->tasks, &t->node_link);
}

void state__touch_node(struct state *s, struct node *n) {
    list_del(&n->changed);
    list_add_tail(&s->nodes_changed, &n->changed);
    n->ver = s->applied_idx;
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

int state__tomb(struct state *s, enum tomb_kind kind, uint64_t id, const char *name,
                const char *node) {
    struct tomb *t;
    if (new_tomb(kind, name, node, &t) < 0) return -ENOMEM;
    t->id = id;
    t->idx = s->applied_idx;
    list_add_tail(&s->tombs, &t->link);
    if (s->n_tombs < STATE_TOMBS_MAX) {
        s->n_tombs++;
        return 0;
    }
    struct tomb *oldest = list_entry(s->tombs.next, struct tomb, link);
    s->tombs_since = oldest->idx;
    state__free_tomb(oldest);
    return 0;
}

void state__volume_back(struct state *s, const char *name) {
    list_each_safe (it, &s->volumes_gone) {
        struct tomb *t = list_entry(it, struct tomb, link);
        if (!str_eq(t->name, name)) continue;
        state__free_tomb(t); /* NAME may be its own */
        s->n_volumes_gone--;
        return;
    }
}

int state__volume_gone(struct state *s, const char *name, uint64_t idx) {
    state__volume_back(s, name);
    stay_forget(s, name);
    struct tomb *t;
    if (new_tomb(TOMB_VOLUME, name, NULL, &t) < 0) return -ENOMEM;
    t->idx = idx;
    list_add_tail(&s->volumes_gone, &t->link);
    if (++s->n_volumes_gone > STATE_VOLUMES_GONE_MAX)
        state__volume_back(s, list_entry(s->volumes_gone.next, struct tomb, link)->name);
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

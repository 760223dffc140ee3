// SPDX-License-Identifier: Apache-2.0
#include "member_list.h"

#include <errno.h>
#include <stdio.h>

#include "proto/base/log.h"
#include "proto/base/str.h"
#include "proto/identity/members.h"

enum { BOOK_BUDGET = 1 << 20 };

const char *member_list_own_name(const struct cluster *c) {
    return c->identity ? identity_info(c->identity)->name : "";
}

const struct member *member_list_find(const struct cluster *c, uint64_t id, const char *node) {
    for (size_t i = 0; i < c->n_book; i++)
        if ((id && c->book[i].id == id) || (node && str_eq(c->book[i].node, node)))
            return &c->book[i];
    return NULL;
}

bool member_list_self_is_joining(const struct cluster *c) {
    return *c->log_dir != 0;
}

const Orlop__Members *member_list_to_message(const struct cluster *c, struct arena *a) {
    Orlop__Members *m = arena_alloc(a, sizeof *m);
    Orlop__Member *all = arena_alloc(a, (c->n_book + 1) * sizeof *all);
    Orlop__Member **list = arena_alloc(a, (c->n_book + 1) * sizeof *list);
    if (!m || !all || !list) return NULL;
    orlop__members__init(m);
    for (size_t i = 0; i < c->n_book; i++) {
        orlop__member__init(&all[i]);
        all[i].id = c->book[i].id;
        all[i].node = c->book[i].node;
        all[i].address = c->book[i].address;
        list[i] = &all[i];
    }
    m->idx = c->book_idx;
    m->members = list;
    m->n_members = c->n_book;
    struct store_view v = {0};
    if (c->sched->store) store_get_membership_status(c->sched->store, &v);
    const struct member *leader = v.leader ? member_list_find(c, v.leader, NULL) : NULL;
    if (leader) m->leader = leader->node;
    return m;
}

void member_list_save(const struct cluster *c) {
    struct arena a;
    struct err err = {0};
    arena_init(&a, BOOK_BUDGET);
    const Orlop__Members *m = member_list_to_message(c, &a);
    if (!m || members_save(c->dir, m, &err) < 0)
        log_warn("cluster.members", "error=\"%s\"", m ? err.text : "out of memory");
    arena_fini(&a);
}

static void add_member(struct cluster *c, const Orlop__Member *m) {
    if (c->n_book == STATE_MEMBERS_MAX) return;
    struct member *b = &c->book[c->n_book++];
    *b = (struct member){.id = m->id};
    snprintf(b->node, sizeof b->node, "%s", m->node);
    snprintf(b->address, sizeof b->address, "%s", m->address);
}

void member_list_set(struct cluster *c, const Orlop__Members *m) {
    c->n_book = 0;
    c->book_idx = m->idx;
    for (size_t i = 0; i < m->n_members; i++) add_member(c, m->members[i]);
}

void member_list_load(struct cluster *c) {
    struct arena a;
    const Orlop__Members *m;
    struct err err = {0};
    arena_init(&a, BOOK_BUDGET);
    int r = members_load(c->dir, &a, &m, &err);
    if (r == 0 && m->idx >= c->book_idx) member_list_set(c, m);
    if (r < 0 && r != -ENOENT) log_warn("cluster.members", "error=\"%s\"", err.text);
    arena_fini(&a);
}

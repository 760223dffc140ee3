// SPDX-License-Identifier: Apache-2.0
/* Builds a node's view: its tasks, the networks that it needs (view_scope.h) with their services, and the cluster's
 * nodes and completed one-shot services, as of one log index.
 * A delta contains the objects that changed after the last index sent. Updates are split at
 * VIEW_PART_BYTES, but never within an object (see Wanted.more). Loop thread only. */
#ifndef ORLOP_SCHEDULER_SESSION_VIEW_H
#define ORLOP_SCHEDULER_SESSION_VIEW_H

#include "view_scope.h"
#include "view_shared.h"

enum { VIEW_PART_BYTES = 512 << 10 };

struct view_part {
    struct list link;
    size_t len;
    uint8_t data[]; /* an AgentDown */
};

/* What a session was sent. */
struct view_sent {
    struct map facts;    /* completed one-shot services, as "app/service" */
    struct index places; /* view ID -> position in that service's endpoint change log */
    struct view_scope scope;
};

static inline void view_sent_fini(struct view_sent *v) {
    map_fini(&v->facts);
    index_fini(&v->places);
    view_scope_fini(&v->scope);
}

struct view_request {
    const struct state *s;
    const struct node *node;
    uint64_t session;
    bool full;
    uint64_t from;          /* delta: what the node has */
    uint64_t acked;         /* full: what it had applied, for volumes_gone */
    struct view_sent *sent; /* in, out */
    struct view_shared *shared;
    uint64_t checked; /* delta: between FROM and here there was nothing for it; 0: not known */
};

enum view_news {
    VIEW_NEWS_NONE,
    VIEW_NEWS_OTHERS, /* changes that may concern any node */
    VIEW_NEWS_OWN,    /* of its tasks */
};

/* The kind of changes for NODE after SINCE. Called for thousands of sessions after each entry. */
enum view_news view_news(const struct state *s, const struct node *node, uint64_t since);

/* Appends struct view_part to PARTS (initialised list). *ret_any: a delta without content makes no
 * part. -ENOMEM; -ESTALE: deletions since FROM are forgotten, send a full set. */
must_use int view_build(const struct view_request *r, struct list *parts, bool *ret_any);
void view_free_parts(struct list *parts);

#endif

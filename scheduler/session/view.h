// SPDX-License-Identifier: Apache-2.0
/* scheduler/session/view.h - what a node is sent: its tasks, and networks, services and facts of the
 * cluster.
 *
 * Role     full sets, and deltas made by comparing the idx of each object's last change with what
 *          the session was sent. One view per node, a prefix of the log.
 * Thread   [loop].
 * Limits   VIEW_PART_BYTES a message unless one object alone is larger; more: several, see
 *          Wanted.more.
 */
#ifndef ORLOP_SCHEDULER_SESSION_VIEW_H
#define ORLOP_SCHEDULER_SESSION_VIEW_H

#include "view_shared.h"

enum { VIEW_PART_BYTES = 512 << 10 };

struct view_part {
    struct list link;
    size_t len;
    uint8_t data[]; /* an AgentDown */
};

/* What a session was sent. */
struct view_sent {
    struct map facts;    /* "app/service" that is done */
    struct index places; /* view id -> its place in the changes of that service's endpoints */
};

static inline void view_sent_fini(struct view_sent *v) {
    map_fini(&v->facts);
    index_fini(&v->places);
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
    VIEW_NEWS_OTHERS, /* what every node hears */
    VIEW_NEWS_OWN,    /* of its tasks */
};

/* What there may be for NODE behind SINCE: what thousands of sessions ask after each entry. */
enum view_news view_news(const struct state *s, const struct node *node, uint64_t since);

/* Appends struct view_part to PARTS (initialised list). *ret_any: a delta without content makes no
 * part. -ENOMEM; -ESTALE: deletions since FROM are forgotten, send a full set. */
must_use int view_build(const struct view_request *r, struct list *parts, bool *ret_any);
void view_free_parts(struct list *parts);

#endif

// SPDX-License-Identifier: Apache-2.0
/* scheduler/cluster/copies.h - images that no registry has are on two machines.
 *
 * Role     an image that came as a file, and from which something runs on one machine alone, is copied to a second one:
 *          else what runs there would end with its machine. Who leads looks now and then, and asks a node to keep it.
 * Thread   [loop].
 * Limits   COPIES_AT_ONCE in the whole cluster, and one more while all of them are one node's. A node takes one while it has
 *          no other image to fetch, and room.
 *          Nothing is stored: the next leader looks again, and who has the image says so.
 */
#ifndef ORLOP_SCHEDULER_COPIES_H
#define ORLOP_SCHEDULER_COPIES_H

#include "scheduler/core/sched.h"

enum {
    COPIES_AT_ONCE = 2,
    COPIES_LOOK_MS = 5000,
    COPIES_ASKED_MS = 500,      /* when people want to know */
    COPIES_AGAIN_MS = 30000,    /* after a refusal, by another node if there is one */
    COPIES_SURE_MS = 600000,    /* then it is asked again whether it is still there */
    COPIES_ANSWER_MS = 3600000, /* a large image on a slow line; then it counts as refused */
};

struct copies {
    struct sched *sched;
    struct map rows; /* digest -> struct copy: of what runs on one machine alone */
    unsigned open;   /* requests */
    int64_t looked_ms;
    uv_timer_t timer; /* while we lead others */
    bool closing;
};

void copies_init(struct copies *c, struct sched *s);
void copies_look(struct copies *c); /* entries were applied, or time has passed */
void copies_close(struct copies *c);
void copies_fini(struct copies *c); /* after the loop has run out */

/* The image DIGEST of SVC is on one machine alone, and no registry has it: TEXT says so. */
bool copies_lack(struct copies *c, const struct service *svc, const char *digest,
                 char text[static ERR_TEXT_MAX]);

/* NODE was asked to keep the image DIGEST, and has not answered. */
bool copies_asked(const struct copies *c, const char *digest, const char *node);

/* The node that is to keep a copy of what is on HOLDER. REFUSED: so many have not taken it, look elsewhere.
 * IS_THERE: it is connected. NULL: there is no other. */
const struct node *copies_choose(const struct state *s, const char *digest,
                                 const struct node *holder, unsigned refused,
                                 bool (*is_there)(void *ctx, const char *node), void *ctx);

#endif

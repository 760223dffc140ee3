// SPDX-License-Identifier: Apache-2.0
/* Replicates imported images. The leader copies an image that is in no registry, and in use on only one node, to a
 * second node so that its containers can fail over. Nothing is persisted: a new leader checks again. Loop thread
 * only.
 * COPIES_AT_ONCE copies run cluster-wide, plus one if all involve the same node. A node accepts a copy only if it
 * has space and is fetching no other image. */
#ifndef ORLOP_SCHEDULER_FEATURES_IMAGES_IMAGE_COPIES_H
#define ORLOP_SCHEDULER_FEATURES_IMAGES_IMAGE_COPIES_H

#include "scheduler/core/sched.h"

enum {
    COPIES_AT_ONCE = 2,
    COPIES_LOOK_MS = 5000,
    COPIES_ASKED_MS = 500,      /* scan interval for status requests */
    COPIES_AGAIN_MS = 30000,    /* after a refusal, by another node if there is one */
    COPIES_SURE_MS = 600000,    /* interval for re-verifying a copy */
    COPIES_ANSWER_MS = 3600000, /* timeout; allows for a large image on a slow link */
};

struct copies {
    struct sched *sched;
    struct map rows; /* digest -> struct copy */
    unsigned open;   /* requests */
    int64_t looked_ms;
    uv_timer_t timer; /* runs on the leader of a multi-node cluster */
    bool closing;
};

void copies_init(struct copies *c, struct sched *s);
void copies_look(struct copies *c); /* entries were applied, or time has passed */
void copies_close(struct copies *c);
void copies_fini(struct copies *c); /* after the loop has exited */

/* Whether SVC's image DIGEST exists on only one node and in no registry. TEXT gets the warning. */
bool copies_lack(struct copies *c, const struct service *svc, const char *digest,
                 char text[static ERR_TEXT_MAX]);

/* Whether a request to NODE to copy DIGEST is pending. */
bool copies_asked(const struct copies *c, const char *digest, const char *node);

/* Selects the node for a copy of HOLDER's image, or NULL. REFUSED counts failed attempts, to vary the choice.
 * IS_THERE tests whether a node is connected. */
const struct node *copies_choose(const struct state *s, const char *digest,
                                 const struct node *holder, unsigned refused,
                                 bool (*is_there)(void *ctx, const char *node), void *ctx);

#endif

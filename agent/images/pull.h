// SPDX-License-Identifier: Apache-2.0
/* Runs a registry operation (pull, resolve, push or login) in its own thread.
 * Functions and callbacks run on the event loop. Only the latest progress of each layer is kept. See images.h for
 * the concurrency limits. */
#ifndef ORLOP_AGENT_IMAGES_PULL_H
#define ORLOP_AGENT_IMAGES_PULL_H

#include "agent/images/internal.h"

struct pull_order { /* borrowed; copied before pull_start returns */
    const char *name, *digest, *platform;
    const Orlop__RegistryLogin *login; /* NULL: none */
    const Orlop__ImageRef *ask;        /* resolve only; NULL: pull */
    const char *owner;                 /* starts with "<tenant>@" for a tenant */
    uint64_t image_bytes;              /* the tenant's image quota; 0: unlimited */
    bool push, try_login;              /* instead of a pull */
    bool all_platforms;
};

struct pull;
struct pull_ops {
    void (*news)(
        void *ctx,
        struct pull *p); /* read progress with pull_next_progress_message or pull_progress */
    /* The final callback, never synchronous. INFO is valid only on success. */
    void (*over)(void *ctx, int result, const struct err *err, const struct image_info *info,
                 bool remote);
};

must_use int pull_start(struct agent_images *a, const struct pull_order *o,
                        const struct pull_ops *ops, void *ctx, struct pull **ret, struct err *err);
void pull_stop(struct pull *p); /* asynchronous; `over` is still called */
#define PULL_WAITING_TEXT "waiting for other pulls on this node"
bool pull_is_waiting(const struct pull *p); /* for its turn */

/* pull_next_progress_message puts the next progress update in M, which borrows from BUF. Returns false if there is none. */
struct pull_text {
    char text[ERR_TEXT_MAX];
    Orlop__ImagePullLayer layer;
};
bool pull_next_progress_message(struct pull *p, Orlop__ImagePullAnswer *m, struct pull_text *buf);
void pull_requeue_progress_message(struct pull *p,
                                   const Orlop__ImagePullAnswer *m); /* requeues an unsent update */

bool pull_was_up_to_date(
    struct pull *p); /* after its end: nothing was loaded, and no name changed */
/* Totals over all layers. */
void pull_progress(struct pull *p, uint64_t *ret_bytes, uint64_t *ret_total);

#endif

// SPDX-License-Identifier: Apache-2.0
/* agent/images/pull.h - an image from its registry, or what its name means there, in a thread of its own.
 *
 *   loop                               thread
 *   pull_start ----------------------> image_pull, image_ask
 *   on_wake: news go on   <-- async -- say: the newest of each layer
 *   on_wake: the end      <-- async -- its last act
 *
 * Thread   [loop], but for what is said to be the thread's.
 * Limits   images.h: who is no tenant has room whatever tenants do. News wait in a table: one that is overtaken is never sent.
 */
#ifndef ORLOP_AGENT_IMAGES_PULL_H
#define ORLOP_AGENT_IMAGES_PULL_H

#include "agent/images/internal.h"

struct pull_order { /* borrowed; copied before pull_start returns */
    const char *name, *digest, *platform;
    const Orlop__RegistryLogin *login; /* NULL: none */
    const Orlop__ImageRef *ask;        /* NULL: pull it */
    const char *owner;                 /* "<tenant>@" and more; else it is nobody's */
    uint64_t image_bytes; /* that the tenant's images may take here; 0: without limit */
    bool push, try_login; /* instead */
    bool all_platforms;
};

struct pull;
struct pull_ops {
    void (*news)(void *ctx, struct pull *p); /* look with pull_next, pull_progress */
    /* Once, the last one; later than pull_start. INFO is only filled after success. */
    void (*over)(void *ctx, int result, const struct err *err, const struct image_info *info,
                 bool remote);
};

must_use int pull_start(struct agent_images *a, const struct pull_order *o,
                        const struct pull_ops *ops, void *ctx, struct pull **ret, struct err *err);
void pull_stop(struct pull *p); /* soon; `over` still comes */

/* The next news into M; false: there is none. M borrows from BUF. */
struct pull_text {
    char text[ERR_TEXT_MAX];
    Orlop__ImagePullLayer layer;
};
bool pull_next(struct pull *p, Orlop__ImagePullAnswer *m, struct pull_text *buf);
void pull_again(struct pull *p, const Orlop__ImagePullAnswer *m); /* it could not be sent */

bool pull_was_here(struct pull *p); /* nothing was loaded or unpacked */
/* Of all layers together. */
void pull_progress(struct pull *p, uint64_t *ret_bytes, uint64_t *ret_total);

#endif

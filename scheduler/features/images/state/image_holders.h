// SPDX-License-Identifier: Apache-2.0
/* Lists what needs each image digest. Pruning, `image rm`, second copies, backups, drains and `node rm` all use this
 * list. Pure; event loop only. Apply does not use it, so it can change without a state version. */
#ifndef ORLOP_SCHEDULER_FEATURES_IMAGES_STATE_IMAGE_HOLDERS_H
#define ORLOP_SCHEDULER_FEATURES_IMAGES_STATE_IMAGE_HOLDERS_H

#include "scheduler/state/state.h"

enum image_holder_kind {
    HOLDER_CONTAINER = 1 << 0, /* running or stopped; its files are only the changes to the image */
    HOLDER_SERVICE = 1 << 1,   /* of the accepted release or the candidate, even without replicas */
    HOLDER_STOPPED_SERVICE = 1 << 2, /* the same after `stop` or `rm` */
    HOLDER_SNAPSHOT = 1 << 3,        /* or an unfinished restore or move */
    HOLDER_TEMPLATE = 1 << 4,        /* of sandboxes */
    HOLDER_REVISION = 1 << 5,        /* the newest, or the previous release */
    HOLDER_REMOVED_APP = 1 << 6,     /* a manifest that is kept with the app's data (data_apps.h) */
    HOLDER_NEXT_DEPLOYMENT = 1 << 7, /* an update that has lost its tag (tag_choice.h) */
    HOLDER_OLD_REVISION =
        1 << 8, /* up to STATE_HISTORY others; they give way on a nearly full disk */

    HOLDERS_ALL = (1 << 9) - 1,
    /* Not a holder: a revision that is retained without its images. */
    FORMER_HOLDER_REVISION = 1 << 9,
    HOLDERS_DEPLOYED = HOLDER_SERVICE | HOLDER_STOPPED_SERVICE,
    /* Not even `image rm --force` deletes the images of these. */
    HOLDERS_REQUIRED = HOLDER_CONTAINER | HOLDER_SERVICE | HOLDER_SNAPSHOT | HOLDER_TEMPLATE,
};

/* One use of an image, as a service's root or as a mount. All pointers are borrowed from the state. */
struct image_holder {
    enum image_holder_kind kind;
    const char *digest; /* not empty */
    const char *image;  /* as the manifest names it */
    const Orlop__App *app;
    const Orlop__Service *service;
    const struct task *task; /* HOLDER_CONTAINER; otherwise NULL */
    int64_t replaced_ms;     /* for an older revision: when the next one was deployed; 0: unknown */
};

typedef int image_holder_visitor(void *ctx, const struct image_holder *h);

/* Calls VISIT for each holder of one of KINDS. Stops at the first result that is not 0, and returns it. */
must_use int image_holders_visit(const struct state *s, unsigned kinds, image_holder_visitor *visit,
                                 void *ctx);
/* The same for the releases and revisions of one app. */
must_use int image_holders_visit_app(const struct app *a, unsigned kinds,
                                     image_holder_visitor *visit, void *ctx);

/* A visitor whose context is a map. It adds the digest as key and as borrowed value. -ENOMEM. */
image_holder_visitor image_holders_add_digest;
/* The kinds of the holders of DIGEST, which may be abbreviated. 0: nothing needs the image. */
unsigned image_holders_of(const struct state *s, const char *digest);

#endif

// SPDX-License-Identifier: Apache-2.0
/* The part of the node's image store that a build without root can read. It has the layout of the store, and consists of
 * read-only, id-mapped mounts, which appear in the build's mount namespace as they are added. */
#ifndef ORLOP_CLI_BUILD_SHOWN_IMAGES_H
#define ORLOP_CLI_BUILD_SHOWN_IMAGES_H

#include "base.h"
#include "proto/base/str.h"

/* Below the directory: the digests of its images, one on each line. */
#define SHOWN_IMAGES_LIST "list"

struct shown_images {
    struct build_base store; /* only its paths are set */
    char directory[PATHS_FULL_MAX];
    int userns;          /* borrowed */
    struct strv digests; /* the most recently added is the last */
};

/* Mounts an empty store on DIRECTORY. The caller has a private mount namespace. */
must_use int shown_images_open(struct shown_images *s, const struct paths *node,
                               const char *directory, int userns, struct err *err);
/* DIGEST must be valid. -ENOENT: the node lacks the image, or only tenants have it. */
must_use int shown_images_add(struct shown_images *s, const char *digest, struct err *err);
void shown_images_fini(struct shown_images *s);

#endif

// SPDX-License-Identifier: Apache-2.0
/* cli/build/view.h - a folder as a build sees it: without what `.dockerignore` leaves out.
 *
 * Role     Buildah is never told what to leave out: it takes names for patterns, and loses files of `app/[id]`. It
 *          gets an overlay of the folder instead, with nothing copied, where that is not there; what a step
 *          writes into it is gone with the build.
 * Thread   one. views_mount: in the room (room.h), where the mounts end with the build.
 * Disk     DIR/N/{source,hidden,work,seen} for each folder that is mounted, and for each mount within it.
 */
#ifndef ORLOP_CLI_BUILD_VIEW_H
#define ORLOP_CLI_BUILD_VIEW_H

#include "files.h"
#include "runtime/base/str.h"

struct view {
    const char *context;         /* absolute; the patterns are relative to it */
    const struct strv *patterns; /* of its .dockerignore */
    const char *root;        /* relative to the context: the part that is meant; "" = all of it */
    const struct strv *more; /* patterns relative to the root; NULL: none */
};

/* Make the next number below DIR the place of V; *ret_seen: where it will be (mem_free). */
must_use int view_prepare(const struct view *v, const char *dir, char **ret_seen, struct err *err);

/* All that was prepared in DIR. */
must_use int views_mount(const char *dir, struct err *err);

/* A number that changes with what is at PATH of V: names, modes and content. -ENOENT: nothing is there. */
must_use int view_digest(const struct view *v, const char *path, char ret[static FILES_HEX],
                         struct err *err);

/* The paths that a COPY of GLOB means, in order; none is no failure. */
must_use int view_find(const struct view *v, const char *glob, struct strv *ret, struct err *err);

/* Is it a folder? A link that leads out of the context is none. */
bool view_is_dir(const struct view *v, const char *path);

#endif

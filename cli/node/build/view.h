// SPDX-License-Identifier: Apache-2.0
/* A view is an overlay mount of a context directory that hides what `.dockerignore` excludes. Buildah's own filter
 * treats names as patterns and loses files in `app/[id]`. Nothing is copied, and writes are discarded after the
 * build. Each directory and submount uses DIR/N/{source,hidden,work,seen}. */
#ifndef ORLOP_CLI_BUILD_VIEW_H
#define ORLOP_CLI_BUILD_VIEW_H

#include "cli/images/files.h"
#include "proto/base/str.h"

struct view {
    const char *context;         /* absolute; the patterns are relative to it */
    const struct strv *patterns; /* of its .dockerignore */
    const char *root;            /* a subdirectory of the context; "" for all of it */
    const struct strv *more;     /* patterns relative to the root; NULL: none */
};

/* Prepares V in the next free DIR/N. *RET_SEEN is its future mount point (mem_free). */
must_use int view_prepare(const struct view *v, const char *dir, char **ret_seen, struct err *err);

/* Mounts all views prepared in DIR. Call in the sandbox (build_sandbox.h), so that they end with the build. */
must_use int views_mount(const char *dir, struct err *err);

/* Hashes the names, modes, extended attributes and content at PATH; those of the whole view if PATH leads through a symlink.
 * -ENOENT: PATH does not exist. */
must_use int view_digest_mount_source(const struct view *v, const char *path,
                                      char ret[static FILES_HEX], struct err *err);

/* Hashes at least what a COPY of GLOB reads, also owners and hard links. As in Docker's cache, times do
 * not count. Raises *CHANGED_NS to the latest ctime of those files and their directories.
 * RET has FILES_HEX bytes. If it is NULL, no content is read. */
must_use int view_digest_copy_source(const struct view *v, const char *glob, char *ret,
                                     int64_t *changed_ns, struct err *err);

/* Lists the paths that a COPY of GLOB matches, in order. An empty result is not an error. */
must_use int view_find(const struct view *v, const char *glob, struct strv *ret, struct err *err);

/* False for a symlink that leaves the context. */
bool view_is_dir(const struct view *v, const char *path);
/* True for a tar file or a compressed file. */
bool view_may_be_archive(const struct view *v, const char *path);

#endif

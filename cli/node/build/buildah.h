// SPDX-License-Identifier: Apache-2.0
/* Converts a Compose `build:` section to Buildah's arguments and environment. Values that may be secret go in the
 * environment, which only root and the build's user can read. No I/O. */
#ifndef ORLOP_CLI_BUILD_BUILDAH_H
#define ORLOP_CLI_BUILD_BUILDAH_H

#include "cli/compose/compose.h"
#include "proto/base/str.h"

struct build_paths {         /* absolute */
    const char *cache, *run; /* Buildah's state, shared by all builds */
    const char *base;        /* the base image store (base.h) */
    const char *context;
    const struct strv *folders;          /* "NAME=DIR", for `COPY --from=NAME` */
    const char *dockerfile, *ignorefile; /* IGNOREFILE is empty: the context is already filtered */
    const char *runtime;                 /* the OCI runtime wrapper (step.h) */
    const char *id;                      /* file that receives the image ID */
    uint64_t files_max, processes_max;   /* this process's rlimits */
};

/* Adds the storage options that start every Buildah command. */
void buildah_store_args(const struct build_paths *p, struct strv *args);

/* ENV gets "NAME=VALUE". */
void buildah_build_args(const struct compose_build *b, const struct build_paths *p,
                        struct strv *args, struct strv *env);

/* Disables all git protocols in ENV; for builds in which an image can influence an ADD source. A newer Buildah
 * clones "ADD https://HOST/x.git#REF:DIR" and follows DIR to any host path. */
void buildah_disable_git_protocols(struct strv *env);

/* If LINE, a failed build's last line, says that the patterns of one of the OPTIONAL steps match nothing, replaces that step in
 * *TEXT with an empty one. */
bool buildah_skip_unmatched_copy(const char *line, const struct strv *optional, char **text);

/* The missing image that LINE, a failed build's last line, names (mem_free); NULL for other failures. */
char *buildah_missing_image(const char *line);

/* Rewrites LINE, a failed build's last line, for users (mem_free). */
char *buildah_explain_error(const char *line);

#endif

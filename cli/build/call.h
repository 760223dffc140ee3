// SPDX-License-Identifier: Apache-2.0
/* cli/build/call.h - how Buildah is called for a `build:`.
 *
 * Role     a build as the Compose file says it -> arguments and environment. Values that may be secret go by the
 *          environment, which only root and the build's own user can read.
 * Thread   [any]. Pure.
 */
#ifndef ORLOP_CLI_BUILD_CALL_H
#define ORLOP_CLI_BUILD_CALL_H

#include "cli/compose/compose.h"
#include "runtime/base/str.h"

struct build_places {        /* absolute */
    const char *cache, *run; /* Buildah's own, of all builds */
    const char *base;        /* the images that it may take (base.h) */
    const char *context;
    const struct strv *folders;          /* "NAME=DIR": what `COPY --from=NAME` takes from */
    const char *dockerfile, *ignorefile; /* the latter is empty: a context has what belongs to it */
    const char *runtime;                 /* step.h */
    const char *id;                      /* gets the image's id */
    uint64_t files_max, processes_max;   /* our own limits */
};

/* What every call of Buildah begins with. */
void build_call_store(const struct build_places *p, struct strv *args);

/* ENV gets "NAME=VALUE". */
void build_call_build(const struct compose_build *b, const struct build_places *p,
                      struct strv *args, struct strv *env);

/* A newer Buildah clones "ADD https://HOST/x.git#REF:FOLDER", and follows FOLDER to anywhere on this machine. So where an
 * image has a say in a source of ADD, ENV leaves git no protocol. */
void build_call_without_git(struct strv *env);

/* The image that a failed build lacks, when LINE, its last, says so: mem_free. NULL: it is another failure. */
char *build_call_missing(const char *line);

/* LINE, the last of a failed build, for people: mem_free. */
char *build_call_why(const char *line);

#endif

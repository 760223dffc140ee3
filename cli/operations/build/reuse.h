// SPDX-License-Identifier: Apache-2.0
/* A Git source remembers what each image was built from. The next commit keeps the image if that has not changed, even if the
 * build cache is gone or another node would build it. */
#ifndef ORLOP_CLI_OPERATIONS_BUILD_REUSE_H
#define ORLOP_CLI_OPERATIONS_BUILD_REUSE_H

#include "build.pb-c.h"
#include "cli/client/client.h"
#include "cli/compose/compose.h"
#include "source.pb-c.h"

struct build_reuse {
    Orlop__SourceBuild *const *earlier;
    size_t n_earlier;
    Orlop__SourceBuild **current; /* of this commit, in the arena */
    size_t n_current;
    struct arena *arena;
};

/* Starts the record of a build. It is in R's arena. */
Orlop__SourceBuild *build_reuse_begin(struct build_reuse *r, const struct compose_build *what,
                                      const Orlop__BuildSpec *spec);
void build_reuse_add_base_image(struct build_reuse *r, Orlop__SourceBuild *m, const char *name,
                                const char *digest);
void build_reuse_finish(struct build_reuse *r, Orlop__SourceBuild *m, const char *digest);

/* True if the name of the image still means an earlier build with M's inputs. That is then part of this commit. */
bool build_reuse_try(struct build_reuse *r, struct client *c, const struct compose_build *what,
                     const Orlop__SourceBuild *m);

#endif

// SPDX-License-Identifier: Apache-2.0
/* Follows Buildah's output, which refers to the translated Dockerfile, and relates it to the user's instructions. No I/O. */
#ifndef ORLOP_CLI_BUILD_PROGRESS_H
#define ORLOP_CLI_BUILD_PROGRESS_H

#include <jansson.h>

#include "proto/base/str.h"

struct build_progress {
    const json_t *origins;     /* see struct dockerfile_ops */
    const json_t *stage;       /* the element that is being built */
    const json_t *step;        /* its unfinished step, or NULL */
    bool failed;               /* Buildah has left that step for another stage */
    bool killed;               /* a step has ended with SIGKILL */
    struct strv *reused_steps; /* collects the image IDs of cache hits; may be NULL */
};

/* Returns the text to show for the next LINE of output (mem_free). */
char *build_progress_rewrite_line(struct build_progress *p, const char *line);

/* Returns Buildah's ERROR, with the position and text of the instruction that failed if they are known (mem_free). */
char *build_progress_locate_error(const struct build_progress *p, const char *error);

#endif

// SPDX-License-Identifier: Apache-2.0
/* agent/usage/written.h - what has been written into a folder: a container's own layer, or a volume.
 *
 * Thread   [pool]. No symlink is followed, and no mount entered; what changes meanwhile is counted as it is found.
 * Limits   WRITTEN_DEPTH_MAX folders deep and PATH_MAX long: what lies beyond is counted as `unseen`.
 */
#ifndef ORLOP_AGENT_USAGE_WRITTEN_H
#define ORLOP_AGENT_USAGE_WRITTEN_H

#include <stdatomic.h>
#include <stdint.h>

#include "runtime/base/str.h"

enum { WRITTEN_DEPTH_MAX = 128 };

struct written {
    const struct strv *layers; /* below the folder, the top one first; needed for `each` */
    /* KIND: 'A' it is new, 'C' changed, 'D' gone. A folder comes before what is in it. NULL: nobody wants to know. */
    void (*each)(void *ctx, char kind, const char *path);
    void *ctx;
    const atomic_bool *unwanted; /* it ends when that is so; may be NULL */
    uint64_t bytes;              /* of its files */
    uint32_t unseen;
};

/* A folder that is not there has nothing. */
void written_look(const char *folder, struct written *w);

#endif

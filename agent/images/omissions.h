// SPDX-License-Identifier: Apache-2.0
/* The parts of an image's archive that a transfer leaves out, because the receiver has those blobs. Pure.
 * An *offset* is in the whole archive, which is the same on every node. A *count* is of the bytes that are sent. */
#ifndef ORLOP_AGENT_IMAGES_OMISSIONS_H
#define ORLOP_AGENT_IMAGES_OMISSIONS_H

#include "runtime/image/image.h"

struct omitted_range {
    uint64_t offset, len;
};

struct omissions { /* initialize to {0} */
    size_t n;
    struct omitted_range v[IMAGE_EXPORT_BLOBS_MAX]; /* in ascending order */
};

/* -EBADMSG unless the range follows the previous one, and there is room. */
must_use int omissions_add(struct omissions *o, uint64_t offset, uint64_t len);

/* Returns the first offset from OFFSET on that is sent. *RET_RUN bytes follow it before the next omission. */
uint64_t omissions_skip(const struct omissions *o, uint64_t offset, uint64_t *ret_run);
/* The bytes that are sent before OFFSET, and the reverse. */
uint64_t omissions_count_before(const struct omissions *o, uint64_t offset);
uint64_t omissions_offset_after(const struct omissions *o, uint64_t count);
/* Whether O leaves out everything that OTHER does. */
bool omissions_include(const struct omissions *o, const struct omissions *other);

#endif

// SPDX-License-Identifier: Apache-2.0
#include "agent/images/omissions.h"

#include <errno.h>

static uint64_t end_of(const struct omitted_range *r) {
    return r->offset + r->len;
}

int omissions_add(struct omissions *o, uint64_t offset, uint64_t len) {
    const uint64_t first = o->n ? end_of(&o->v[o->n - 1]) : 0;
    const bool overflows = offset > INT64_MAX || len > INT64_MAX - offset;
    if (o->n == IMAGE_EXPORT_BLOBS_MAX || offset < first || !len || overflows) return -EBADMSG;

    o->v[o->n++] = (struct omitted_range){offset, len};
    return 0;
}

uint64_t omissions_skip(const struct omissions *o, uint64_t offset, uint64_t *ret_run) {
    const struct omitted_range *r = o->v;
    for (; r < o->v + o->n && r->offset <= offset; r++)
        if (offset < end_of(r)) offset = end_of(r);

    *ret_run = r < o->v + o->n ? r->offset - offset : UINT64_MAX;
    return offset;
}

uint64_t omissions_count_before(const struct omissions *o, uint64_t offset) {
    uint64_t count = offset;
    for (const struct omitted_range *r = o->v; r < o->v + o->n && r->offset < offset; r++)
        count -= offset < end_of(r) ? offset - r->offset : r->len;
    return count;
}

uint64_t omissions_offset_after(const struct omissions *o, uint64_t count) {
    uint64_t offset = count;
    for (const struct omitted_range *r = o->v; r < o->v + o->n && r->offset <= offset; r++)
        offset += r->len;
    return offset;
}

bool omissions_include(const struct omissions *o, const struct omissions *other) {
    for (const struct omitted_range *r = other->v; r < other->v + other->n; r++) {
        uint64_t run;
        if (omissions_skip(o, r->offset, &run) < end_of(r)) return false;
    }
    return true;
}

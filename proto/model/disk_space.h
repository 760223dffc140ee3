// SPDX-License-Identifier: Apache-2.0
/* Converts struct disk_space to and from protobuf. */
#ifndef ORLOP_PROTO_MODEL_DISK_SPACE_H
#define ORLOP_PROTO_MODEL_DISK_SPACE_H

#include "agent.pb-c.h"
#include "proto/base/disk.h"

/* M may be NULL: unknown. */
static inline struct disk_space disk_space_from_pb(const Orlop__DiskSpace *m) {
    if (!m) return (struct disk_space){0};
    return (struct disk_space){m->bytes, m->free_bytes, m->inodes, m->free_inodes};
}

static inline Orlop__DiskSpace *disk_space_to_pb(const struct disk_space *d, Orlop__DiskSpace *m) {
    orlop__disk_space__init(m);
    m->bytes = d->bytes;
    m->free_bytes = d->free_bytes;
    m->inodes = d->inodes;
    m->free_inodes = d->free_inodes;
    return m;
}

#endif

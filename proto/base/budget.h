// SPDX-License-Identifier: Apache-2.0
/* Fixed-size bump allocator for decoding untrusted protobuf messages. It reserves BUDGET_BYTES of address space and
 * touches only what is used. Not thread-safe. An initialized struct must not move, because its allocator points to
 * it. */
#ifndef ORLOP_PROTO_BASE_BUDGET_H
#define ORLOP_PROTO_BASE_BUDGET_H

#include <protobuf-c/protobuf-c.h>
#include <stddef.h>

#include "err.h"

enum { BUDGET_BYTES = 1 << 20 };

struct budget {
    ProtobufCAllocator allocator;
    char *memory;
    size_t used;
};

must_use int budget_init(struct budget *b);
void budget_fini(struct budget *b);
void budget_reset(struct budget *b);                     /* wipes what was used */
must_use void *budget_alloc(struct budget *b, size_t n); /* 16-byte aligned; NULL when full */

#endif

// SPDX-License-Identifier: Apache-2.0
/* Arena allocator for decoding untrusted protobuf messages within a memory budget. protobuf-c has no limit of its
 * own: 2 MB of input can allocate 178 MB. All memory is freed together. Not thread-safe. */
#ifndef ORLOP_PROTO_CODEC_ARENA_H
#define ORLOP_PROTO_CODEC_ARENA_H

#include <protobuf-c/protobuf-c.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/base/err.h"

struct arena {
    ProtobufCAllocator allocator; /* pass &a->allocator to xxx__unpack */
    struct arena_chunk *chunks;
    size_t used;
    size_t budget;
    bool exhausted; /* an allocation failed, so the input may still be valid */
    bool over;      /* the budget was exceeded, which is deterministic */
};

void arena_init(struct arena *a, size_t budget_bytes);
void arena_fini(struct arena *a); /* frees everything that was unpacked */
/* Declares and initialises the arena NAME, which is freed at the end of the scope. */
#define SCOPED_ARENA(name, budget_bytes)                                                           \
    __attribute__((cleanup(arena_fini))) struct arena name;                                        \
    arena_init(&(name), budget_bytes)
must_use void *arena_alloc(struct arena *a,
                           size_t n); /* zeroed, 16-byte aligned; NULL over budget */
must_use char *arena_strdup(struct arena *a, const char *s);
must_use char *arena_strndup(struct arena *a, const char *s, size_t n); /* all N bytes and a NUL */

/* A message of type DESC with its default values; NULL over budget. */
must_use void *pb_new_untyped(struct arena *a, const ProtobufCMessageDescriptor *desc);
/* The same for the message with the lower-case NAME, such as task_status. Its unpack function gives the C type. */
#define pb_new(a, name)                                                                            \
    ((typeof(orlop__##name##__unpack(NULL, 0, NULL))) pb_new_untyped(                              \
        a, &orlop__##name##__descriptor))

/* Unpack a message of type DESC from DATA; NULL when malformed or over budget. The message lives
 * until arena_fini. Strings are guaranteed to be UTF-8 without NUL (checked over the whole tree).
 */
must_use void *arena_unpack(struct arena *a, const ProtobufCMessageDescriptor *desc,
                            const void *data, size_t len);

/* Deep-copies V into a NULL-terminated array. NULL: out of memory. */
must_use const char **arena_copy_words(struct arena *a, const char *const *v, size_t n);

/* Deep copy into A by packing and unpacking. */
must_use void *arena_copy(struct arena *a, const ProtobufCMessage *m);

/* Explains a failed decode of WHAT. -E2BIG (over budget) and -EBADMSG (malformed) are the same on every node, so
 * they may decide the outcome of a Raft log entry; -ENOMEM may not. */
int arena_error(const struct arena *a, const char *what, struct err *err);

/* Drops unknown fields from M, recursively. */
void pb_forget_unknown(ProtobufCMessage *m);

/* Counts messages, repeated strings and unknown fields in M, recursively. Each can take two bytes packed but dozens
 * unpacked. */
size_t pb_count_items(const ProtobufCMessage *m);

/* The caller frees the result with mem_free. NULL: out of memory. */
must_use uint8_t *pb_pack(const ProtobufCMessage *m, size_t *ret_len);

#endif

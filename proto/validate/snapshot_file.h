// SPDX-License-Identifier: Apache-2.0
/* The header of exported snapshot files (snapshot_pack.proto), and snapshot copy targets. Thread-safe. */
#ifndef ORLOP_PROTO_VALIDATE_SNAPSHOT_FILE_H
#define ORLOP_PROTO_VALIDATE_SNAPSHOT_FILE_H

#include <stdint.h>

#include "proto/base/err.h"
#include "snapshot_pack.pb-c.h"

struct arena;

#define SNAP_FILE_MAGIC "orlop snapshot 1\n"
#define SNAP_COPY_STORE "s3:"
#define SNAP_FILE_NO_MEMORY "the memory, which never leaves the cluster"
#define SNAP_FILE_PARTIAL "the files of containers whose node was removed or lost its disk"

enum {
    SNAP_FILE_PREFIX_BYTES = sizeof SNAP_FILE_MAGIC - 1 + 4,
    SNAP_FILE_HEAD_MAX = 2 << 20,
    SNAP_FILE_KEY_BYTES = 32,
    SNAP_COPIES_MAX = 4, /* of a service */
};

/* Encodes the prefix and header, in A. NULL: out of memory, or too long. */
must_use uint8_t *snap_file_encode_header(struct arena *a, const Orlop__SnapFileHead *head,
                                          size_t *ret_len);
/* Returns the length of the header that follows; 0: not a snapshot file. */
size_t snap_file_head_len(const uint8_t prefix[static SNAP_FILE_PREFIX_BYTES]);

bool snap_copy_is_valid_target(const char *to); /* a node name, or "s3:SECRET" */
/* Parses a secret with KEY=VALUE lines: url, region, access_key, secret_key. Strings are allocated in A. Errors
 * never quote a value. */
must_use int snap_bucket_parse(struct arena *a, const uint8_t *data, size_t len, Orlop__Bucket *ret,
                               struct err *err);

#endif

// SPDX-License-Identifier: Apache-2.0
/* Encodes and decodes tar headers. Values too long for ustar go into a pax header; GNU long names are also read.
 * Names are limited to TAR_PATH_MAX and pax headers to TAR_EXTRA_MAX. The functions are pure. */
#ifndef ORLOP_RUNTIME_FS_TAR_H
#define ORLOP_RUNTIME_FS_TAR_H

#include <stdint.h>

#include "proto/base/buf.h"
#include "proto/base/err.h"

enum { TAR_BLOCK = 512, TAR_PATH_MAX = 4096, TAR_EXTRA_MAX = 64 << 10 };

struct tar_member {
    char
        type; /* '0' file, '1' hard link, '2' symlink, '5' directory, 'x' 'g' 'L' 'K' extended header */
    char path[TAR_PATH_MAX], link[TAR_PATH_MAX];
    uint32_t mode, uid, gid;
    uint64_t size;
    int64_t mtime, mtime_ns;
};

/* Appends the header of M, preceded by a pax header if needed. */
must_use int tar_append_header(struct buf *b, const struct tar_member *m);
/* The header of a regular file with mode 0644, owner root and time 0. It is always one block: NAME must be shorter
 * than 100 bytes, and sizes from 8 GiB use GNU's base-256 form. */
void tar_file_header(uint8_t ret[static TAR_BLOCK], const char *name, uint64_t size);
/* Padding from SIZE bytes to the next block boundary. */
static inline size_t tar_padding(uint64_t size) {
    return (size_t) (-size % TAR_BLOCK);
}

/* Overrides for the next member, from extended headers. Initialize to {0}. */
struct tar_extra {
    char path[TAR_PATH_MAX], link[TAR_PATH_MAX];
    bool has_path, has_link, has_size, has_uid, has_gid, has_mtime;
    uint64_t size;
    uint32_t uid, gid;
    int64_t mtime, mtime_ns;
};

/* Decodes one header. Returns 1, 0 for the empty block at the end, or -EBADMSG. */
must_use int tar_parse_header(const uint8_t block[static TAR_BLOCK], struct tar_member *ret,
                              struct err *err);
/* Parses the NUL-terminated content of an extended header of type x, g, L or K. */
must_use int tar_parse_extended_header(struct tar_extra *x, char type, const char *data, size_t len,
                                       struct err *err);
/* Applies X to M and resets X. */
void tar_apply_extended_header(struct tar_extra *x, struct tar_member *m);

#endif

// SPDX-License-Identifier: Apache-2.0
/* Reads a tar archive's first header for Docker's path stat, and writes simple archives. No I/O. */
#ifndef ORLOP_CLI_DOCKER_TAR_ENTRY_H
#define ORLOP_CLI_DOCKER_TAR_ENTRY_H

#include <jansson.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/base/buf.h"
#include "proto/base/err.h"

struct docker_tar_entry {
    char type; /* '0' file, '5' directory, '2' symlink, ... */
    uint32_t mode;
    uint64_t size;
    int64_t mtime_s;
    char link[101]; /* symlink target, possibly truncated */
};

/* Skips extended headers. -EAGAIN: more data is needed; -EINVAL: not a tar archive. */
must_use int docker_tar_parse_first_entry(const uint8_t *data, size_t n,
                                          struct docker_tar_entry *ret);
/* {"name", "size", "mode", "mtime", "linkTarget"}, with the mode as Go has it. A new reference. */
json_t *docker_tar_path_stat_json(const struct docker_tar_entry *m, const char *name);

/* The writers append to TO. NAME must be shorter than 100 bytes. */
enum { DOCKER_TAR_BLOCK = 512 };
void docker_tar_add_file_header(struct buf *to, const char *name,
                                uint64_t size); /* a file's header */
void docker_tar_add_json_file(struct buf *to, const char *name,
                              json_t *doc); /* a whole file; takes DOC */
void docker_tar_end(struct buf *to,
                    uint64_t size); /* ends the archive; SIZE is that of its last file */

#endif

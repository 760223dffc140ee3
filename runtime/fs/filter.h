// SPDX-License-Identifier: Apache-2.0
/* Filters an untrusted tar stream from a guest or node, for clients that would extract it unchecked.
 * It accepts only what tree_pack writes for one name: files, symlinks and directories, each inside an earlier
 * directory that is not a symlink. Headers are re-encoded, so that all readers see the same entries.
 * Not thread-safe. Limited to 4 million symlinks, at about 80 bytes of memory each. */
#ifndef ORLOP_RUNTIME_FS_FILTER_H
#define ORLOP_RUNTIME_FS_FILTER_H

#include "proto/base/buf.h"

struct tree_filter;

/* PATH is the requested path. NULL: out of memory. */
struct tree_filter *tree_filter_new(const char *path);
void tree_filter_free(struct tree_filter *s); /* NULL allowed */
/* For the path "/": omits the entry "./", and that prefix of the other names. */
void tree_filter_strip_root(struct tree_filter *s);
/* Filters N more bytes into OUT. Returns 1 at the end of the archive. -EBADMSG is fatal. */
must_use int tree_filter_feed(struct tree_filter *s, const void *data, size_t n, struct buf *out,
                              struct err *err);

#endif

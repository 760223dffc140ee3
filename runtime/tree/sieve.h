// SPDX-License-Identifier: Apache-2.0
/* runtime/tree/sieve.h - the tar of a guest or a node, for somebody who would believe it.
 *
 * Role     only what tree_pack writes of one name passes: files, symlinks and folders, each in a folder that has come before
 *          and was no symlink. Headers are written anew, so that every reader finds the same members.
 * Thread   [any], one owner. Pure.
 * Limits   4 million symlinks, with about 80 bytes of memory each.
 */
#ifndef ORLOP_RUNTIME_TREE_SIEVE_H
#define ORLOP_RUNTIME_TREE_SIEVE_H

#include "runtime/base/buf.h"

struct tree_sieve;

/* PATH was asked for. NULL: no memory. */
struct tree_sieve *tree_sieve_new(const char *path);
void tree_sieve_free(struct tree_sieve *s); /* NULL allowed */
/* The next N bytes; what passes is added to OUT. 1: the tar has ended. -EBADMSG: nothing more may be added. */
must_use int tree_sieve_add(struct tree_sieve *s, const void *data, size_t n, struct buf *out,
                            struct err *err);

#endif

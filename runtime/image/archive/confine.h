// SPDX-License-Identifier: Apache-2.0
/* runtime/image/archive/confine.h - what is left to whoever takes over a process that
 * reads archives.
 *
 * Role     the store for reading, the stage for writing, on which no device works and nothing can
 *          be executed; no other file, no network, no new process, none but itself to see or
 *          signal. Of root's capabilities those that unpacking needs. Without memory it is the
 *          first to go.
 * Thread   before there is a second one; for good. It goes on in a child: who called waits for
 *          that, ends as it ends (128 + N for signal N), and ends it at SIGTERM.
 */
#ifndef ORLOP_IMAGE_ARCHIVE_CONFINE_H
#define ORLOP_IMAGE_ARCHIVE_CONFINE_H

#include "runtime/base/err.h"

enum { IMAGE_READER_MIB = 512 }; /* of memory */
#if defined __SANITIZE_ADDRESS__ || defined __SANITIZE_THREAD__
enum { IMAGE_READER_IS_BOUNDED = 0 }; /* their shadow is larger than any limit */
#else
enum { IMAGE_READER_IS_BOUNDED = 1 };
#endif

/* A reader of archives. *RET_STORE and *RET_STAGE are the directories of those names; paths lead nowhere after this.
 * Standard output and error, which may be the agent's log, lead nowhere either. */
must_use int image__confine(const char *store, const char *stage, int *ret_store, int *ret_stage,
                            struct err *err);

#endif

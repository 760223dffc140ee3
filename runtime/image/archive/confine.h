// SPDX-License-Identifier: Apache-2.0
/* The sandbox of orlop-import: a read-only store, a writable nodev and noexec staging directory, no network, and
 * only the capabilities needed to unpack. The rules of runtime/confine/confine.h apply. */
#ifndef ORLOP_IMAGE_ARCHIVE_CONFINE_H
#define ORLOP_IMAGE_ARCHIVE_CONFINE_H

#include "proto/base/err.h"

enum { IMAGE_READER_MIB = 512 }; /* memory limit */
#if defined __SANITIZE_ADDRESS__ || defined __SANITIZE_THREAD__
enum { IMAGE_READER_IS_BOUNDED = 0 }; /* sanitizer shadow memory exceeds any limit */
#else
enum { IMAGE_READER_IS_BOUNDED = 1 };
#endif

/* Sandboxes the caller and returns descriptors of STORE and STAGE. Paths no longer resolve, and stdout and stderr
 * are discarded. */
must_use int image__confine(const char *store, const char *stage, int *ret_store, int *ret_stage,
                            struct err *err);

#endif

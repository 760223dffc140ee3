// SPDX-License-Identifier: Apache-2.0
/* Helpers for a build's temporary files, which are written without fsync. */
#ifndef ORLOP_CLI_IMAGES_FILES_H
#define ORLOP_CLI_IMAGES_FILES_H

#include <stddef.h>

#include "proto/base/err.h"

enum { FILES_DOCUMENT_MAX = 16 << 20, FILES_HEX = 65 };

/* Writes DIR/NAME, creating parent directories. */
must_use int files_write_in_dir(const char *dir, const void *data, size_t n, struct err *err,
                                const char *name, ...) printf_like(5, 6);

/* As text_read with TEXT_KEEP_INVALID, and accepts CR line endings. */
must_use int files_read_text(const char *path, size_t max, char **ret, struct err *err);

/* Reads a build secret of at most 1 MiB. *RET is valid until PATH is read again. A pipe is read only once, and later
 * builds of this process get the same content. */
must_use int files_read_secret(const char *path, const char **ret, size_t *ret_len);

void files_sha256(const void *data, size_t n, char ret[static FILES_HEX]);

#endif

// SPDX-License-Identifier: Apache-2.0
/* Parses the NAME=VALUE lines of a credentials file. Comments, "export" and quotes work as in an .env
 * file, but there are no variables or escapes, because a password may contain $ or a backslash. Pure. */
#ifndef ORLOP_PROTO_MODEL_CREDENTIALS_FILE_H
#define ORLOP_PROTO_MODEL_CREDENTIALS_FILE_H

#include "proto/base/err.h"

struct credentials_file {
    char *rest;    /* the result of text_read, which is modified in place */
    unsigned line; /* of the last pair or error */
};

/* Returns 1 for a pair, 0 at the end, or -EINVAL. Messages never quote the file. */
must_use int credentials_file_next(struct credentials_file *f, const char **ret_name,
                                   const char **ret_value, struct err *err);

#endif

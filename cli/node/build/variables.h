// SPDX-License-Identifier: Apache-2.0
/* Expands Dockerfile variables as BuildKit does: `$V`, `${V:-x}`, `${V%.*}`, `${V//a/b}`. A variable that the
 * Dockerfile does not set is unknown, since any base image except "scratch" may set it. No I/O. */
#ifndef ORLOP_CLI_BUILD_VARIABLES_H
#define ORLOP_CLI_BUILD_VARIABLES_H

#include <stddef.h>

#include "proto/base/err.h"
#include "proto/base/str.h"

struct variables {
    struct strv all; /* "NAME=VALUE"; "NAME": its value is not known */
    bool whole;      /* all other variables are known to be unset */
};

/* VALUE NULL: not known. */
void variables_set(struct variables *v, const char *name, size_t n, const char *value);
/* The entry of NAME; NULL: the file does not set it. */
const char *variables_find(const struct variables *v, const char *name, size_t n);

struct variables_text {
    const char *at; /* the cursor; after a failure, the error's position */
    char escape;
    bool quotes; /* interpret ' and "; false in heredocs */
};

/* Expands all of T into *RET (mem_free). -ENODATA: a value is unknown; -EINVAL: invalid syntax. */
must_use int variables_expand(const struct variables *v, struct variables_text *t, char **ret,
                              struct err *err);
/* Expands only the variable at T's cursor. */
must_use int variables_expand_one(const struct variables *v, struct variables_text *t, char **ret,
                                  struct err *err);

#endif

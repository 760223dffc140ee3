// SPDX-License-Identifier: Apache-2.0
/* Parses and matches `.dockerignore` patterns as Docker does; view.h applies them. See
 * https://docs.docker.com/build/concepts/context/#dockerignore-files */
#ifndef ORLOP_CLI_IMAGES_IGNORE_H
#define ORLOP_CLI_IMAGES_IGNORE_H

#include "proto/base/err.h"
#include "proto/base/str.h"

/* The patterns of TEXT, cleaned: "!src/x". */
void ignore_parse(const char *text, struct strv *ret);
/* True if PATH, relative to the context, is excluded. */
bool ignore_matches(const struct strv *patterns, const char *path);
/* True if a path below the excluded DIR may be re-included. */
bool ignore_may_reinclude_below(const struct strv *patterns, const char *dir);

/* "*.[ch]" against one name. */
bool ignore_glob_matches(const char *pattern, const char *name);
/* "./a//b/../c/" -> "a/c": mem_free. */
char *ignore_normalize_path(const char *path);

/* Reads DOCKERFILE.dockerignore, or else CONTEXT's .dockerignore. DOCKERFILE may be "". */
must_use int ignore_read(const char *context, const char *dockerfile, struct strv *ret,
                         struct err *err);

#endif

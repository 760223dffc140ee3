// SPDX-License-Identifier: Apache-2.0
/* Skips Buildah for a build whose inputs are unchanged. STATE/build/made/results/KEY holds the digest of the resulting image.
 * The key is computed after translation, from what Buildah would receive. Builds with secrets, SSH keys or remote sources have
 * no key. A build with `no_cache` removes all entries, because other results may contain the steps that it repeats. */
#ifndef ORLOP_CLI_BUILD_RESULT_CACHE_H
#define ORLOP_CLI_BUILD_RESULT_CACHE_H

#include <stdint.h>

#include "dockerfile.h"

struct build;

struct result_cache {
    int dir;
    int64_t opened_ns;
    struct result_key {
        char hex[FILES_HEX];
        int64_t changed_ns; /* the latest ctime of the sources */
    } key;
};

/* Adds TEXT to the running hash KEY, which starts as "". */
void result_cache_extend_key(char key[static FILES_HEX], const char *text);

/* The latest ctime of B->sources from index FIRST to END, or INT64_MAX if it is unknown. */
int64_t result_cache_newest_ctime_ns(const struct build *b, size_t first, size_t end);

/* Call before reading the context. This and result_cache_store fail only if outdated entries cannot be removed. */
must_use int result_cache_open(struct build *b, struct err *err);
/* The digest of an earlier result that the caller can see, or NULL. */
const char *result_cache_find(struct build *b, const struct dockerfile *d);
/* After a miss: records B->ret_digest. */
must_use int result_cache_store(struct build *b, const struct dockerfile *d, struct err *err);

#endif

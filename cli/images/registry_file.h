// SPDX-License-Identifier: Apache-2.0
/* cli/images/registry_file.h - a file that has logins for registries: Docker's config.json, Podman's auth.json.
 *
 * Role     it is read however it was saved, and as Docker reads it: keys in any case, of two with one name the last.
 *          One that cannot be read is no reason to go without images that need no login: `flaw` is for who needs one.
 * Thread   one.
 * Limits   REGISTRY_FILE_MAX bytes.
 */
#ifndef ORLOP_CLI_REGISTRY_FILE_H
#define ORLOP_CLI_REGISTRY_FILE_H

#include <jansson.h>

#include "runtime/base/err.h"

enum { REGISTRY_FILE_MAX = 4 << 20 };

struct registry_file {
    char *path;      /* or what else people call it; NULL: none is read */
    json_t *doc;     /* an object; NULL: there is none */
    struct err flaw; /* why not, without a word of what is in it; code 0: it is not there */
};

/* PATH is taken. One that is not there is an empty one. */
void registry_file_read(struct registry_file *f, char *path);
/* The same from TEXT, mem_free, which is wiped and freed. */
void registry_file_parse(struct registry_file *f, char *path, char *text, size_t n);
void registry_file_fini(struct registry_file *f);

/* As a symbolic link it stays one; it belongs to whom it belonged, and only he reads it. */
must_use int registry_file_save(const struct registry_file *f, struct err *err);

/* The value of KEY, also when it is written in another case. NULL allowed. */
json_t *registry_field(const json_t *object, const char *key);

#endif

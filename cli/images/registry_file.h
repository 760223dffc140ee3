// SPDX-License-Identifier: Apache-2.0
/* Reads and writes a registry credentials file (Docker's config.json, Podman's auth.json) of up to REGISTRY_FILE_MAX
 * bytes. Parsing tolerates other encodings; as in Docker, keys are case-insensitive and the last duplicate wins.
 * Errors are kept in `flaw`, so that public images still work. */
#ifndef ORLOP_CLI_REGISTRY_FILE_H
#define ORLOP_CLI_REGISTRY_FILE_H

#include <jansson.h>

#include "proto/base/err.h"

enum { REGISTRY_FILE_MAX = 4 << 20 };

struct registry_file {
    char *path;      /* or a display name; NULL: unused */
    json_t *doc;     /* an object; NULL: there is none */
    struct err flaw; /* the read error, never quoting content; code 0: no file */
};

/* TAKES PATH. A missing file counts as empty. */
void registry_file_read(struct registry_file *f, char *path);
/* The same from TEXT, which is wiped and freed with mem_free. */
void registry_file_parse(struct registry_file *f, char *path, char *text, size_t n);
void registry_file_fini(struct registry_file *f);

/* Preserves a symlink and the owner. Only the owner can read the file. */
must_use int registry_file_save(const struct registry_file *f, struct err *err);

/* Case-insensitive lookup. OBJECT may be NULL. */
json_t *registry_json_get_nocase(const json_t *object, const char *key);

#endif

// SPDX-License-Identifier: Apache-2.0
/* Describes files as the protocol's EntryInfo. Thread-safe. */
#ifndef ORLOP_RUNTIME_SANDBOX_ENTRY_H
#define ORLOP_RUNTIME_SANDBOX_ENTRY_H

#include <jansson.h>
#include <stdint.h>
#include <time.h>

#define ENTRY_METADATA_PREFIX                                                                      \
    "user.e2b." /* of the extended attributes that hold a file's metadata */

/* The last owner and group, so that a listing reads /etc/passwd rarely. Zero-initialize it. */
struct entry_names {
    struct entry_name {
        uint32_t id;
        char text[64];
    } owner, group;
};

/* PATH is absolute. Returns NULL with errno if it does not exist. */
json_t *entry_stat_to_json(const char *path, struct entry_names *names);
json_t *entry_xattr_metadata_json(const char *path); /* an object */
json_t *entry_time_json(struct timespec t);          /* as in RFC 3339; NULL: out of its range */

#endif

// SPDX-License-Identifier: Apache-2.0
/* Finds and verifies the files of a release in a local directory, as deploy/release writes them. */
#ifndef ORLOP_CLI_OPERATIONS_HOSTS_RELEASE_FILES_H
#define ORLOP_CLI_OPERATIONS_HOSTS_RELEASE_FILES_H

#include "cli/images/files.h"
#include "release_signature.h"

struct release_source {
    const char *dir;        /* NULL: the current directory */
    const char *public_key; /* a file, or NULL */
};

struct release_file {
    char name[256];
    char *data;
    size_t len;
    char sha256[FILES_HEX];
};

struct release_files {
    char version[64];
    char glibc[16]; /* the oldest version that runs the archive; "": unknown */
    struct release_file installer, archive;
    struct release_file kernel; /* empty unless it was requested */
    char *checksums;            /* the text of SHA256SUMS */
    char *signature, *keys;     /* NULL unless the signature was checked */
};

/* The signature is checked with the key of SOURCE, or else with INSTALLED. -EBADMSG: it or a checksum is wrong.
 * Call release_files_fini afterwards, also after a failure. */
must_use int release_files_load(const struct release_source *source,
                                const struct release_keys *installed, const char *arch,
                                bool with_kernel, struct release_files *ret, struct err *err);
void release_files_note_unchecked_signature(void);
void release_files_fini(struct release_files *r);
#define auto_release __attribute__((cleanup(release_files_fini)))

#endif

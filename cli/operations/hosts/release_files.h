// SPDX-License-Identifier: Apache-2.0
/* Finds and verifies the files of a release in a local directory, as deploy/release writes them. */
#ifndef ORLOP_CLI_OPERATIONS_HOSTS_RELEASE_FILES_H
#define ORLOP_CLI_OPERATIONS_HOSTS_RELEASE_FILES_H

#include "cli/images/files.h"

struct release_source {
    const char *dir;        /* NULL: the current directory */
    const char *public_key; /* a file; NULL: no signature is required */
};

struct release_file {
    char *data;
    size_t len;
    char sha256[FILES_HEX];
};

struct release_files {
    char version[64];
    char glibc[16]; /* the oldest version that runs the archive; "": unknown */
    struct release_file installer, archive;
    struct release_file kernel; /* empty unless it was requested */
};

/* -EBADMSG: a checksum or the signature is wrong. Call release_files_fini afterwards, also after a failure. */
must_use int release_files_load(const struct release_source *source, const char *arch,
                                bool with_kernel, struct release_files *ret, struct err *err);
/* Without a public key, tells the user that the signature was not checked. */
void release_files_note_unchecked_signature(const struct release_source *source);
void release_files_fini(struct release_files *r);
#define auto_release __attribute__((cleanup(release_files_fini)))

#endif

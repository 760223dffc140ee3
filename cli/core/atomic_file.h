// SPDX-License-Identifier: Apache-2.0
/* Atomic output files: writes to a temporary file and renames it on success. Pipes and devices are written directly. */
#ifndef ORLOP_CLI_CORE_ATOMIC_FILE_H
#define ORLOP_CLI_CORE_ATOMIC_FILE_H

#include <sys/types.h>

#include "proto/base/err.h"

struct atomic_file {
    int fd;
    const char *path; /* borrowed */
    char *part;       /* temporary name; NULL: writing to PATH */
    bool over;        /* overwriting in place */
};

/* MODE: of a new file. */
must_use int atomic_file_open(struct atomic_file *f, const char *path, mode_t mode,
                              struct err *err);
/* The same, but overwrites the user's own file, or own symlink's target, in place. */
must_use int atomic_file_open_in_place(struct atomic_file *f, const char *path, struct err *err);
/* Commits the file if R is 0; otherwise deletes the temporary file. Returns R or a new error. */
must_use int atomic_file_end(struct atomic_file *f, int r, struct err *err);

#endif

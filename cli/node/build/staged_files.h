// SPDX-License-Identifier: Apache-2.0
/* Buildah lacks symbolic modes for `--chmod`, and `--exclude` for a stage or an image. The translator copies such a source to
 * an extra stage, where an internal step (step.h) edits the files. The COPY then reads that stage, so that no layer of the image
 * contains an excluded file. */
#ifndef ORLOP_CLI_BUILD_STAGED_FILES_H
#define ORLOP_CLI_BUILD_STAGED_FILES_H

#include <sys/types.h>

#include "proto/base/err.h"
#include "proto/base/str.h"

#define STAGED_DIR "staged"
#define STAGED_ONLY_FILE "--exclude matches the only file to copy; remove the option or the source"

/* Applies TEXT, such as "u=rwX,go-w", to the st_mode *MODE, with no umask. False if TEXT is invalid. */
bool staged_mode_apply_symbolic(const char *text, mode_t *mode);

/* Edits the file or directory STAGED_DIR/NAME of ROOT, if it exists. The PATTERNS (ignore.h) are relative to it. MODE may be "". */
must_use int staged_files_exclude_and_chmod(int root, const char *name, const struct strv *patterns,
                                            const char *mode, struct err *err);

#endif

// SPDX-License-Identifier: Apache-2.0
/* Uploads a tar stream to the image store, with backpressure. */
#ifndef ORLOP_CLI_IMAGE_IMPORT_H
#define ORLOP_CLI_IMAGE_IMPORT_H

#include "cli/client/client.h"

enum import_print {
    IMPORT_PRINT_ALL,    /* progress, then name, digest and size */
    IMPORT_PRINT_DIGEST, /* nothing else */
    IMPORT_PRINT_LOADED, /* as `docker load` */
    IMPORT_PRINT_NOTHING,
};

/* SOURCE is a tar file, a directory or "-". NAME NULL keeps the archive's. Returns an exit code; errors are always
 * printed. */
must_use int image_import_run(struct client *c, const char *source, const char *name,
                              enum import_print says);
/* The same for an image that Orlop has built; prints only errors. RET_NO_SPACE may be NULL; it is set if the node's disk
 * had no room. */
enum { IMPORT_DIGEST_MAX = 72 };
must_use int image_import_built_result(struct client *c, char *source, const char *name,
                                       char ret_digest[static IMPORT_DIGEST_MAX],
                                       bool *ret_no_space);

/* Starts tar, and returns the pipe from which its archive of DIR is read, or a negative errno. The caller reaps *RET_TAR. */
must_use int image_import_pack_directory(const char *dir, pid_t *ret_tar);

/* Waits until NAME resolves to DIGEST: the scheduler records a name after it responds to an import or a tag, and until
 * then the name can mean another node's older image. Returns an exit code. */
must_use int image_await_name(struct client *c, const char *name, const char *digest);

#endif

// SPDX-License-Identifier: Apache-2.0
/* cli/images/image_import.h - one tar stream into the image store, no faster than that takes it. */
#ifndef ORLOP_CLI_IMAGE_IMPORT_H
#define ORLOP_CLI_IMAGE_IMPORT_H

#include "cli/link/client.h"

enum import_says {
    IMPORT_SAYS_ALL,    /* progress, then name, digest and size */
    IMPORT_SAYS_DIGEST, /* nothing else */
    IMPORT_SAYS_LOADED, /* as `docker load` */
    IMPORT_SAYS_NOTHING,
};

/* SOURCE: tar file, directory, "-". NAME NULL: the archive's own. An exit code; a failure is said in any case. */
must_use int image_import_run(struct client *c, char *source, char *name, enum import_says says);

#endif

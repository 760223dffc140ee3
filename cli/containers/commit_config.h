// SPDX-License-Identifier: Apache-2.0
/* cli/containers/commit_config.h - what an image says of a container that it is made of.
 *
 * Thread   one.
 */
#ifndef ORLOP_CLI_COMMIT_CONFIG_H
#define ORLOP_CLI_COMMIT_CONFIG_H

#include <jansson.h>

#include "cli/link/client.h"

/* The config of FROM's image, with what its service says over it, then CHANGES, lines of a Dockerfile; without
 * `rootfs`. *RET is the caller's. 0 or an exit code. */
must_use int commit_config(struct client *c, const Orlop__TaskInspectAnswer *from,
                           const struct strv *changes, const char *author, const char *message,
                           struct arena *a, json_t **ret);
/* The same without I/O, of IMAGE and SPEC. NULL: *RET_WRONG is the change that is none. */
json_t *commit_config_of(const Orlop__ImageInfo *image, const Orlop__Service *spec,
                         const struct strv *changes, const char *author, const char *message,
                         const char **ret_wrong);
/* One of them. False: it is none that an image can have. */
must_use bool commit_change(json_t *config, const char *line);

#endif

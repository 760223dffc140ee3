// SPDX-License-Identifier: Apache-2.0
/* Builds the config of an image that is committed from a container. */
#ifndef ORLOP_CLI_OPERATIONS_CONTAINERS_COMMIT_CONFIG_H
#define ORLOP_CLI_OPERATIONS_CONTAINERS_COMMIT_CONFIG_H

#include <jansson.h>

#include "cli/client/client.h"

/* Merges the config of FROM's image, its service's settings and CHANGES (Dockerfile instructions), omitting
 * `rootfs`. The caller owns *RET. Returns 0 or an exit code. */
must_use int commit_config(struct client *c, const Orlop__TaskInspectAnswer *from,
                           const struct strv *changes, const char *author, const char *message,
                           struct arena *a, json_t **ret);
/* The same without I/O. On NULL, *RET_WRONG is the invalid change. */
json_t *commit_build_image_config(const Orlop__ImageInfo *image, const Orlop__Service *spec,
                                  const struct strv *changes, const char *author,
                                  const char *message, const char **ret_wrong);
/* Applies one change. Returns false if it is invalid or unsupported. */
must_use bool commit_apply_instruction(json_t *config, const char *line);

#endif

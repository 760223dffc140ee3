// SPDX-License-Identifier: Apache-2.0
/* Renders images in Docker's JSON formats, so that existing templates work. */
#ifndef ORLOP_CLI_DOCKER_IMAGE_H
#define ORLOP_CLI_DOCKER_IMAGE_H

#include <jansson.h>

#include "api.pb-c.h"
#include "proto/base/err.h"

enum { DOCKER_IMAGE_VALUES_MAX = 32768 };

/* Call before parsing M's config: a two-byte value can need 1 kB of memory. Fails with -EFBIG. */
must_use int docker_image_check_config_size(const Orlop__ImageInfo *m, struct err *err);
/* Returns a new object for {{.Id}}, {{.RepoTags}}, {{.Config.Labels}}, ... M comes from IMAGE_INSPECT. */
json_t *docker_image_inspect(const Orlop__ImageInfo *m);
json_t *docker_image_inspect_full(const Orlop__ImageInfo *m); /* adds the API-only fields */
json_t *docker_image_list_entry(const Orlop__ImageInfo *m);
/* As `docker system df` lists them. USERS: a digest -> how many containers have it. */
json_t *docker_images_with_disk_usage(const Orlop__ImageListAnswer *all,
                                      const Orlop__ImageUsageAnswer *usage, const json_t *users);

json_t *docker_image_labels(const Orlop__ImageInfo *m);
/* The history, newest first. `Size` is -1 for one of several layers, whose sizes are not recorded. */
json_t *docker_image_history(const Orlop__ImageInfo *m);

#endif

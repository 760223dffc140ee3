// SPDX-License-Identifier: Apache-2.0
/* cli/docker/image.h - an image as `docker image inspect` has it, for templates that people have. [any] */
#ifndef ORLOP_CLI_DOCKER_IMAGE_H
#define ORLOP_CLI_DOCKER_IMAGE_H

#include <jansson.h>

#include "api.pb-c.h"
#include "runtime/base/err.h"

enum { DOCKER_IMAGE_VALUES_MAX = 32768 };

/* Before M's config is parsed: a value of two bytes takes up to a thousand on its way into an answer. -EFBIG. */
must_use int docker_image_admit(const Orlop__ImageInfo *m, struct err *err);
/* An object, which is the caller's: {{.Id}}, {{.RepoTags}}, {{.Config.Labels}}, ... M is of IMAGE_INSPECT. */
json_t *docker_image(const Orlop__ImageInfo *m);
/* The same in a list. */
json_t *docker_whole_image(const Orlop__ImageInfo *m); /* with what Docker's API says beside it */
json_t *docker_listed_image(const Orlop__ImageInfo *m);
/* As `docker system df` lists them. USERS: a digest -> how many containers have it. */
json_t *docker_measured_images(const Orlop__ImageListAnswer *all,
                               const Orlop__ImageUsageAnswer *usage, const json_t *users);

json_t *docker_image_labels(const Orlop__ImageInfo *m);
/* Its steps, the newest first. `Size` is -1 where a step has made one of several layers: nobody has kept theirs. */
json_t *docker_image_history(const Orlop__ImageInfo *m);

#endif

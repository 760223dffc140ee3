// SPDX-License-Identifier: Apache-2.0
/* Verifies an image config against the image's digest. No I/O. */
#ifndef ORLOP_SCHEDULER_FEATURES_IMAGES_IMAGE_VERIFY_H
#define ORLOP_SCHEDULER_FEATURES_IMAGES_IMAGE_VERIFY_H

#include "api.pb-c.h"

/* M's manifest has M's digest, and names M's config_json as its config. */
bool image_verify_config(const Orlop__ImageInfo *m);

#endif

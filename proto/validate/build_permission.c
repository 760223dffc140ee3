// SPDX-License-Identifier: Apache-2.0
#include "build_permission.h"

#include <errno.h>

#include "proto/base/image_name.h"
#include "proto/base/mem.h"

int build_permission_check(const Orlop__BuildPermission *m, struct err *why) {
    if (m && m->n_base_images > BUILD_PERMISSION_IMAGES_MAX)
        return err_say(why, -EINVAL, "at most %d base images can be allowed",
                       BUILD_PERMISSION_IMAGES_MAX);

    for (size_t i = 0; m && i < m->n_base_images; i++) {
        auto_free char *full = NULL;
        if (image_name_parse(m->base_images[i], &full, NULL, NULL) < 0 ||
            image_name_is_digest(full))
            return err_say(why, -EINVAL,
                           "a base image is allowed by its name, such as base:1, without a digest");
    }
    return 0;
}

// SPDX-License-Identifier: Apache-2.0
#include "built_image.h"

#include <inttypes.h>
#include <string.h>

#include "proto/base/image_name.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

char *built_image_stored_name(const char *app, const char *name) {
    auto_free char *full = NULL;
    if (image_name_parse(name, &full, NULL, NULL) < 0 || image_name_is_digest(full)) return NULL;

    const char *last = strrchr(full, '/') + 1;
    auto_free char *stored =
        mem_printf(BUILT_IMAGE_PREFIX "%016" PRIx64 "/%.*s:%s", str_hash(full, strlen(full)),
                   (int) strcspn(last, ":"), last, app);
    char *checked = NULL;
    return stored && image_name_parse(stored, &checked, NULL, NULL) == 0 ? checked : NULL;
}

bool built_image_is_of(const char *full, const char *app) {
    const char *colon = str_starts(full, BUILT_IMAGE_PREFIX) ? strrchr(full, ':') : NULL;
    return colon && str_eq(colon + 1, app);
}

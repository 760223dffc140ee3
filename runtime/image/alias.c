// SPDX-License-Identifier: Apache-2.0
#include "runtime/image/alias.h"

#include <string.h>

const struct image_entry *image__find_by_repo_digest(const struct image_index *x, const char *hex) {
    static const char digest[] = "@sha256:";
    for (size_t i = 0; i < x->n; i++) {
        const char *at = x->v[i].name ? strchr(x->v[i].name, '@') : NULL;
        if (at && str_starts(at, digest) && str_eq(at + sizeof digest - 1, hex)) return &x->v[i];
    }
    return NULL;
}

void image__known_registry_digest(const struct image_index *x, const char *full,
                                  char ret_hex[static IMAGE_HEX_MAX]) {
    const struct image_entry *e = image__index_by_name(x, full);
    const char *colon = strrchr(full, ':');
    size_t repository = colon ? (size_t) (colon - full) : strlen(full);
    *ret_hex = 0;
    if (!e) return;
    memcpy(ret_hex, e->hex, IMAGE_HEX_MAX);
    for (size_t i = 0; i < x->n; i++) {
        const char *name = x->v[i].name;
        if (!name || !str_eq(x->v[i].hex, e->hex) || strncmp(name, full, repository) != 0 ||
            !str_starts(name + repository, "@sha256:"))
            continue;
        const char *hex = name + repository + strlen("@sha256:");
        if (strlen(hex) == IMAGE_HEX_LEN) memcpy(ret_hex, hex, IMAGE_HEX_MAX);
    }
}

// SPDX-License-Identifier: Apache-2.0
#include "runtime/image/archive/nested.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"

/* Writes the top-level directory of all members with a trailing "/", or "" if they differ. Ignores
 * the "._" files that macOS's tar adds. */
static void common_directory(const struct image_bundle *b,
                             char ret[static IMAGE_NAME_BYTES_MAX + 2]) {
    const char *name;
    *ret = 0;
    for (size_t i = 0; map_next(&b->members, &i, &name, NULL);) {
        size_t n = strcspn(name, "/") + 1;
        if (str_starts(name, "._")) continue;
        bool same = !*ret || (strlen(ret) == n && strncmp(ret, name, n) == 0);
        if (!name[n - 1] || n > IMAGE_NAME_BYTES_MAX + 1 || !same) {
            *ret = 0;
            return;
        }
        (void) snprintf(ret, IMAGE_NAME_BYTES_MAX + 2, "%.*s", (int) n, name);
    }
}

static bool has_member(const struct image_bundle *b, const char *directory, const char *name) {
    char path[IMAGE_NAME_BYTES_MAX + 32];
    (void) snprintf(path, sizeof path, "%s%s", directory, name);
    return image__bundle_has(b, path);
}

static bool has_tar_extension(const char *name) {
    static const char *const ends[] = {".tar",    ".tgz",     ".tar.gz",
                                       ".tar.xz", ".tar.zst", ".tar.bz2"};
    for (size_t i = 0; i < array_len(ends); i++)
        if (str_ends(name, ends[i])) return true;
    return false;
}

int image__reject_nested_or_legacy(const struct image_bundle *b, struct err *err) {
    char directory[IMAGE_NAME_BYTES_MAX + 2];
    const char *name;
    size_t i = 0;
    if (b->overflow) return 0;
    if (image__bundle_has(b, "repositories") && !image__bundle_has(b, "etc/passwd"))
        return err_set(err, -EINVAL,
                       "it was written by a Docker before 1.10: load and save it with a later one");
    common_directory(b, directory);
    if (*directory &&
        (has_member(b, directory, "index.json") || has_member(b, directory, "manifest.json")))
        return err_set(err, -EINVAL,
                       "the image is nested in \"%.120s\": import only that directory", directory);
    if (map_len(&b->members) == 1 && map_next(&b->members, &i, &name, NULL) &&
        has_tar_extension(name))
        return err_set(err, -EINVAL, "the archive contains another archive: import only \"%.120s\"",
                       name);
    return 0;
}

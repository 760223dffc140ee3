// SPDX-License-Identifier: Apache-2.0
/* Compares paths as text, without resolving symlinks. The functions are pure. */
#ifndef ORLOP_PROTO_BASE_SUBPATH_H
#define ORLOP_PROTO_BASE_SUBPATH_H

#include <string.h>

/* PATH relative to DIR: "" if they are equal, NULL if PATH is outside DIR. */
static inline const char *subpath_of(const char *path, const char *dir) {
    size_t len = strlen(dir);
    if (!len || strncmp(path, dir, len) != 0) return NULL;
    if (!path[len] || dir[len - 1] == '/') return path + len;
    return path[len] == '/' ? path + len + 1 : NULL;
}

/* PATH is relative, and none of its components is empty, "." or "..". */
static inline bool subpath_is_clean(const char *path) {
    for (;;) {
        size_t len = strcspn(path, "/");
        if (len <= 2 && strspn(path, ".") == len) return false;
        if (!path[len]) return true;
        path += len + 1;
    }
}

/* The same for an absolute path other than "/". */
static inline bool subpath_is_clean_absolute(const char *path) {
    return *path == '/' && subpath_is_clean(path + 1);
}

#endif

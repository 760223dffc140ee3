// SPDX-License-Identifier: Apache-2.0
#include "owner.h"

#include <errno.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/str.h"

bool owner_is_trusted(uid_t owner) {
    const char *sudo = getenv("SUDO_UID");
    uint32_t sudo_uid;
    return owner == 0 || owner == geteuid() ||
           (sudo && str_to_u32(sudo, UINT32_MAX - 1, &sudo_uid) == 0 && owner == sudo_uid);
}

int owner_check_not_planted(const char *path) {
    char copy[PATH_MAX];
    struct stat st, dir;
    if (lstat(path, &st) < 0) return -ENOENT;
    snprintf(copy, sizeof copy, "%s", path); /* fits, because lstat accepted it */
    bool planted = !owner_is_trusted(st.st_uid) && stat(dirname(copy), &dir) == 0 &&
                   (dir.st_mode & S_ISVTX) && (dir.st_mode & S_IWOTH) && dir.st_uid != st.st_uid;
    return planted ? -EPERM : 0;
}

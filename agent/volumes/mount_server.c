// SPDX-License-Identifier: Apache-2.0
#include "agent/volumes/mount_server.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/platform/mountinfo.h"

enum { MOUNTINFO_MAX = 16 << 20 };

static bool parse_server(const char *source, char ret[static MOUNT_SERVER_MAX]) {
    const char *from = source, *end = strstr(source, ":/");
    if (str_starts(source, "//")) {
        from = source + 2;
        end = from + strcspn(from, "/");
    }
    if (!end || end == from || (from == source && *source == '/')) return false;
    snprintf(ret, MOUNT_SERVER_MAX, "%.*s", (int) (end - from), from);
    return true;
}

/* Finds the server of the mount that contains PATH: the longest matching mount point, and the
 * latest among equals. */
static bool server_of_mount(const char *path, char *mounts, char ret[static MOUNT_SERVER_MAX]) {
    size_t longest = 0;
    bool found = false;
    for (struct mountinfo m; mountinfo_next(&mounts, &m);) {
        size_t n = str_eq(m.point, "/") ? 0 : strlen(m.point);
        if (n < longest || strncmp(path, m.point, n) != 0 || (path[n] && path[n] != '/')) continue;
        longest = n;
        found = parse_server(m.source, ret);
    }
    return found;
}

bool mount_server(const struct mount_how *how, char *mounts, char ret[static MOUNT_SERVER_MAX]) {
    if (!*how->type) return server_of_mount(how->source, mounts, ret);
    for (const char *o = how->options; *o; o += strcspn(o, ","), o += *o == ',') {
        if (!str_starts(o, "addr=")) continue;
        snprintf(ret, MOUNT_SERVER_MAX, "%.*s", (int) strcspn(o + 5, ","), o + 5);
        return *ret != 0;
    }
    return parse_server(how->source, ret);
}

void mount_server_format_hang_error(const struct mount_how *how, const char *volume,
                                    char ret[static ERR_TEXT_MAX]) {
    char server[MOUNT_SERVER_MAX];
    auto_free char *mounts = NULL;
    const char *source = how->source;
    int r = fd_read_file(AT_FDCWD, "/proc/self/mountinfo", MOUNTINFO_MAX, &mounts, NULL);
    bool known = mount_server(how, r < 0 ? (char[]){""} : mounts, server);
    if (known && volume)
        snprintf(ret, ERR_TEXT_MAX, "the server %s of volume %.60s is not responding", server,
                 volume);
    else if (known)
        snprintf(ret, ERR_TEXT_MAX, "the server %s of %.60s is not responding", server, source);
    else if (volume)
        snprintf(ret, ERR_TEXT_MAX, "%.100s of volume %.80s is not responding", source, volume);
    else
        snprintf(ret, ERR_TEXT_MAX, "%.180s is not responding", source);
}

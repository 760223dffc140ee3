// SPDX-License-Identifier: Apache-2.0
#include "state_reset.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

static const struct {
    const char *who, *file, *store;
    const char *key; /* key file to delete, as the old node record may still list it; or NULL */
} parts[] = {
    {"scheduler", "fresh-scheduler", "raft", NULL},
    {"agent", "fresh-agent", "agent", "cluster/wireguard.key"},
};

int state_reset_write_markers(const char *path, struct err *err) {
    int r = fd_mkdirs(AT_FDCWD, path, 0700);
    if (r < 0) return err_set(err, r, "cannot create %s", path);
    auto_fd int dir = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (dir < 0) return err_set(err, -errno, "cannot open %s", path);
    for (size_t i = 0; i < array_len(parts) && !r; i++)
        r = fd_replace_file(dir, parts[i].file, "", 0, 0600);
    return r < 0 ? err_set(err, r, "cannot write to %s", path) : 0;
}

int state_reset_apply(const struct paths *p, const char *who, struct err *err) {
    auto_fd int state = open(p->state, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (state < 0) return err_set(err, -errno, "cannot open %s", p->state);
    for (size_t i = 0; i < array_len(parts); i++) {
        char mark[64];
        snprintf(mark, sizeof mark, "cluster/%s", parts[i].file);
        if (!str_eq(parts[i].who, who) || faccessat(state, mark, F_OK, 0) < 0) continue;
        int r = fd_remove_tree(state, parts[i].store);
        if (r == 0 && parts[i].key && unlinkat(state, parts[i].key, 0) < 0 && errno != ENOENT)
            r = -errno;
        if (r == 0 && (fsync(state) < 0 || unlinkat(state, mark, 0) < 0)) r = -errno;
        if (r < 0) return err_set(err, r, "cannot discard %s/%s", p->state, parts[i].store);
    }
    return 0;
}

// SPDX-License-Identifier: Apache-2.0
#include <fcntl.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/platform/os.h"
#include "proto/platform/sys.h"
#include "tree.h"

const char *tree_base_name(const char *path, char buf[static TREE_NAME_MAX]) {
    size_t len = strlen(path);
    while (len > 0 && path[len - 1] == '/') len--;
    size_t at = len;
    while (at > 0 && path[at - 1] != '/') at--;
    snprintf(buf, TREE_NAME_MAX, "%.*s", (int) (len - at), path + at);
    return !*buf || str_eq(buf, "..") ? "." : buf;
}

static int pack_path_to_tar(const struct tree_copy *c, int root, int tar, size_t *ret_left_out,
                            struct err *err) {
    char name[TREE_NAME_MAX];
    bool itself = !c->follow && !str_ends(c->path, "/");
    auto_fd int top =
        sys_open_in_root(root, c->path, OS_OPEN_HANDLE | O_CLOEXEC | (itself ? O_NOFOLLOW : 0), 0);
    if (top < 0) return err_set(err, top, "cannot open %s", c->path);
    const struct tree_pack how = {.top = top,
                                  .name = c->name ? c->name : tree_base_name(c->path, name),
                                  .one_mount = c->one_mount,
                                  .out = tar,
                                  .first_id = c->first_id};
    return tree_pack(&how, ret_left_out, err);
}

int tree_copy(const struct tree_copy *c, int root, int tar, size_t *ret_left_out, struct err *err) {
    if (!c->write) return pack_path_to_tar(c, root, tar, ret_left_out, err);
    const struct tree_unpack how = {.in = tar,
                                    .root = root,
                                    .to = c->path,
                                    .into = c->into,
                                    .changes = c->changes,
                                    .disks_only = c->disks_only,
                                    .owners = c->owners,
                                    .first_id = c->first_id};
    return tree_unpack(&how, ret_left_out, err);
}

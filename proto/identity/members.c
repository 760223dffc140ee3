// SPDX-License-Identifier: Apache-2.0
#include "members.h"

#include <errno.h>
#include <fcntl.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/os.h"

enum { FILE_MAX = 64 << 10 };

int members_load(const char *path, struct arena *a, const Orlop__Members **ret, struct err *err) {
    auto_fd int dir = open(path, OS_OPEN_HANDLE | O_DIRECTORY | O_CLOEXEC);
    if (dir < 0) return err_set(err, -errno, "cannot open %s", path);
    auto_free char *data = NULL;
    size_t n;
    int r = fd_read_file(dir, "members", FILE_MAX, &data, &n);
    if (r < 0) return err_set(err, r, "cannot read %s/members", path);
    *ret = arena_unpack(a, &orlop__members__descriptor, data, n);
    return *ret ? 0 : err_say(err, -EBADMSG, "%s/members is damaged", path);
}

int members_save(const char *path, const Orlop__Members *m, struct err *err) {
    size_t n;
    auto_free uint8_t *data = pb_pack(&m->base, &n);
    if (!data) return err_set(err, -ENOMEM, "cannot write %s/members", path);
    int r = fd_mkdirs(AT_FDCWD, path, 0700);
    if (r < 0) return err_set(err, r, "cannot create %s", path);
    auto_fd int dir = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (dir < 0) return err_set(err, -errno, "cannot open %s", path);
    r = fd_replace_file(dir, "members", data, n, 0600);
    return r < 0 ? err_set(err, r, "cannot write %s/members", path) : 0;
}

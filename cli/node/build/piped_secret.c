// SPDX-License-Identifier: Apache-2.0
#include "piped_secret.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/core/cli.h"
#include "cli/images/files.h"
#include "proto/base/fd.h"
#include "proto/base/hex.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

#define FOLDER "/.piped"

/* In the memfd, before each secret. */
struct head {
    char name[PIPED_SECRET_NAME];
    size_t size;
};

/* --- outside the sandbox ---------------------------------------------------------------------- */

int piped_secret_add(int all, const char *path, char ret[static PIPED_SECRET_NAME + 1]) {
    unsigned char random[PIPED_SECRET_NAME / 2];
    const char *data;
    size_t size;
    int r = files_read_secret(path, &data, &size);
    if (r < 0) return r;
    ensure(getrandom(random, sizeof random, 0) == (ssize_t) sizeof random);
    hex_encode(random, sizeof random, ret);
    struct head h = {.size = size};
    memcpy(h.name, ret, PIPED_SECRET_NAME);
    r = fd_write_all(all, &h, sizeof h);
    return r < 0 ? r : fd_write_all(all, data, size);
}

/* --- in the sandbox --------------------------------------------------------------------------- */

int piped_secret_unpack(int all, struct err *err) {
    struct head h;
    int r = lseek(all, 0, SEEK_SET) < 0 ? err_set(err, -errno, "cannot read the secrets") : 0;
    while (r == 0 && fd_read_full(all, &h, sizeof h) == (ssize_t) sizeof h) {
        auto_free char *data = need(mem_alloc(h.size + 1));
        if (fd_read_full(all, data, h.size) != (ssize_t) h.size)
            return err_set(err, -EIO, "cannot read the secrets");
        r = files_write_in_dir(FOLDER, data, h.size, err, "%.*s", PIPED_SECRET_NAME, h.name);
    }
    return r;
}

int piped_secret_resolve_placeholder(const char *source, char **ret, struct err *err) {
    auto_free char *name = NULL, *data = NULL;
    struct stat st;
    size_t n;
    if (*source != '/' || stat(source, &st) < 0 || !S_ISREG(st.st_mode) ||
        st.st_size != PIPED_SECRET_NAME ||
        fd_read_file(AT_FDCWD, source, PIPED_SECRET_NAME, &name, NULL) < 0 ||
        strspn(name, "0123456789abcdef") != PIPED_SECRET_NAME)
        return 0;
    auto_free char *path = need(mem_printf(FOLDER "/%s", name)),
                   *copy = need(mem_strdup(FOLDER "/XXXXXX"));
    int r = fd_read_file(AT_FDCWD, path, PIPED_SECRET_MAX, &data, &n);
    if (r == -ENOENT) return 0;
    auto_fd int fd = mkostemp(copy, O_CLOEXEC);
    if (r == 0) r = fd < 0 ? -errno : fd_write_all(fd, data, n);
    if (r == 0 && (fchown(fd, st.st_uid, st.st_gid) < 0 || fchmod(fd, st.st_mode & 0777) < 0))
        r = -errno;
    if (r < 0) return err_set(err, r, "cannot pass a secret to the build step");
    *ret = steal_ptr(&copy);
    return 0;
}

int piped_secret_symlink_to_tmpfs(const char *path, struct err *err) {
    char to[] = FOLDER "/XXXXXX";
    auto_fd int fd = mkostemp(to, O_CLOEXEC);
    if (fd < 0 && errno == ENOENT) return 0;
    if (fd >= 0 && unlink(path) == 0 && symlink(to, path) == 0) return 0;
    return err_set(err, -errno, "cannot keep %s in memory", path);
}

// SPDX-License-Identifier: Apache-2.0
#include "runtime/linux/machine_id.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/os.h"
#include "proto/platform/sys.h"

int machine_id_make(char ret[static MACHINE_ID_DIGITS + 1]) {
    unsigned long long v[2];
    if (getrandom(v, sizeof v, 0) < 0) return -errno;
    snprintf(ret, MACHINE_ID_DIGITS + 1, "%016llx%016llx", v[0], v[1]);
    return 0;
}

/* The root is untrusted, so this checks for a regular file before opening it for I/O. */
static int replace_id_in(int root, const char *path, const char *id) {
    char had[MACHINE_ID_DIGITS + 1] = "";
    struct stat st;
    auto_fd int named = sys_open_in_root(root, path, O_PATH | O_CLOEXEC, 0);
    if (named < 0) return named == -ENOENT || named == -ENOTDIR || named == -ELOOP ? 0 : named;
    if (fstat(named, &st) < 0) return -errno;
    if (!S_ISREG(st.st_mode) || st.st_size < MACHINE_ID_DIGITS ||
        st.st_size > MACHINE_ID_DIGITS + 1)
        return 0;
    auto_fd int fd = os_reopen(named, O_RDWR);
    ssize_t n = fd < 0 ? fd : fd_read_full(fd, had, MACHINE_ID_DIGITS);
    if (n < 0) return (int) n;
    if (strspn(had, "0123456789abcdefABCDEF") != MACHINE_ID_DIGITS || !strcmp(had, id)) return 0;
    int r = lseek(fd, 0, SEEK_SET) < 0 ? -errno : fd_write_all(fd, id, MACHINE_ID_DIGITS);
    return r == 0 && fsync(fd) < 0 ? -errno : r;
}

int machine_id_replace(int root, const char *id, struct err *err) {
    static const char *const paths[] = {"etc/machine-id", "var/lib/dbus/machine-id"};
    if (strlen(id) != MACHINE_ID_DIGITS)
        return err_say(err, -EINVAL, "invalid machine-id: it must have 32 digits");
    for (size_t i = 0; i < array_len(paths); i++) {
        int r = replace_id_in(root, paths[i], id);
        if (r < 0) return err_set(err, r, "cannot write /%s", paths[i]);
    }
    return 0;
}

// SPDX-License-Identifier: Apache-2.0
#include "devices.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <stdio.h>
#include <string.h>
#include <sys/vfs.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "runtime/container/cgroup_ops.h"

#define TOP "/sys/fs/cgroup" /* OCI runtimes hard-code this path */

enum { TEXT_MAX = 1 << 16 };

static bool is_in_user_namespace(void) {
    auto_free char *map = NULL;
    return fd_read_file(AT_FDCWD, "/proc/self/uid_map", TEXT_MAX, &map, NULL) == 0 &&
           !strstr(map, " 4294967295\n");
}

/* TEXT has lines of "NUMBER:CONTROLLERS:PATH", and is modified. */
static const char *cgroup_path_in(char *text, bool v2) {
    for (char *line; (line = strsep(&text, "\n")) != NULL;) {
        (void) strsep(&line, ":");
        const char *controllers = strsep(&line, ":");
        if (line && (v2 ? !*controllers : strstr(controllers, "devices") != NULL)) return line;
    }
    return NULL;
}

/* Inside a container, only a subtree of the hierarchy may be mounted, so this tries ever shorter
 * suffixes of PATH. */
static int open_cgroup_by_path_suffix(const char *tree, const char *path, const char *name) {
    for (; path && *path && strstr(path, name); path = strchr(path + 1, '/')) {
        auto_free char *whole = mem_printf("%s%s", tree, path);
        if (!whole) return -ENOMEM;
        int fd = open(whole, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (fd >= 0) return fd;
        if (errno != ENOENT) return -errno;
    }
    return -ENOENT;
}

int confine_to_default_devices(pid_t pid, const char *name, struct err *err) {
    auto_free char *text = NULL;
    char file[32];
    struct statfs fs;
    /* A user namespace cannot set device rules, nor open device nodes on file systems that it
     * mounted. */
    if (is_in_user_namespace()) return 0;
    snprintf(file, sizeof file, "/proc/%d/cgroup", (int) pid);
    int r = fd_read_file(AT_FDCWD, file, TEXT_MAX, &text, NULL);
    if (r < 0) return err_set(err, r, "cannot read %s", file);
    bool v2 = statfs(TOP, &fs) == 0 && fs.f_type == CGROUP2_SUPER_MAGIC;
    auto_fd int dir =
        open_cgroup_by_path_suffix(v2 ? TOP : TOP "/devices", cgroup_path_in(text, v2), name);
    if (dir < 0) return err_set(err, dir, "cannot open the cgroup of %s", name);
    /* On v2 the runtime's BPF program stays attached, and both programs must allow an access. */
    return v2 ? cgroup__bpf_devices(dir, NULL, 0, err) : cgroup__v1_devices(dir, NULL, 0, err);
}

// SPDX-License-Identifier: Apache-2.0
/* The helper enters the user namespace and waits for its ID maps, which only a process outside can write. Then it
 * creates the other namespaces, whose files in /proc and /sys get their owner from these maps. */
#include "runtime/mount/namespaces.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/mount.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/platform/helper.h"
#include "proto/platform/sys.h"
#include "runtime/linux/userns.h"

struct step {
    uint32_t first; /* becomes the effective user and group; 0: no change */
    int flags;      /* for unshare(2), or for setns(2) if a descriptor comes along */
};

int namespaces_serve(int control) {
    struct step s;
    int shared;
    while (helper_recv(control, &s, sizeof s, &shared) > 0) {
        /* The kernel charges the namespace's signals, inotify instances and message queues to its owner. */
        if (s.first) userns_act_as(s.first);
        int r = (shared >= 0 ? setns(shared, s.flags) : unshare(s.flags)) < 0 ? -errno : 0;
        if (helper_send(control, &r, sizeof r, -1) < 0) return 1;
    }
    return 0;
}

static int call(const struct helper *h, struct step s, int shared) {
    auto_fd int none = -1;
    int result = 0, r = helper_send(h->control, &s, sizeof s, shared < 0 ? -1 : shared);
    if (r == 0) r = helper_recv(h->control, &result, sizeof result, &none);
    return r > 0 ? result : r < 0 ? r : -EIO;
}

static int write_maps(int proc, uint32_t first) {
    char map[40];
    snprintf(map, sizeof map, "0 %u %d", first, USERNS_IDS);
    int r = fd_write_file(proc, "uid_map", map);
    return r < 0 ? r : fd_write_file(proc, "gid_map", map);
}

static int run_steps(const struct helper *h, uint32_t first, int shared, int *fds, size_t n) {
    static const char *const links[NAMESPACES] = {"ns/user", "ns/net", "ns/ipc", "ns/uts"};
    const struct step others = {.flags = CLONE_NEWNET | CLONE_NEWIPC | CLONE_NEWUTS};
    char path[32];
    snprintf(path, sizeof path, "/proc/%d", (int) h->pid);
    auto_fd int proc = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
    int r = proc < 0 ? -errno : call(h, (struct step){first, CLONE_NEWUSER}, shared);
    if (r == 0 && shared < 0) r = write_maps(proc, first);
    if (r == 0 && n > 1) r = call(h, others, -1);
    for (size_t i = 0; r == 0 && i < n; i++)
        if ((fds[i] = openat(proc, links[i], O_RDONLY | O_CLOEXEC)) < 0) r = -errno;
    return r;
}

/* The first N kinds of namespace. */
static int create(uint32_t first, int shared, int *fds, size_t n, struct err *err) {
    struct helper h;
    for (size_t i = 0; i < n; i++) fds[i] = -1;
    int r = helper_start(&h, (const char *const[]){"orlop-mount", "namespaces", NULL}, -1, err);
    if (r < 0) return r;
    r = run_steps(&h, first, shared, fds, n);
    (void) helper_stop(&h, SIGKILL);
    for (size_t i = 0; r < 0 && i < n; i++) fd_close(&fds[i]);
    if (r == -ENOSPC)
        return err_say(err, r,
                       "cannot create a user namespace: raise the sysctl user.max_user_namespaces");
    return r < 0 ? err_set(err, r, "cannot create a user namespace") : 0;
}

int namespaces_create(uint32_t first, int shared, int ret[static NAMESPACES], struct err *err) {
    return create(first, shared, ret, NAMESPACES, err);
}

int namespaces_probe(const char *directory, struct err *err) {
    struct utsname u;
    auto_fd int user = -1;
    if (uname(&u) < 0 || strverscmp(u.release, "5.19") < 0)
        return err_say(err, -EOPNOTSUPP, "id-mapped overlay layers need Linux 5.19 or later");
    int r = create(USERNS_BASE, -1, &user, 1, err);
    if (r < 0) return r;
    auto_fd int clone = sys_open_tree(AT_FDCWD, directory, OPEN_TREE_CLONE);
    if (clone < 0) return err_set(err, clone, "cannot clone the mount of %s", directory);
    r = userns_map_mount(clone, user, err);
    return r < 0 ? err_wrap(err, r, "%s", directory) : 0;
}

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
#include "proto/platform/sys.h"
#include "runtime/linux/userns.h"

/* Each response is an errno, or 0 with a namespace. Returns whether the helper can continue. */
static bool send_namespace_fd(int control, int result, const char *path) {
    auto_fd int fd = result < 0 ? -1 : open(path, O_RDONLY | O_CLOEXEC);
    int code = fd < 0 ? -errno : 0;
    return helper_send(control, &code, sizeof code, fd) == 0 && code == 0;
}

int namespaces_serve(int control) {
    uint32_t first;
    char maps_written;
    int shared;
    if (helper_recv(control, &first, sizeof first, &shared) <= 0) return 2;
    /* The kernel charges the namespace's signals, inotify instances and message queues to its owner. */
    int r = userns_set_effective_ids(first);
    if (r < 0) return helper_send(control, &r, sizeof r, -1) < 0;
    int entered = shared >= 0 ? setns(shared, CLONE_NEWUSER) : unshare(CLONE_NEWUSER);
    bool ok = send_namespace_fd(control, entered, "/proc/self/ns/user") &&
              read(control, &maps_written, 1) == 1 &&
              send_namespace_fd(control, unshare(CLONE_NEWNET), "/proc/self/ns/net") &&
              send_namespace_fd(control, unshare(CLONE_NEWIPC), "/proc/self/ns/ipc") &&
              send_namespace_fd(control, unshare(CLONE_NEWUTS), "/proc/self/ns/uts");
    return !ok;
}

static int receive_namespace(const struct helper *h) {
    int code = 0, fd, r = helper_recv(h->control, &code, sizeof code, &fd);
    if (fd >= 0) return fd;
    return r < 0 ? r : code < 0 ? code : -EIO;
}

static int create_user_namespace(struct helper *h, uint32_t first, int shared, struct err *err) {
    int r = helper_start(h, (const char *const[]){"orlop-mount", "namespaces", NULL}, -1, err);
    if (r < 0) return r;
    r = helper_send(h->control, &first, sizeof first, shared);
    auto_fd int user = r < 0 ? r : receive_namespace(h);
    if (user == -ENOSPC)
        return err_say(err, user,
                       "cannot create a user namespace: raise the sysctl user.max_user_namespaces");
    r = user >= 0 && shared < 0 ? userns_write_id_maps(h->pid, first) : user;
    return r < 0 ? err_set(err, r, "cannot create a user namespace") : steal_fd(&user);
}

int namespaces_create_userns(struct helper *h, uint32_t first, int shared, struct err *err) {
    int user = create_user_namespace(h, first, shared, err);
    if (user >= 0 && helper_send(h->control, "", 1, -1) < 0)
        (void) kill(h->pid, SIGKILL); /* namespaces_receive_net_ipc_uts then fails */
    return user;
}

int namespaces_receive_net_ipc_uts(const struct helper *h, int ret[static NAMESPACES],
                                   struct err *err) {
    for (size_t i = 0; i < NAMESPACES; i++) {
        if ((ret[i] = receive_namespace(h)) >= 0) continue;
        for (size_t k = 0; k < i; k++) fd_close(&ret[k]);
        return err_set(err, ret[i], "cannot create the container's namespaces");
    }
    return 0;
}

int namespaces_check_idmap_support(const char *directory, struct err *err) {
    struct utsname u;
    struct helper h;
    if (uname(&u) < 0 || strverscmp(u.release, "5.19") < 0)
        return err_say(err, -EOPNOTSUPP, "id-mapped overlay layers need Linux 5.19 or later");
    auto_fd int user = create_user_namespace(&h, USERNS_BASE, -1, err);
    (void) helper_stop(&h, SIGKILL);
    if (user < 0) return user;
    auto_fd int clone = sys_open_tree(AT_FDCWD, directory, OPEN_TREE_CLONE);
    if (clone < 0) return err_set(err, clone, "cannot clone the mount of %s", directory);
    int r = userns_idmap_mount(clone, user, err);
    return r < 0 ? err_wrap(err, r, "%s", directory) : 0;
}

// SPDX-License-Identifier: Apache-2.0
#include "userns.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/mount.h>
#include <linux/nsfs.h>
#include <linux/securebits.h>
#include <stdio.h>
#include <sys/fsuid.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/sys.h"

int userns_open_outermost(int proc, uint32_t *ret_first) {
    auto_fd int below = -1;
    auto_fd int at = openat(proc, "ns/user", O_RDONLY | O_CLOEXEC);
    if (at < 0) return errno == ENOENT ? -ESRCH : -errno;
    for (int parent; (parent = ioctl(at, NS_GET_PARENT)) >= 0; at = parent) {
        fd_close(&below);
        below = at;
    }
    if (errno != EPERM) return -errno; /* EPERM: AT is the caller's own namespace */
    uid_t owner = 0;
    if (below >= 0 && ioctl(below, NS_GET_OWNER_UID, &owner) < 0) return -errno;
    if (!owner || userns_range_of(owner) != owner) return -ENODATA;
    *ret_first = owner;
    return steal_fd(&below);
}

int userns_write_id_maps(pid_t pid, uint32_t first) {
    char path[32], map[40];
    snprintf(path, sizeof path, "/proc/%d", (int) pid);
    auto_fd int proc = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (proc < 0) return -errno;
    snprintf(map, sizeof map, "0 %u %d", first, USERNS_IDS);
    int r = fd_write_file(proc, "uid_map", map);
    return r < 0 ? r : fd_write_file(proc, "gid_map", map);
}

int userns_idmap_mount(int mount, int userns, struct err *err) {
    const struct mount_attr a = {.attr_set = MOUNT_ATTR_IDMAP, .userns_fd = (unsigned) userns};
    int r = sys_mount_setattr(mount, "", AT_EMPTY_PATH | AT_RECURSIVE, &a);
    if (r == -EINVAL)
        return err_say(err, -EOPNOTSUPP,
                       "a user namespace needs id-mapped mounts, which this file system does not "
                       "support");
    return r < 0 ? err_set(err, r, "cannot make an id-mapped mount") : 0;
}

/* A change of IDs normally drops capabilities and resets the dumpable flag. libc's seteuid would change all threads. */
static int switch_ids(uint32_t id, bool effective) {
    int bits = prctl(PR_GET_SECUREBITS, 0, 0, 0, 0), dumpable = prctl(PR_GET_DUMPABLE, 0, 0, 0, 0);
    if (prctl(PR_SET_SECUREBITS, bits | SECBIT_NO_SETUID_FIXUP, 0, 0, 0) < 0) return -errno;
    int r = 0;
    if (effective) {
        if (syscall(SYS_setresgid, -1, id, -1) < 0 || syscall(SYS_setresuid, -1, id, -1) < 0)
            r = -errno;
    } else {
        (void) setfsgid(id);
        (void) setfsuid(id);
    }
    ensure(prctl(PR_SET_SECUREBITS, bits, 0, 0, 0) == 0);
    (void) prctl(PR_SET_DUMPABLE, dumpable == 1, 0, 0, 0);
    return r;
}

void userns_create_files_as(uint32_t id) {
    ensure(switch_ids(id, false) == 0); /* no container starts without CAP_SETPCAP */
}

int userns_set_effective_ids(uint32_t id) {
    return switch_ids(id, true);
}

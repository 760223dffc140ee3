// SPDX-License-Identifier: Apache-2.0
#include "renew.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/random.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <time.h>

#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/platform/sys.h"
#include "runtime/linux/machine_id.h"

enum { ENTROPY_MAX = 512, NS = 1000000000 };

static int add_entropy(const ProtobufCBinaryData *e, struct err *err) {
    union {
        struct rand_pool_info info;
        char bytes[sizeof(struct rand_pool_info) + ENTROPY_MAX];
    } pool = {.info = {.entropy_count = (int) (8 * e->len), .buf_size = (int) e->len}};
    if (e->len == 0) return 0;
    if (e->len > ENTROPY_MAX)
        return err_say(err, -EINVAL, "more than %d random bytes", ENTROPY_MAX);
    memcpy(pool.bytes + offsetof(struct rand_pool_info, buf), e->data, e->len);
    auto_fd int fd = open("/dev/urandom", O_WRONLY | O_CLOEXEC);
    if (fd < 0 || ioctl(fd, RNDADDENTROPY, &pool) < 0 || ioctl(fd, RNDRESEEDCRNG) < 0)
        return err_set(err, -errno, "cannot seed the guest's random number generator");
    explicit_bzero(&pool, sizeof pool);
    return 0;
}

/* A small offset is slewed, so that programs do not see time go backwards. */
static int set_clock(int64_t unix_ns) {
    enum { SLEW_MS = 100 };
    const struct timespec now = {.tv_sec = unix_ns / NS, .tv_nsec = unix_ns % NS};
    int64_t off = (unix_ns - clock_unix_ns()) / 1000;
    const struct timeval delta = {.tv_usec = off};
    if (off > -SLEW_MS * 1000 && off < SLEW_MS * 1000) return adjtime(&delta, NULL);
    return clock_settime(CLOCK_REALTIME, &now);
}

int renew_clock_and_entropy(const Orlop__GuestRenew *r, struct err *err) {
    if (r->unix_ns > 0 && set_clock(r->unix_ns) < 0)
        return err_set(err, -errno, "cannot set the clock");
    return add_entropy(&r->entropy, err);
}

/* The workload may have created a device node for one of the VM's disks at PATH, and no device
 * cgroup restricts this process. */
static bool is_non_regular_file(int root, const char *path) {
    struct stat st;
    auto_fd int fd = sys_open_in_root(root, path, O_PATH, 0);
    return fd >= 0 && fstat(fd, &st) == 0 && !S_ISREG(st.st_mode);
}

int renew_write_machine_id(int root, const char *id, struct err *err) {
    char line[40];
    if (str_empty(id) || is_non_regular_file(root, "etc/machine-id")) return 0;
    if (strlen(id) > 32) return err_say(err, -EINVAL, "invalid machine-id: it must have 32 digits");
    int n = snprintf(line, sizeof line, "%s\n", id);
    auto_fd int fd =
        sys_open_in_root(root, "etc/machine-id", O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW, 0444);
    if (fd == -ENOENT) return 0;
    int r = fd < 0 ? fd : fd_write_all(fd, line, (size_t) n);
    return r < 0 ? err_set(err, r, "cannot write /etc/machine-id")
                 : machine_id_replace(root, id, err);
}

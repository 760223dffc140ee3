// SPDX-License-Identifier: Apache-2.0
#include "lease.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

static int read_boot_hash(uint64_t *ret) {
    auto_free char *id = NULL;
    size_t n;
    int r = fd_read_file(AT_FDCWD, "/proc/sys/kernel/random/boot_id", 256, &id, &n);
    if (r == 0) *ret = str_hash(id, n);
    return r;
}

void lease_set_mapped_after_fork(struct lease *l, bool yes) {
    ensure(madvise(l, sizeof *l, yes ? MADV_DOFORK : MADV_DONTFORK) == 0); /* a whole mapping */
}

int lease_open(const char *path, struct lease **ret, struct err *err) {
    uint64_t boot = 0;
    int r = read_boot_hash(&boot);
    if (r < 0) return err_set(err, r, "cannot read the kernel's boot id");
    auto_fd int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (fd < 0 || ftruncate(fd, sizeof **ret) < 0)
        return err_set(err, -errno, "cannot open %s", path);
    void *page = mmap(NULL, sizeof **ret, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    if (page == MAP_FAILED) return err_set(err, -errno, "cannot map %s", path);
    struct lease *l = page;
    lease_set_mapped_after_fork(l, false);
    if (l->boot != boot) {
        atomic_store(&l->until_ms, 0);
        l->boot = boot;
    }
    *ret = l;
    return 0;
}

int64_t lease_left_ms(const struct lease *l) {
    int64_t until = atomic_load(&l->until_ms), now = clock_boot_ms();
    if (until == LEASE_NONE) return INT64_MAX;
    return until > now ? until - now : 0;
}

// SPDX-License-Identifier: Apache-2.0
/* The system calls of a store, on its machine's disk.c. Before each one that changes the disk the process may be killed,
 * lose its power, or get EIO. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/uio.h>
#include <unistd.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "world.h"

/* A call that is missing here gets EBADF from the real kernel. */
enum { FD_FIRST = 1 << 30, FDS = 16, PAGE = 4096 };

struct open_file {
    bool open;
    struct inode *inode; /* NULL: the directory */
    uint64_t at;
};

static struct calls {
    struct open_file files[FDS];
    enum mishap mishap;
    unsigned left;
    bool failed;
} calls[SIM_MACHINES];
#define this_process (&calls[sim.machine])

void calls_reset(void) {
    memset(calls, 0, sizeof calls);
}

void calls_died(void) {
    memset(this_process->files, 0, sizeof this_process->files);
    this_process->failed = false;
}

void calls_arm(enum mishap what, unsigned after) {
    this_process->mishap = what;
    this_process->left = after;
}

bool calls_have_failed(void) {
    return this_process->failed;
}

static int fail(int code) {
    if (code == EIO || code == ENOSPC) this_process->failed = true;
    errno = code;
    return -1;
}

/* True: EIO. */
static bool goes_wrong(const char *call) {
    struct calls *c = this_process;
    if (!c->left || --c->left) return false;
    sim_trace("a mishap before %s", call);
    if (c->mishap == MISHAP_EIO) return true;
    member_die(c->mishap == MISHAP_POWER);
    world_leave();
}

static struct open_file *file_of(int fd) {
    ensure(fd >= FD_FIRST && fd < FD_FIRST + FDS && this_process->files[fd - FD_FIRST].open);
    return &this_process->files[fd - FD_FIRST];
}

static int new_fd(struct inode *f) {
    int i = 0;
    while (i < FDS && this_process->files[i].open) i++;
    ensure(i < FDS);
    this_process->files[i] = (struct open_file){.open = true, .inode = f};
    return FD_FIRST + i;
}

/* --- names ----------------------------------------------------------------------------------- */

WRAP(int, mkdirat, int, const char *, mode_t) {
    return fail(EEXIST);
}

WRAP(int, open, const char *path, int flags, ...) {
    (void) path;
    ensure(flags & O_DIRECTORY);
    return new_fd(NULL);
}

WRAP(int, openat, int dirfd, const char *name, int flags, ...) {
    ensure(!file_of(dirfd)->inode);
    if (str_eq(name, ".")) return new_fd(NULL);
    struct inode *f = disk_find(name);
    if (f && flags & O_EXCL) return fail(EEXIST);
    if (!f && !(flags & O_CREAT)) return fail(ENOENT);
    if (!f && goes_wrong("create")) return fail(EIO);
    if (f && flags & O_TRUNC) disk_resize(f, 0);
    return new_fd(f ? f : disk_create(name));
}

WRAP(int, close, int fd) {
    file_of(fd)->open = false;
    return 0;
}

WRAP(int, faccessat, int, const char *name, int, int) {
    return disk_find(name) ? 0 : fail(ENOENT);
}

static int relink(const char *from, const char *to, bool move) {
    if (!disk_find(from)) return fail(ENOENT);
    if (goes_wrong(from)) return fail(EIO);
    disk_link(from, to, move);
    return 0;
}

WRAP(int, renameat, int, const char *from, int, const char *to) {
    chaos_rare_call(40);
    return relink(from, to, true);
}

WRAP(int, linkat, int, const char *from, int, const char *to, int) {
    return disk_find(to) ? fail(EEXIST) : relink(from, to, false);
}

WRAP(int, unlinkat, int, const char *name, int) {
    return relink(name, NULL, true);
}

struct listing {
    int fd;
    unsigned next;
    struct disk_names names;
    struct dirent entry;
};

WRAP(struct listing *, fdopendir, int fd) {
    struct listing *l = mem_alloc(sizeof *l);
    l->fd = fd;
    l->next = 0;
    l->names = *disk_names();
    return l;
}

WRAP(struct dirent *, readdir, struct listing *l) {
    if (l->next == l->names.n) return NULL;
    memcpy(l->entry.d_name, l->names.v[l->next++].name, sizeof l->names.v->name);
    return &l->entry;
}

WRAP(int, closedir, struct listing *l) {
    file_of(l->fd)->open = false;
    mem_free(l);
    return 0;
}

/* --- bytes ----------------------------------------------------------------------------------- */

WRAP(ssize_t, pread, int fd, void *to, size_t n, off_t at) {
    return (ssize_t) disk_read(file_of(fd)->inode, to, n, (uint64_t) at);
}

WRAP(ssize_t, read, int fd, void *to, size_t n) {
    struct open_file *f = file_of(fd);
    n = disk_read(f->inode, to, n, f->at);
    f->at += n;
    return (ssize_t) n;
}

WRAP(ssize_t, __pread_chk, int fd, void *to, size_t n, off_t at, size_t room) {
    ensure(n <= room);
    return wrap_pread(fd, to, n, at);
}

WRAP(ssize_t, __read_chk, int fd, void *to, size_t n, size_t room) {
    ensure(n <= room);
    return wrap_read(fd, to, n);
}

/* Page by page: a kill or an error may come between two of them. */
WRAP(ssize_t, pwrite, int fd, const void *data, size_t n, off_t at) {
    struct inode *f = file_of(fd)->inode;
    size_t first = PAGE - (size_t) at % PAGE;
    if (goes_wrong("write")) return fail(EIO);
    size_t done = disk_write(f, data, n < first ? n : first, (uint64_t) at);
    if (done == first && n > first && !goes_wrong("a write's next page"))
        done += disk_write(f, (const char *) data + first, n - first, (uint64_t) at + first);
    return done || !n ? (ssize_t) done : fail(ENOSPC);
}

WRAP(ssize_t, write, int fd, const void *data, size_t n) {
    ssize_t r = wrap_pwrite(fd, data, n, (off_t) file_of(fd)->at);
    if (r > 0) file_of(fd)->at += (size_t) r;
    return r;
}

WRAP(ssize_t, pwritev, int fd, const struct iovec *v, int n, off_t at) {
    ensure(n == 2);
    auto_free char *all = mem_alloc(v[0].iov_len + v[1].iov_len);
    memcpy(all, v[0].iov_base, v[0].iov_len);
    memcpy(all + v[0].iov_len, v[1].iov_base, v[1].iov_len);
    return wrap_pwrite(fd, all, v[0].iov_len + v[1].iov_len, at);
}

WRAP(int, ftruncate, int fd, off_t size) {
    if (goes_wrong("ftruncate")) return fail(EIO);
    chaos_rare_call(400);
    disk_resize(file_of(fd)->inode, (uint64_t) size);
    return 0;
}

WRAP(int, posix_fallocate, int fd, off_t at, off_t n) {
    return disk_allocate(file_of(fd)->inode, (uint64_t) (at + n)) ? 0 : ENOSPC;
}

WRAP(int, fallocate, int fd, int mode, off_t at, off_t n) {
    struct inode *f = file_of(fd)->inode;
    auto_free void *zeros = mem_zalloc((size_t) n);
    ensure(mode & FALLOC_FL_PUNCH_HOLE);
    (void) disk_write(f, zeros, (size_t) n, (uint64_t) at); /* what has no block is a hole */
    return 0;
}

WRAP(int, fsync, int fd) {
    if (goes_wrong("fsync")) return fail(EIO);
    disk_sync(file_of(fd)->inode);
    return 0;
}

WRAP(int, fdatasync, int fd) {
    return wrap_fsync(fd);
}

WRAP(int, fstat, int fd, struct stat *st) {
    *st = (struct stat){.st_size = (off_t) disk_size(file_of(fd)->inode)};
    return 0;
}

WRAP(int, fstatvfs, int, struct statvfs *v) {
    *v = (struct statvfs){.f_frsize = PAGE, .f_bavail = disk_free() / PAGE};
    return 0;
}

/* --- the process ----------------------------------------------------------------------------- */

WRAP(pid_t, gettid, void) {
    return 1;
}

WRAP(int, setpriority, int, id_t, int) {
    return 0;
}

WRAP(void, _exit, int status) {
    if (!calls_have_failed())
        sim_violated("R7 no process gives up", "exit %d, and no call had failed", status);
    member_die(false);
    world_leave();
}

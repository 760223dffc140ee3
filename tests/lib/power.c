// SPDX-License-Identifier: Apache-2.0
#include "power.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include "proto/base/err.h"

enum { FILES = 256, SECTOR = 512, NAME = 128 };

struct content {
    uint8_t *data;
    size_t size;
};

static struct inode {
    ino_t ino;
    struct content synced;
} inodes[FILES];

struct name {
    char name[NAME];
    ino_t ino; /* 0: deleted */
};
static struct name synced_names[FILES], changes[FILES * 4];
static size_t n_inodes, n_names, n_changes;
static struct stat the_dir;
static int dir = -1;
static unsigned steps, cut_at;
static uint64_t chance;
static bool only_kill;

static unsigned below(unsigned n) {
    chance = chance * 6364136223846793005u + 1442695040888963407u;
    return (unsigned) (chance >> 33) % n;
}

/* --- what the disk has ----------------------------------------------------------------------- */

static struct content read_all(int fd) {
    char path[64];
    struct stat st;
    snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
    int in = open(path, O_RDONLY | O_CLOEXEC);
    ensure(in >= 0 && fstat(in, &st) == 0);
    struct content c = {calloc(1, (size_t) st.st_size + 1), (size_t) st.st_size};
    ensure(c.data && read(in, c.data, c.size) == (ssize_t) c.size);
    close(in);
    return c;
}

static struct inode *inode_of(ino_t ino) {
    for (size_t i = 0; i < n_inodes; i++)
        if (inodes[i].ino == ino) return &inodes[i];
    return NULL;
}

static void file_synced(int fd, ino_t ino) {
    struct inode *i = inode_of(ino);
    if (!i) {
        ensure(n_inodes < FILES);
        i = &inodes[n_inodes++];
        i->ino = ino;
    }
    free(i->synced.data);
    i->synced = read_all(fd);
}

static void set_name(struct name *names, size_t *n, const struct name *v) {
    size_t i = 0;
    while (i < *n && strcmp(names[i].name, v->name) != 0) i++;
    ensure(i < FILES);
    if (i == *n) ++*n;
    names[i] = *v;
}

static void apply_changes(size_t n) {
    for (size_t i = 0; i < n; i++) set_name(synced_names, &n_names, &changes[i]);
}

static void note(const char *name, ino_t ino) {
    ensure(n_changes < FILES * 4 && strlen(name) < NAME);
    changes[n_changes].ino = ino;
    memcpy(changes[n_changes++].name, name, strlen(name) + 1);
}

static ino_t ino_of(const char *name) {
    struct stat st;
    return fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) == 0 ? st.st_ino : 0;
}

/* --- the cut --------------------------------------------------------------------------------- */

/* Of each sector that differs: the old one or the new one. */
static struct content mix(const struct content *old, const struct content *new) {
    unsigned how = below(3); /* nothing has arrived, all, or some */
    size_t size = how == 0 ? old->size : how == 1 || below(2) ? new->size : old->size;
    struct content c = {calloc(1, size + 1), size};
    ensure(c.data);
    for (size_t at = 0; at < size; at += SECTOR) {
        const struct content *from = how == 0 || (how == 2 && below(2)) ? old : new;
        size_t n = size - at < SECTOR ? size - at : SECTOR;
        if (at < from->size)
            memcpy(c.data + at, from->data + at, from->size - at < n ? from->size - at : n);
    }
    return c;
}

static struct content content_of(ino_t ino) {
    struct content old = {0};
    struct inode *i = inode_of(ino);
    if (i) old = i->synced;
    DIR *d = fdopendir(openat(dir, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    for (struct dirent *e; (e = readdir(d));) {
        if (ino_of(e->d_name) != ino) continue;
        int fd = openat(dir, e->d_name, O_RDONLY | O_CLOEXEC);
        struct content now = read_all(fd);
        return mix(&old, &now);
    }
    return old; /* nobody can write there any more */
}

[[noreturn]] static void cut(void) {
    static struct content left[FILES];
    if (only_kill) _exit(POWER_CUT);
    apply_changes(n_changes ? below((unsigned) n_changes + 1) : 0);
    for (size_t i = 0; i < n_names; i++)
        if (synced_names[i].ino) left[i] = content_of(synced_names[i].ino);
    DIR *d = fdopendir(openat(dir, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    for (struct dirent *e; (e = readdir(d));)
        if (e->d_name[0] != '.') syscall(SYS_unlinkat, dir, e->d_name, 0);
    for (size_t i = 0; i < n_names; i++) {
        if (!synced_names[i].ino) continue;
        int fd = openat(dir, synced_names[i].name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
        ensure(fd >= 0 &&
               syscall(SYS_write, fd, left[i].data, left[i].size) == (long) left[i].size);
    }
    _exit(POWER_CUT);
}

static void step(void) {
    if (dir >= 0 && steps++ == cut_at) cut();
}

void power_only_kill(void) {
    only_kill = true;
}

void power_begin(int dirfd, unsigned at, uint64_t seed) {
    chance = seed * 2654435761u + 1;
    cut_at = at;
    dir = dirfd;
    ensure(fstat(dir, &the_dir) == 0);
    DIR *d = fdopendir(openat(dir, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    for (struct dirent *e; (e = readdir(d));) {
        if (e->d_name[0] == '.') continue;
        int fd = openat(dir, e->d_name, O_RDONLY | O_CLOEXEC);
        ensure(fd >= 0);
        file_synced(fd, ino_of(e->d_name));
        note(e->d_name, ino_of(e->d_name));
        close(fd);
    }
    closedir(d);
    apply_changes(n_changes);
    n_changes = 0;
}

/* --- libc's functions ------------------------------------------------------------------------ */

#define instead __attribute__((visibility("default")))

static int sync_one(int fd, long call) {
    struct stat st;
    step();
    int r = (int) syscall(call, fd);
    if (dir < 0 || r < 0) return r;
    ensure(fstat(fd, &st) == 0);
    if (st.st_ino == the_dir.st_ino && st.st_dev == the_dir.st_dev) {
        apply_changes(n_changes);
        n_changes = 0;
    } else if (S_ISREG(st.st_mode)) {
        file_synced(fd, st.st_ino);
    }
    return r;
}

instead int fsync(int fd) {
    return sync_one(fd, SYS_fsync);
}

instead int fdatasync(int fd) {
    return sync_one(fd, SYS_fdatasync);
}

instead ssize_t pwrite(int fd, const void *data, size_t n, off_t at) {
    step();
    return syscall(SYS_pwrite64, fd, data, n, at);
}

instead ssize_t pwritev(int fd, const struct iovec *v, int n, off_t at) {
    step();
    return syscall(SYS_pwritev, fd, v, n, at, 0);
}

instead ssize_t write(int fd, const void *data, size_t n) {
    step();
    return syscall(SYS_write, fd, data, n);
}

instead int renameat(int from, const char *old, int to, const char *new) {
    step();
    ino_t ino = dir >= 0 ? ino_of(old) : 0;
    int r = (int) syscall(SYS_renameat, from, old, to, new);
    if (dir < 0 || r < 0) return r;
    note(new, ino); /* first there, then gone from where it was: who is cut between has both */
    note(old, 0);
    return r;
}

instead int unlinkat(int at, const char *name, int flags) {
    step();
    int r = (int) syscall(SYS_unlinkat, at, name, flags);
    if (dir >= 0 && r == 0) note(name, 0);
    return r;
}

instead int linkat(int from, const char *old, int to, const char *new, int flags) {
    step();
    int r = (int) syscall(SYS_linkat, from, old, to, new, flags);
    if (dir >= 0 && r == 0) note(new, ino_of(new));
    return r;
}

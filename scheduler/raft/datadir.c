// SPDX-License-Identifier: Apache-2.0
#include "datadir.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

#define MARKER "orlop-log"
#define MARKER_NEW "new\n"
#define MARKER_READY "ready\n"
#define RESERVE MARKER "-reserve"
#define MEMBER MARKER "-member"
#define RECOVER MARKER "-recover"

/* Delete all but the marker: what a bootstrap left that never was complete. WIPE false: only count.
 */
static int other_files(int dirfd, bool wipe) {
    DIR *d = fd_entries(dirfd);
    if (!d) return -errno;
    int count = 0;
    for (struct dirent *e = readdir(d); e && count >= 0; e = readdir(d)) {
        if (str_eq(e->d_name, ".") || str_eq(e->d_name, "..") || str_starts(e->d_name, MARKER))
            continue;
        count++;
        if (wipe && unlinkat(dirfd, e->d_name, 0) < 0) count = -errno;
    }
    closedir(d);
    return count;
}

static int make_new(int dirfd, const char *dir, struct err *err) {
    int others = other_files(dirfd, false);
    if (others < 0) return err_set(err, others, "cannot read %s", dir);
    if (others > 0)
        return err_say(
            err, -EEXIST,
            "%s has files but no '" MARKER "' marker: it is not an Orlop log, or the marker was "
            "deleted; move the directory away, or put the marker back with the word 'ready'",
            dir);
    int r = fd_replace_file(dirfd, MARKER, MARKER_NEW, sizeof MARKER_NEW - 1, 0600);
    return r < 0 ? err_set(err, r, "cannot write %s/" MARKER, dir) : 0;
}

int datadir_open(const char *dir, bool *ret_bootstrap, struct err *err) {
    int r = fd_mkdirs(AT_FDCWD, dir, 0700);
    if (r < 0) return err_set(err, r, "cannot create %s", dir);
    auto_fd int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) return err_set(err, -errno, "cannot open %s", dir);
    auto_free char *text = NULL;
    r = fd_read_file(fd, MARKER, 64, &text, NULL);
    if (r == 0 && str_eq(text, MARKER_READY)) {
        *ret_bootstrap = false;
        return steal_fd(&fd);
    }
    if (r == 0 && !str_eq(text, MARKER_NEW))
        return err_say(err, -EBADMSG, "%s/" MARKER " is damaged: expected 'ready'", dir);
    if (r < 0 && r != -ENOENT) return err_set(err, r, "cannot read %s/" MARKER, dir);
    /* Who wrote the marker may have been killed before its name was on the disk, where no other file may be first. */
    if (r == 0 && fsync(fd) < 0) return err_set(err, -errno, "cannot sync %s", dir);
    /* "new": nothing was ever acknowledged from here, the half-made log can go. */
    r = r == 0 ? other_files(fd, true) : make_new(fd, dir, err);
    if (r < 0) return err && err->code ? r : err_set(err, r, "cannot empty %s", dir);
    *ret_bootstrap = true;
    return steal_fd(&fd);
}

int datadir_ready(int dirfd, struct err *err) {
    int r = fd_replace_file(dirfd, MARKER, MARKER_READY, sizeof MARKER_READY - 1, 0600);
    return r < 0 ? err_set(err, r, "cannot write " MARKER) : 0;
}

int datadir_member(int dirfd, struct datadir_member *ret, struct err *err) {
    auto_free char *text = NULL;
    int r = fd_read_file(dirfd, MEMBER, 64, &text, NULL);
    *ret = (struct datadir_member){.id = 1};
    if (r == -ENOENT) return 0;
    if (r < 0) return err_set(err, r, "cannot read " MEMBER);
    ret->no_entry = text[0] == '+';
    text[strcspn(text, "\n")] = 0;
    if (str_to_u64(text + ret->no_entry, UINT64_MAX, &ret->id) == 0 && ret->id) return 0;
    return err_say(err, -EBADMSG, MEMBER " is damaged: expected a Raft member ID");
}

int datadir_set_member(int dirfd, const struct datadir_member *m, struct err *err) {
    char text[32];
    int n = snprintf(text, sizeof text, "%s%" PRIu64 "\n", m->no_entry ? "+" : "", m->id);
    int r = fd_replace_file(dirfd, MEMBER, text, (size_t) n, 0600);
    return r < 0 ? err_set(err, r, "cannot write " MEMBER) : 0;
}

int datadir_set_recover(int dirfd, bool on, struct err *err) {
    int r = 0;
    if (on)
        r = fd_replace_file(dirfd, RECOVER, "", 0, 0600);
    else if ((unlinkat(dirfd, RECOVER, 0) < 0 && errno != ENOENT) || fsync(dirfd) < 0)
        r = -errno;
    return r < 0 ? err_set(err, r, on ? "cannot write " RECOVER : "cannot delete " RECOVER) : 0;
}

bool datadir_is_recovering(int dirfd) {
    return faccessat(dirfd, RECOVER, F_OK, AT_SYMLINK_NOFOLLOW) == 0;
}

bool datadir_is_full(int dirfd, uint64_t reserve) {
    struct statvfs v;
    if (fstatvfs(dirfd, &v) < 0) return false; /* the next write will say what is wrong */
    return (uint64_t) v.f_bavail * v.f_frsize < reserve;
}

void datadir_reserve(int dirfd) {
    enum { STEP = 4 << 20, STEPS = 4 };
    auto_fd int fd = openat(dirfd, RESERVE, O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
    for (off_t n = STEPS; fd >= 0 && n && posix_fallocate(fd, 0, n * STEP) != 0;) n--;
}

void datadir_release(int dirfd) {
    (void) unlinkat(dirfd, RESERVE, 0); /* the start will say what is wrong */
}

// SPDX-License-Identifier: Apache-2.0
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "child.h"
#include "proto/base/fd.h"

/* A pipe that its reader holds open for writing too: reading waits for ever, as on a terminal at
 * which nobody sits. */
static int open_endless(int *ret, struct err *err) {
    int ends[2];
    char path[32];
    if (pipe2(ends, O_CLOEXEC) < 0) return err_set(err, -errno, "cannot make standard input");
    snprintf(path, sizeof path, "/proc/self/fd/%d", ends[0]);
    *ret = open(path, O_RDWR | O_CLOEXEC | O_NOCTTY);
    int r = *ret < 0 ? -errno : 0;
    fd_close(&ends[0]);
    fd_close(&ends[1]);
    return r < 0 ? err_set(err, r, "cannot open standard input") : 0;
}

/* Its folder is root's alone. Not by O_NOFOLLOW: that stays among its flags, with which CRIU opens it again by /proc. */
static int open_fifo(const char *path, int *ret, struct err *err) {
    struct stat st;
    if (lstat(path, &st) < 0) return err_set(err, -errno, "cannot open %s", path);
    if (!S_ISFIFO(st.st_mode)) return err_say(err, -EINVAL, "%s is not a FIFO", path);
    *ret = open(path, O_RDWR | O_CLOEXEC | O_NOCTTY);
    return *ret < 0 ? err_set(err, -errno, "cannot open %s", path) : 0;
}

static int open_input(struct child *c, struct err *err) {
    const Orlop__SandboxStreams *attached = c->spec->attached;
    if (attached && attached->fd_stdin >= 0) {
        c->process.stdio[0] = c->fds[attached->fd_stdin];
        return 0;
    }
    if (!c->spec->stdin_open) return 0;
    return *c->fifo_in ? open_fifo(c->fifo_in, &c->process.stdio[0], err)
                       : open_endless(&c->process.stdio[0], err);
}

/* Host paths, so before the root changes. O_RDWR: a writer never sees EPIPE when the reader dies,
 * and what is written waits for the next one. */
int stdio__open_fifos(struct child *c, struct err *err) {
    if (c->process.tty) return 0;
    for (int i = 0; i < 2; i++) {
        if (c->process.stdio[i + 1] >= 0) continue;
        int r = open_fifo(c->fifo[i], &c->process.stdio[i + 1], err);
        if (r < 0) return r;
    }
    return c->process.stdio[0] < 0 ? open_input(c, err) : 0;
}

/* The workload may open /dev/stdout again, which checks the owner. Never a device: /dev/null
 * belongs to everybody. A terminal's group stays. */
static int give(const struct process *p, int fd, struct err *err) {
    struct stat st;
    if (fstat(fd, &st) < 0) return err_set(err, -errno, "cannot stat a standard stream");
    if (!S_ISFIFO(st.st_mode) && !(p->tty && isatty(fd))) return 0;
    uid_t uid = userns_to_host(p->first_id, p->who.uid);
    if (st.st_uid == uid) return 0;
    if (fchown(fd, uid, p->tty ? (gid_t) -1 : userns_to_host(p->first_id, p->who.gid)) < 0)
        return err_set(err, -errno, "cannot give a standard stream to user %u", p->who.uid);
    return 0;
}

int stdio__install(struct process *p, struct err *err) {
    for (int i = 0; i < 3; i++) {
        int r = give(p, p->stdio[i], err);
        if (r < 0) return r;
    }
    for (int i = 0; i < 3; i++)
        if (dup2(p->stdio[i], i) < 0) return err_set(err, -errno, "standard stream %d", i);
    return 0;
}

static int move_away(int *fd, int from, struct err *err) {
    if (*fd < 0 || *fd >= from) return 0;
    int r = fcntl(*fd, F_DUPFD_CLOEXEC, from);
    if (r < 0) return err_set(err, -errno, "a descriptor to keep");
    *fd = r;
    return 0;
}

/* First all out of the way, then each to its place. What is overwritten there is the child's own and
 * has been used. */
int stdio__install_kept(struct process *p, int *last_word_fd, struct err *err) {
    int end = 3 + (int) p->n_keep, r = 0;
    if (p->n_keep == 0) return 0;
    for (size_t i = 0; r == 0 && i < p->n_keep; i++) r = move_away(&p->keep[i], end, err);
    if (r == 0) r = move_away(&p->status_fd, end, err);
    if (r == 0) r = move_away(&p->go_fd, end, err);
    if (r == 0 && p->first_id) r = move_away(&p->userns, end, err);
    if (r == 0) r = move_away(last_word_fd, end, err);
    for (int i = 3; r == 0 && i < end; i++) {
        if (dup2(p->keep[i - 3], i) < 0) return err_set(err, -errno, "descriptor %d", i);
        p->keep[i - 3] = i;
    }
    return r;
}

int stdio__lead_session(const struct process *p, struct err *err) {
    if (setsid() < 0) return err_set(err, -errno, "cannot start a session");
    if (p->tty && ioctl(0, TIOCSCTTY, 0) < 0)
        return err_set(err, -errno, "cannot set the controlling terminal");
    return 0;
}

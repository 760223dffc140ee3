// SPDX-License-Identifier: Apache-2.0
#include "launch.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "sandbox.h"
#include "template.h"
#include "vm.h"

enum { OURS, THEIRS };

struct pairs {
    int control[2], monitor[2], console[2], errors[2], status[2];
};

static void close_pairs(struct pairs *p, int side) {
    fd_close(&p->control[side]);
    fd_close(&p->monitor[side]);
    fd_close(&p->console[side]);
    fd_close(&p->errors[side]);
    fd_close(&p->status[side]);
}

static int open_pair(int pair[2], int flags) {
    return socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | flags, 0, pair) < 0 ? -errno : 0;
}

/* Theirs becomes blocking again: the monitor sets what it wants. */
static int open_pairs(struct pairs *p, struct err *err) {
    *p = (struct pairs){{-1, -1}, {-1, -1}, {-1, -1}, {-1, -1}, {-1, -1}};
    int r = open_pair(p->control, SOCK_NONBLOCK);
    if (r == 0) r = open_pair(p->monitor, SOCK_NONBLOCK);
    if (r == 0) r = open_pair(p->console, SOCK_NONBLOCK);
    if (r == 0) r = open_pair(p->errors, SOCK_NONBLOCK);
    if (r == 0) r = open_pair(p->status, 0);
    if (r == 0 && fcntl(p->errors[THEIRS], F_SETFL, 0) < 0) r = -errno;
    if (r == 0) return 0;
    close_pairs(p, OURS);
    close_pairs(p, THEIRS);
    return err_set(err, r, "cannot make sockets");
}

static int keep(int fd) {
    return fcntl(fd, F_SETFD, 0) < 0 ? -errno : 0;
}

static int keep_order(const Orlop__VmOrder *o) {
    int r = keep(o->fd_kernel);
    if (r == 0) r = keep(o->fd_initrd);
    for (size_t i = 0; r == 0 && i < o->n_disks; i++) r = keep(o->disks[i]->fd);
    for (size_t i = 0; r == 0 && i < o->n_taps; i++) r = keep(o->taps[i]->fd);
    return r;
}

/* All descriptors are CLOEXEC (main.c): the monitor gets what is named here. */
static int hand_over(const struct pairs *p, const Orlop__VmOrder *o, int memory, struct err *err) {
    auto_fd int null = open("/dev/null", O_RDWR | O_CLOEXEC);
    int r = null < 0 ? -errno : keep_order(o);
    if (r == 0) r = keep(p->control[THEIRS]);
    if (r == 0) r = keep(p->monitor[THEIRS]);
    if (r == 0) r = keep(p->console[THEIRS]);
    if (r == 0 && memory >= 0) r = keep(memory);
    if (r == 0 &&
        (dup2(null, 0) < 0 || dup2(p->errors[THEIRS], 1) < 0 || dup2(p->errors[THEIRS], 2) < 0))
        r = -errno;
    return r < 0 ? err_set(err, r, "cannot pass descriptors to QEMU") : 0;
}

/* Disks are all the files that the monitor writes to: it maps its memory, and its state goes through a socket. */
static int find_largest_disk(const Orlop__VmOrder *o, uint64_t *ret, struct err *err) {
    *ret = 0;
    for (size_t i = 0; i < o->n_disks; i++) {
        struct stat st;
        if (o->disks[i]->read_only) continue;
        if (fstat(o->disks[i]->fd, &st) < 0)
            return err_set(err, -errno, "cannot inspect the disks");
        if ((uint64_t) st.st_size > *ret) *ret = (uint64_t) st.st_size;
    }
    return 0;
}

_Noreturn static void become(const struct vmm_ops *vmm, char *const argv[], const struct pairs *p,
                             const Orlop__VmOrder *o, int memory) {
    struct err err = {0};
    uint64_t file_bytes = 0;
    sigset_t none;
    sigemptyset(&none);
    int r = hand_over(p, o, memory, &err);
    if (r == 0) r = find_largest_disk(o, &file_bytes, &err);
    if (r == 0 && prctl(PR_SET_PDEATHSIG, SIGKILL, 0, 0, 0) < 0)
        r = err_set(&err, -errno, "cannot set the parent-death signal");
    (void) sigprocmask(SIG_SETMASK, &none, NULL); /* cannot fail */
    if (r == 0)
        r = vm_sandbox_exec(vmm->program, argv, !o->emulated || memory >= 0, file_bytes, &err);
    err.code = r;
    (void) !write(p->status[THEIRS], &err, sizeof err);
    _exit(VM_EXIT_FAILED);
}

/* The end of the status socket without a word means that the program runs. */
static int wait_for_exec(int status, struct err *err) {
    struct err said = {0};
    ssize_t n = fd_read_full(status, &said, sizeof said);
    if (n == 0) return 0;
    if (n != sizeof said || said.code >= 0) return err_say(err, -ECHILD, "QEMU was killed");
    said.text[sizeof said.text - 1] = 0;
    return err_say(err, said.code, "%s", said.text);
}

int launch(const struct vmm_ops *vmm, const Orlop__VmOrder *order, struct launched *ret,
           struct err *err) {
    struct pairs p;
    struct strv argv = {0};
    int r = open_pairs(&p, err);
    if (r < 0) return r;
    int got = -1;
    r = template_memory(order, &got, err);
    auto_fd int memory = got;
    const struct vmm_ends ends = {p.control[THEIRS], p.monitor[THEIRS], p.console[THEIRS], memory};
    if (r == 0) {
        r = vmm->arguments(order, &ends, &argv);
        if (r < 0) err_set(err, r, "cannot build QEMU's arguments");
    }
    pid_t pid = r < 0 ? r : fork();
    if (pid == 0) become(vmm, argv.v, &p, order, memory);
    if (pid < 0 && r == 0) r = err_set(err, -errno, "cannot fork");
    strv_fini(&argv);
    close_pairs(&p, THEIRS);
    if (r == 0) r = wait_for_exec(p.status[OURS], err);
    if (r == 0)
        *ret = (struct launched){pid,
                                 steal_fd(&p.control[OURS]),
                                 steal_fd(&p.monitor[OURS]),
                                 steal_fd(&p.console[OURS]),
                                 steal_fd(&p.errors[OURS]),
                                 steal_fd(&memory)};
    close_pairs(&p, OURS);
    return r;
}

// SPDX-License-Identifier: Apache-2.0
#include "launch.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "nbd.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/sys.h"
#include "sandbox.h"
#include "suspend.h"
#include "template.h"
#include "vm.h"

enum { OURS, THEIRS };

struct pairs {
    int control[2], monitor[2], console[2], errors[2], status[2];
};

struct disks {
    uint64_t largest;        /* size of the largest writable disk */
    int nbd[VM_DEVICES_MAX]; /* the socket that QEMU gets instead of the file, or -1 */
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

/* QEMU's end of `errors` is made blocking. QEMU sets the mode of its other sockets itself. */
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

static int clear_cloexec(int fd) {
    return fcntl(fd, F_SETFD, 0) < 0 ? -errno : 0;
}

static int inherit_spec_fds(const Orlop__VmOrder *o, const struct disks *d) {
    int r = clear_cloexec(o->fd_kernel);
    if (r == 0) r = clear_cloexec(o->fd_initrd);
    for (size_t i = 0; r == 0 && i < o->n_disks; i++)
        r = clear_cloexec(d->nbd[i] >= 0 ? d->nbd[i] : o->disks[i]->fd);
    for (size_t i = 0; r == 0 && i < o->n_taps; i++) r = clear_cloexec(o->taps[i]->fd);
    return r;
}

/* All descriptors are CLOEXEC (main.c), so QEMU inherits only those listed here. */
static int pass_descriptors(const struct pairs *p, const Orlop__VmOrder *o, const struct disks *d,
                            int memory, struct err *err) {
    auto_fd int null = open("/dev/null", O_RDWR | O_CLOEXEC);
    int r = null < 0 ? -errno : inherit_spec_fds(o, d);
    if (r == 0) r = clear_cloexec(p->control[THEIRS]);
    if (r == 0) r = clear_cloexec(p->monitor[THEIRS]);
    if (r == 0) r = clear_cloexec(p->console[THEIRS]);
    if (r == 0 && memory >= 0) r = clear_cloexec(memory);
    if (r == 0 &&
        (dup2(null, 0) < 0 || dup2(p->errors[THEIRS], 1) < 0 || dup2(p->errors[THEIRS], 2) < 0))
        r = -errno;
    return r < 0 ? err_set(err, r, "cannot pass descriptors to QEMU") : 0;
}

/* --- disks --- */

[[noreturn]] static void run_nbd_server(int socket, int file, uint64_t size) {
    bool ready = dup2(socket, 0) == 0 && dup2(file, 1) == 1 && sys_close_range(2, ~0U, 0) == 0 &&
                 vm_sandbox_enter(&(struct vm_sandbox_options){.file_bytes = size}, NULL) == 0;
    _exit(ready && nbd_serve(0, 1, size) == 0 ? 0 : VM_EXIT_FAILED);
}

static int start_nbd_server(int file, uint64_t size, pid_t *ret, int *ret_socket) {
    int pair[2], r = open_pair(pair, 0);
    if (r < 0) return r;
    auto_fd int server = pair[OURS];
    auto_fd int client = pair[THEIRS];
    pid_t pid = fork();
    if (pid < 0) return -errno;
    if (pid == 0) run_nbd_server(server, file, size);
    *ret = pid;
    *ret_socket = steal_fd(&client);
    return 0;
}

/* Disks are the only files that QEMU writes: it maps its memory, and its state goes through a socket. */
static int prepare_disks(const Orlop__VmOrder *o, struct disks *d, struct launched *l,
                         struct err *err) {
    uint64_t sizes[VM_DEVICES_MAX] = {0};
    for (size_t i = 0; i < o->n_disks; i++) {
        struct stat st;
        if (o->disks[i]->read_only) continue;
        if (fstat(o->disks[i]->fd, &st) < 0)
            return err_set(err, -errno, "cannot inspect the disks");
        sizes[i] = (uint64_t) st.st_size;
        if (sizes[i] > d->largest) d->largest = sizes[i];
    }
    for (size_t i = 0; o->fixed_disk_sizes && i < o->n_disks; i++) {
        if (o->disks[i]->read_only || sizes[i] == d->largest) continue;
        int r = start_nbd_server(o->disks[i]->fd, sizes[i], &l->servers[i], &d->nbd[i]);
        if (r < 0) return err_set(err, r, "cannot start a disk server");
    }
    return 0;
}

/* --- QEMU --- */

[[noreturn]] static void exec_qemu(const struct vmm_ops *vmm, const char *const argv[],
                                   const struct pairs *p, const Orlop__VmOrder *o,
                                   const struct disks *d, int memory) {
    struct err err = {0};
    const struct vm_sandbox_options sandbox = {.writable = !o->emulated || memory >= 0,
                                               .taps_in_use = suspend_is_resuming(o),
                                               .file_bytes = d->largest};
    sigset_t none;
    sigemptyset(&none);
    int r = pass_descriptors(p, o, d, memory, &err);
    if (r == 0 && prctl(PR_SET_PDEATHSIG, SIGKILL, 0, 0, 0) < 0)
        r = err_set(&err, -errno, "cannot set the parent-death signal");
    (void) sigprocmask(SIG_SETMASK, &none, NULL); /* cannot fail */
    if (r == 0) r = vm_sandbox_exec(vmm->program, argv, &sandbox, &err);
    err.code = r;
    (void) !write(p->status[THEIRS], &err, sizeof err);
    _exit(VM_EXIT_FAILED);
}

/* End of file without data on the status socket means that the exec succeeded. */
static int wait_for_exec(int status, struct err *err) {
    struct err child_error = {0};
    ssize_t n = fd_read_full(status, &child_error, sizeof child_error);
    if (n == 0) return 0;
    if (n != sizeof child_error || child_error.code >= 0)
        return err_say(err, -ECHILD, "QEMU was killed");
    child_error.text[sizeof child_error.text - 1] = 0;
    return err_say(err, child_error.code, "%s", child_error.text);
}

int launch(const struct vmm_ops *vmm, const Orlop__VmOrder *order, struct launched *ret,
           struct err *err) {
    struct pairs p;
    struct strv argv = {0};
    int r = open_pairs(&p, err);
    if (r < 0) return r;
    struct launched l = {.memory = -1};
    struct disks d = {0};
    for (size_t i = 0; i < array_len(d.nbd); i++) d.nbd[i] = -1;
    r = prepare_disks(order, &d, &l, err);
    if (r == 0) r = template_memory(order, &l.memory, err);
    const struct vmm_ends ends = {p.control[THEIRS], p.monitor[THEIRS], p.console[THEIRS], l.memory,
                                  d.nbd};
    if (r == 0) {
        r = vmm->arguments(order, &ends, &argv);
        if (r < 0) err_set(err, r, "cannot build QEMU's arguments");
    }
    pid_t pid = r < 0 ? r : fork();
    if (pid == 0) exec_qemu(vmm, argv.v, &p, order, &d, l.memory);
    if (pid < 0 && r == 0) r = err_set(err, -errno, "cannot fork");
    strv_fini(&argv);
    close_pairs(&p, THEIRS);
    for (size_t i = 0; i < array_len(d.nbd); i++) fd_close(&d.nbd[i]);
    if (r == 0) r = wait_for_exec(p.status[OURS], err);
    l.pid = pid > 0 ? pid : 0;
    l.control = steal_fd(&p.control[OURS]);
    l.monitor = steal_fd(&p.monitor[OURS]);
    l.console = steal_fd(&p.console[OURS]);
    l.errors = steal_fd(&p.errors[OURS]);
    close_pairs(&p, OURS);
    if (r == 0)
        *ret = l;
    else
        launch_stop(&l);
    return r;
}

static void stop_child(pid_t *pid) {
    if (*pid > 0 && kill(*pid, SIGKILL) == 0) (void) waitpid(*pid, NULL, 0);
    *pid = 0;
}

void launch_stop(struct launched *l) {
    stop_child(&l->pid);
    for (size_t i = 0; i < array_len(l->servers); i++) stop_child(&l->servers[i]);
    fd_close(&l->control);
    fd_close(&l->monitor);
    fd_close(&l->console);
    fd_close(&l->errors);
    fd_close(&l->memory);
}

bool launch_forget_nbd_server(struct launched *l, pid_t pid) {
    for (size_t i = 0; i < array_len(l->servers); i++)
        if (l->servers[i] == pid) {
            l->servers[i] = 0;
            return true;
        }
    return false;
}

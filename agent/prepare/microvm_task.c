// SPDX-License-Identifier: Apache-2.0
#include "agent/prepare/microvm_task.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>

#include "guest.pb-c.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/platform/sys.h"
#include "runtime/container/criu.h"
#include "runtime/linux/user.h"
#include "runtime/vm/vm.h"

enum { REPORT_BYTES = 4096 };

/* Derives the user ID from the directory's inode number, which is unique in that tmpfs while the
 * directory exists. */
int microvm_jail_uid(const char *private_dir, uint32_t *ret) {
    struct stat st;
    if (stat(private_dir, &st) < 0) return -errno;
    *ret = USER_JAILS_FIRST + (uint32_t) (st.st_ino % USER_JAILS);
    return 0;
}

/* --- exec --- */

int microvm_wrap_exec_request(const char *private_dir, const Orlop__KeeperExec *e,
                              Orlop__KeeperExec *ret, char *user, size_t size) {
    static const char *argv[] = {VM_PROGRAM, "exec", NULL};
    uint32_t id;
    size_t n;
    int r = microvm_jail_uid(private_dir, &id);
    if (r < 0) return r;
    auto_free uint8_t *bytes = pb_pack(&e->base, &n);
    auto_fd int fd = sys_memfd_create("exec", 0);
    if (!bytes || fd < 0) return bytes ? fd : -ENOMEM;
    if ((r = fd_write_all(fd, bytes, n)) < 0) return r;
    /* Uses a different group than QEMU. Otherwise QEMU could write this process's memory between
     * its execve and its becoming non-dumpable, and escape the sandbox. */
    snprintf(user, size, "%u:%u", id, id + USER_JAILS);
    orlop__keeper_exec__init(ret);
    ret->task = e->task;
    ret->argv = argv;
    ret->n_argv = 2;
    ret->user = user;
    ret->no_new_privs = true;
    ret->fd_seccomp = e->fd_seccomp;
    ret->tty = e->tty;
    ret->fd_stdin = e->fd_stdin;
    ret->fd_stdout = e->fd_stdout;
    ret->fd_stderr = e->fd_stderr;
    ret->rows = e->rows;
    ret->cols = e->cols;
    ret->upkeep = e->upkeep;
    return steal_fd(&fd);
}

/* --- status --- */

void microvm_report_path(const struct paths *p, const char *task,
                         char ret[static MICROVM_REPORT_MAX]) {
    char dir[PREPARE_PATH_MAX];
    snprintf(ret, MICROVM_REPORT_MAX, "%s/vm", prepare_task_dir(p, task, dir));
}

void microvm_read_state(const struct paths *p, const char *task, struct microvm_state *ret) {
    char path[MICROVM_REPORT_MAX];
    auto_free char *bytes = NULL;
    size_t n;
    struct arena a;
    *ret = (struct microvm_state){0};
    microvm_report_path(p, task, path);
    if (fd_read_file(AT_FDCWD, path, REPORT_BYTES, &bytes, &n) < 0 || n == 0) return;
    arena_init(&a, 4 * REPORT_BYTES);
    const Orlop__VmReport *r = arena_unpack(&a, &orlop__vm_report__descriptor, bytes, n);
    const Orlop__KeeperFailure *f = r ? r->failed : NULL;
    ret->runs = r && r->running;
    ret->resumed = r && r->resumed;
    ret->oom = r && r->out_of_memory;
    ret->error = !f ? 0 : f->error > 0 ? f->error : EIO;
    /* A failure in the CRIU phase is retried regardless of `restart`, so a guest must not be able
     * to report that phase. */
    const char *phase = !f ? "" : str_eq(f->phase, CRIU_PHASE) ? "vm" : f->phase;
    snprintf(ret->phase, sizeof ret->phase, "%s", phase);
    snprintf(ret->text, sizeof ret->text, "%s", f ? f->text : "");
    snprintf(ret->booted_because, sizeof ret->booted_because, "%s", r ? r->booted_because : "");
    ret->limits_disk_rate = r && r->limits_disk_rate;
    ret->suspending = r && r->suspending;
    ret->suspended = r && r->suspended;
    snprintf(ret->suspend_error, sizeof ret->suspend_error, "%s", r ? r->suspend_error : "");
    arena_fini(&a);
}

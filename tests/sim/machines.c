// SPDX-License-Identifier: Apache-2.0
/* There are no micro-VMs here: to the reconciler they are containers. */
#include "agent/task/vm_startup.h"

#include <errno.h>

#include "agent/prepare/microvm_task.h"
#include "agent/task/vm_suspension.h"

bool vm_startup_watch(struct core *core, struct task *t, const struct rec_entry *e) {
    (void) core;
    (void) t;
    (void) e;
    return false;
}

bool vm_startup_report_failed_boot(struct core *core, struct task *t, const struct rec_entry *e) {
    (void) core;
    (void) t;
    (void) e;
    return false;
}

void vm_startup_unwatch(struct task *t) {
    (void) t;
}

void vm_suspension_watch(struct core *core, struct task *t) {
    (void) core;
    (void) t;
}

void vm_suspension_unwatch(struct task *t) {
    (void) t;
}

void microvm_read_state(const struct paths *p, const char *task, struct microvm_state *ret) {
    (void) p;
    (void) task;
    *ret = (struct microvm_state){0};
}

int microvm_wrap_exec_request(const char *private_dir, const Orlop__KeeperExec *e,
                              Orlop__KeeperExec *ret, char *user, size_t size) {
    (void) private_dir;
    (void) e;
    (void) ret;
    (void) user;
    (void) size;
    return -ESRCH;
}

const char *prepare_etc_file_path(const struct paths *p, const char *task, const char *target,
                                  char buf[static PREPARE_PATH_MAX + 16]) {
    (void) target;
    return prepare_private_dir(p, task, buf);
}

const char *prepare_private_dir(const struct paths *p, const char *sandbox,
                                char buf[static PREPARE_PATH_MAX]) {
    (void) p;
    (void) sandbox;
    buf[0] = 0;
    return buf;
}

// SPDX-License-Identifier: Apache-2.0
/* There are no micro-VMs here: to the reconciler they are containers. */
#include "agent/task/vm_startup.h"

#include <errno.h>

#include "agent/prepare/microvm_task.h"
#include "agent/task/vm_suspension.h"

bool vm_startup_watch(struct core *core, struct task *, const struct rec_entry *) {
    (void) core;
    return false;
}

bool vm_startup_report_failed_boot(struct core *core, struct task *, const struct rec_entry *) {
    (void) core;
    return false;
}

void vm_startup_unwatch(struct task *) {
}

void vm_suspension_watch(struct core *core, struct task *) {
    (void) core;
}

void vm_suspension_unwatch(struct task *) {
}

void microvm_read_state(const struct paths *, const char *, struct microvm_state *ret) {
    *ret = (struct microvm_state){0};
}

int microvm_wrap_exec_request(const char *, const Orlop__KeeperExec *, Orlop__KeeperExec *, char *,
                              size_t) {
    return -ESRCH;
}

const char *prepare_etc_file_path(const struct paths *p, const char *task, const char *,
                                  char buf[static PREPARE_PATH_MAX + 16]) {
    return prepare_private_dir(p, task, buf);
}

const char *prepare_private_dir(const struct paths *, const char *,
                                char buf[static PREPARE_PATH_MAX]) {
    buf[0] = 0;
    return buf;
}

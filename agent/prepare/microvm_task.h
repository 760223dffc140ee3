// SPDX-License-Identifier: Apache-2.0
/* Exec into a running micro-VM, and its status report. Any thread: the files read are small or in memory. */
#ifndef ORLOP_AGENT_PREPARE_MICROVM_TASK_H
#define ORLOP_AGENT_PREPARE_MICROVM_TASK_H

#include <stdint.h>

#include "agent/prepare/dirs.h"
#include "agent/prepare/prepared.h"
#include "keeper.pb-c.h"

/* Returns the uid of the jail with this private directory, even if an earlier agent started it. */
must_use int microvm_jail_uid(const char *private_dir, uint32_t *ret);

/* Builds RET, an exec in the jail that relays E to the guest. Returns the descriptor to pass as fd 3, owned by the
 * caller. USER is storage for RET. */
must_use int microvm_wrap_exec_request(const char *private_dir, const Orlop__KeeperExec *e,
                                       Orlop__KeeperExec *ret, char *user, size_t size);

/* The file where orlop-vm writes its VmReport. */
enum { MICROVM_REPORT_MAX = PREPARE_PATH_MAX + 4 };
void microvm_report_path(const struct paths *p, const char *task,
                         char ret[static MICROVM_REPORT_MAX]);
enum { MICROVM_PHASE_MAX = 32, MICROVM_TEXT_MAX = 200 };
struct microvm_state {
    bool runs;    /* the workload was exec'ed */
    bool resumed; /* from saved memory */
    bool oom;     /* the guest's kernel killed it */
    int error;    /* positive errno of the VM or workload start; 0: none */
    char phase[MICROVM_PHASE_MAX], text[MICROVM_TEXT_MAX];
    char booted_because[MICROVM_TEXT_MAX]; /* why a template or resume failed, or "" */
    bool limits_disk_rate;                 /* in QEMU; valid if `runs` */
    bool suspending, suspended;
    char suspend_error[MICROVM_TEXT_MAX];
};
void microvm_read_state(const struct paths *p, const char *task, struct microvm_state *ret);

#endif

// SPDX-License-Identifier: Apache-2.0
/* agent/prepare/microvm_task.h - a running task in a machine of its own: the way in, and how it ended.
 *
 * Thread   [any]; the files that are read lie in memory, or are small.
 */
#ifndef ORLOP_AGENT_PREPARE_MICROVM_TASK_H
#define ORLOP_AGENT_PREPARE_MICROVM_TASK_H

#include <stdbool.h>
#include <stdint.h>

#include "agent/prepare/dirs.h"
#include "agent/prepare/prepared.h"
#include "keeper.pb-c.h"

/* Who the jail with this private folder runs as; also of one that was found running. */
must_use int microvm_user(const char *private_dir, uint32_t *ret);

/* RET: the process of the jail that stands for E in the guest; its descriptor number 3 is returned, and is the
 * caller's. USER is RET's. */
must_use int microvm_enter(const char *private_dir, const Orlop__KeeperExec *e,
                           Orlop__KeeperExec *ret, char *user, size_t size);

/* Where orlop-vm writes how it goes: a VmReport. */
enum { MICROVM_REPORT_MAX = PREPARE_PATH_MAX + 4 };
void microvm_report_path(const struct paths *p, const char *task,
                         char ret[static MICROVM_REPORT_MAX]);
enum { MICROVM_PHASE_MAX = 32, MICROVM_TEXT_MAX = 200 };
struct microvm_state {
    bool runs;    /* the workload was exec'ed */
    bool resumed; /* it goes on from its memory */
    bool oom;     /* the guest's kernel killed it */
    int error;    /* of the machine, or of the workload's start: positive errno; 0: none */
    char phase[MICROVM_PHASE_MAX], text[MICROVM_TEXT_MAX];
    char booted_because[MICROVM_TEXT_MAX]; /* a copy, or its memory, that failed; "": none did */
};
void microvm_read_state(const struct paths *p, const char *task, struct microvm_state *ret);

#endif

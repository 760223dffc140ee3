// SPDX-License-Identifier: Apache-2.0
/* The idle timer and the saved files of `suspend_after`. machine.c drives the sequence:
 *
 *   timer expires -> guest confirms -> freeze -> save -> kill QEMU -> wake-up -> start QEMU -> load -> thaw
 *                                        |         |                                                    ^
 *                                        +---------+--------------- wake-up or error ------------------+
 *
 * orlop-vm keeps the taps, disks and sockets open throughout, so packets and execs queue in the kernel, and neither
 * the agent nor the keeper takes part. QEMU reads the taps; orlop-vm learns of packets through SIGIO.
 * All functions but suspend_update_idle_timer and suspend_note_* require order.suspend. Single-threaded. */
#ifndef ORLOP_RUNTIME_VM_SUSPEND_H
#define ORLOP_RUNTIME_VM_SUSPEND_H

#include "checkpoint.h"
#include "link.h"

/* Times are CLOCK_MONOTONIC. Initialize only `order`. */
struct suspend {
    const Orlop__VmOrder *order;
    bool armed;            /* the next packet raises SIGIO */
    bool has_files;        /* the saved files use disk space */
    int64_t arm_ms;        /* when to arm again */
    int64_t active_ms;     /* the last activity */
    int64_t not_before_ms; /* after an error, a stop signal, or to keep to the disk rate */
    int64_t timer_ms; /* when to call suspend_update_idle_timer again; 0: only after an event */
};

/* Each of these restarts the idle timer. */
void suspend_note_activity(struct suspend *s);
void suspend_note_packet(struct suspend *s);
void suspend_note_signal(struct suspend *s, int signal); /* sent to the workload */

/* Call in each loop iteration while the workload runs. Returns whether the idle timer has expired. */
bool suspend_update_idle_timer(struct suspend *s);

/* Returns a descriptor that is readable while one of W or a tap is. */
must_use int suspend_open_wakeup_epoll(const struct suspend *s, struct watches *w, struct err *err);

/* Writes M to disk and drops its page cache. -ECANCELED: WAKEUP became readable. M stays paused in any case. */
must_use int suspend_save(struct suspend *s, const struct saved_machine *m, int wakeup,
                          struct err *err);

/* Blocks until WAKEUP is readable. Call after all children were reaped. */
void suspend_wait_for_wakeup(int wakeup);

/* Returns the spec for the QEMU that resumes the VM. It points to FILES, which is filled in. */
Orlop__VmOrder suspend_resume_spec(const struct suspend *s, Orlop__VmSaved *files);
static inline bool suspend_is_resuming(const Orlop__VmOrder *o) {
    return o->suspend && o->saved && o->saved->fd_state == o->suspend->fd_state;
}

/* Loads the files into that QEMU, which stays paused. */
must_use int suspend_load(const struct saved_machine *m, struct err *err);

#endif

// SPDX-License-Identifier: Apache-2.0
#include "suspend.h"

#include <errno.h>
#include <fcntl.h>
#include <malloc.h>
#include <signal.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "template.h"

enum {
    DISARMED_MS = 500,    /* a busy VM costs one SIGIO in this time, not one for each packet */
    RETRY_MS = 60000,     /* after an error, such as a full disk */
    STEP_BYTES = 8 << 20, /* a request that arrives during a save waits for this much I/O */
};

/* --- the idle timer --- */

static void set_tap_sigio(struct suspend *s, bool armed) {
    int on = armed;
    s->armed = armed;
    for (size_t i = 0; i < s->order->n_taps; i++)
        if (ioctl(s->order->taps[i]->fd, FIOASYNC, &on) < 0) s->armed = false;
    s->arm_ms = clock_mono_ms() + DISARMED_MS;
}

static void truncate_suspend_files(struct suspend *s) {
    const Orlop__VmSuspend *files = s->order->suspend;
    if (s->has_files)
        s->has_files = ftruncate(files->fd_memory, 0) < 0 || ftruncate(files->fd_state, 0) < 0;
}

void suspend_note_activity(struct suspend *s) {
    s->active_ms = clock_mono_ms();
}

void suspend_note_packet(struct suspend *s) {
    if (s->armed) set_tap_sigio(s, false);
}

/* A workload may sleep during its shutdown, and nothing would resume it before the stop timeout. */
void suspend_note_signal(struct suspend *s, int signal) {
    const Orlop__VmSuspend *o = s->order->suspend;
    if (o && (signal == SIGTERM || signal == o->stop_signal)) s->not_before_ms = INT64_MAX;
    suspend_note_activity(s);
}

bool suspend_update_idle_timer(struct suspend *s) {
    if (!s->order->suspend) return false;
    int64_t now = clock_mono_ms();
    if (!s->armed && now >= s->arm_ms) {
        truncate_suspend_files(
            s); /* deferred, so that it does not delay the first response after a resume */
        set_tap_sigio(s, true);
        suspend_note_activity(s); /* packets went unnoticed until now */
    }
    int64_t due = s->active_ms + (int64_t) s->order->suspend->after_ms;
    if (due < s->not_before_ms) due = s->not_before_ms;
    s->timer_ms = !s->armed ? s->arm_ms : now < due ? due : 0;
    return s->timer_ms == 0;
}

/* --- wake-ups --- */

int suspend_open_wakeup_epoll(const struct suspend *s, struct watches *w, struct err *err) {
    auto_fd int fd = epoll_create1(EPOLL_CLOEXEC);
    int r = fd;
    for (size_t i = 0; i < s->order->n_taps; i++) watch(w, s->order->taps[i]->fd, POLLIN);
    for (size_t i = 0; r >= 0 && i < w->n; i++)
        r = epoll_ctl(fd, EPOLL_CTL_ADD, w->fds[i].fd, &(struct epoll_event){.events = EPOLLIN});
    return r < 0 ? err_set(err, -errno, "cannot watch for requests") : steal_fd(&fd);
}

static bool is_woken(int wakeup, int timeout_ms) {
    return poll(&(struct pollfd){wakeup, POLLIN, 0}, 1, timeout_ms) > 0;
}

void suspend_wait_for_wakeup(int wakeup) {
    sigset_t child;
    sigemptyset(&child);
    sigaddset(&child, SIGCHLD);
    (void) sigtimedwait(&child, NULL, &(struct timespec){0}); /* QEMU's exit is no wake-up */
    (void) malloc_trim(0);
    while (!is_woken(wakeup, -1)) {
    }
}

/* --- saving --- */

/* Writes FILE to disk in steps, each copied from SOURCE first unless that is -1. */
static int copy_and_sync_in_steps(int source, int file, int wakeup) {
    const unsigned and_wait =
        SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER;
    struct stat st;
    if (fstat(source >= 0 ? source : file, &st) < 0 || ftruncate(file, st.st_size) < 0)
        return -errno;
    for (off_t at = 0; at < st.st_size; at += STEP_BYTES) {
        if (is_woken(wakeup, 0)) return -ECANCELED;
        int r = source >= 0 ? sparse_copy_range(source, file, at, at + STEP_BYTES) : 0;
        if (r < 0) return r;
        if (sync_file_range(file, at, STEP_BYTES, and_wait) < 0) return -errno;
    }
    if (fdatasync(file) < 0) return -errno;
    (void) posix_fadvise(file, 0, 0, POSIX_FADV_DONTNEED);
    return 0;
}

static int write_state_and_memory(const struct saved_machine *m, int wakeup, struct err *err) {
    const Orlop__VmSuspend *files = m->order->suspend;
    const struct vmm_save how = {
        .out = files->fd_state, .max_bytes = vm_checkpoint_state_max(m), .cancel = wakeup};
    int r = m->vmm->save(m->monitor, &how, err);
    if (r < 0) return r;
    r = copy_and_sync_in_steps(-1, files->fd_state, wakeup);
    if (r == 0 && m->memory >= 0) r = copy_and_sync_in_steps(m->memory, files->fd_memory, wakeup);
    if (r < 0) return err_set(err, r, "cannot write its memory to disk");
    for (size_t i = 0; i < m->order->n_disks; i++)
        if (!m->order->disks[i]->read_only) /* images are shared with other VMs */
            (void) posix_fadvise(m->order->disks[i]->fd, 0, 0, POSIX_FADV_DONTNEED);
    return is_woken(wakeup, 0) ? -ECANCELED : 0; /* QEMU may have read a packet */
}

static uint64_t allocated_bytes(int fd) {
    struct stat st;
    return fstat(fd, &st) < 0 ? 0 : (uint64_t) st.st_blocks * 512;
}

/* Saves run at full speed. Their spacing keeps the average within the disk rate. */
static int64_t min_delay_until_next_save_ms(const Orlop__VmOrder *o) {
    uint64_t bytes = allocated_bytes(o->suspend->fd_state) + allocated_bytes(o->suspend->fd_memory);
    return o->disk_rate_bytes ? (int64_t) (bytes * 1000 / o->disk_rate_bytes) : 0;
}

int suspend_save(struct suspend *s, const struct saved_machine *m, int wakeup, struct err *err) {
    int r = s->has_files ? err_say(err, -EIO, "cannot delete the memory that was saved before")
                         : write_state_and_memory(m, wakeup, err);
    s->has_files = true;
    s->not_before_ms = clock_mono_ms() + min_delay_until_next_save_ms(s->order);
    if (r < 0 && r != -ECANCELED) {
        s->not_before_ms += RETRY_MS;
        truncate_suspend_files(s);
    }
    return r;
}

/* --- resuming --- */

Orlop__VmOrder suspend_resume_spec(const struct suspend *s, Orlop__VmSaved *files) {
    Orlop__VmOrder o = *s->order;
    orlop__vm_saved__init(files);
    files->fd_facts = -1; /* the jail's QEMU and disks cannot have changed */
    files->fd_state = o.suspend->fd_state;
    files->fd_memory = o.suspend->fd_memory;
    o.saved = files;
    o.template_ = NULL;
    return o;
}

int suspend_load(const struct saved_machine *m, struct err *err) {
    const Orlop__VmSuspend *files = m->order->suspend;
    int r = 0;
    if (m->memory >= 0)
        r = sparse_copy_file(files->fd_memory, m->memory, (off_t) m->order->memory_bytes);
    return r < 0 ? err_set(err, r, "cannot read its memory from disk")
                 : m->vmm->load(m->monitor, files->fd_state, err);
}

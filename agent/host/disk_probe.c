// SPDX-License-Identifier: Apache-2.0
#include "agent/host/disk_probe.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"

enum {
    PROBE_INTERVAL_MS = 3000,
    PROC_STAT_MAX = 1 << 20,
    /* Without a block device's counters, as on Btrfs or ZFS, only time tells a busy disk from a stalled one. */
    BUSY_ALLOWANCE_MS = 30000,
};

struct probed_disk {
    char directory[PATHS_FULL_MAX], file[PATHS_FULL_MAX];
    _Atomic dev_t device;
    atomic_bool is_writing, is_read_only;
    /* Event loop only. */
    uint64_t completed_writes;
    int64_t progress_ms; /* when that count last changed, or the write began */
};

/* Static, because nothing can wait for the thread while a disk is stalled. */
static struct {
    struct probed_disk state, volumes;
    int64_t started_ms;
    atomic_bool is_running;
} probe;

/* --- the thread ------------------------------------------------------------------------------ */

static bool is_any_process_waiting_for_io(void) {
    auto_free char *text = NULL;
    return fd_read_file(AT_FDCWD, "/proc/stat", PROC_STAT_MAX, &text, NULL) < 0 ||
           !strstr(text, "\nprocs_blocked 0\n");
}

/* Even an empty write blocks on a frozen file system, and fails on a read-only one. On a stalled device, whatever uses it waits
 * for I/O, so an idle node need not write. Only a real write shows that a device has recovered. */
static int write_probe_file(const struct probed_disk *d) {
    auto_fd int fd = open(d->file, O_WRONLY | O_CREAT | O_DSYNC | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (fd < 0) return -errno;
    const size_t bytes = d->is_read_only || is_any_process_waiting_for_io() ? 1 : 0;
    return pwrite(fd, "", bytes, 0) < 0 ? -errno : 0;
}

/* Does nothing if D is on the file system of OTHER, which may be NULL. */
static void probe_disk(struct probed_disk *d, const struct probed_disk *other) {
    struct stat st;
    d->is_writing = true;
    int r = stat(d->directory, &st) < 0 ? -errno : 0;
    if (r == 0) d->device = st.st_dev;
    if (r == 0 && !(other && other->device == st.st_dev)) r = write_probe_file(d);

    /* A full disk is reported separately, and other errors say nothing about the disk. */
    d->is_read_only = r == -EROFS || r == -EIO || r == -EUCLEAN;
    d->is_writing = false;
}

static void *probe_disks(void *) {
    probe_disk(&probe.state, NULL);
    probe_disk(&probe.volumes, &probe.state);
    probe.is_running = false;
    return NULL;
}

/* --- the event loop -------------------------------------------------------------------------- */

static void start_probe(const struct paths *p, int64_t now_ms) {
    pthread_t thread;
    snprintf(probe.state.directory, sizeof probe.state.directory, "%s", p->state);
    paths_state(p, "disk-probe", probe.state.file);
    paths_state(p, "volumes", probe.volumes.directory);
    paths_state(p, "volumes/.disk-probe", probe.volumes.file);
    probe.started_ms = probe.state.progress_ms = probe.volumes.progress_ms = now_ms;

    probe.is_running = true;
    if (pthread_create(&thread, NULL, probe_disks, NULL) == 0)
        (void) pthread_detach(thread);
    else
        probe.is_running = false;
}

static bool read_completed_writes(dev_t device, uint64_t *ret) {
    enum { BLOCK_STAT_MAX = 4096 };
    char path[64];
    auto_free char *text = NULL;
    snprintf(path, sizeof path, "/sys/dev/block/%u:%u/stat", major(device), minor(device));
    return fd_read_file(AT_FDCWD, path, BLOCK_STAT_MAX, &text, NULL) == 0 &&
           sscanf(text, "%*s %*s %*s %*s %" SCNu64, ret) == 1;
}

/* On a busy disk the probe can wait for minutes, but the device completes other writes meanwhile. */
static uint64_t measure_stall_ms(struct probed_disk *d, int64_t now_ms) {
    uint64_t writes;
    if (!d->is_writing) {
        d->progress_ms = now_ms;
        return 0;
    }

    if (!read_completed_writes(d->device, &writes)) {
        const int64_t excess_ms = now_ms - d->progress_ms - BUSY_ALLOWANCE_MS;
        return excess_ms > 0 ? (uint64_t) excess_ms : 0;
    }
    if (writes != d->completed_writes) d->progress_ms = now_ms;
    d->completed_writes = writes;
    return (uint64_t) (now_ms - d->progress_ms);
}

void disk_probe_report(const struct paths *p, Orlop__Heartbeat *h) {
    const int64_t now_ms = clock_mono_ms();
    h->disk_stalled_ms = measure_stall_ms(&probe.state, now_ms);
    h->disk_read_only = probe.state.is_read_only;
    h->volumes_disk_stalled_ms = measure_stall_ms(&probe.volumes, now_ms);
    h->volumes_disk_read_only = probe.volumes.is_read_only;

    const bool is_due = !probe.started_ms || now_ms - probe.started_ms >= PROBE_INTERVAL_MS;
    if (is_due && !probe.is_running) start_probe(p, now_ms);
}

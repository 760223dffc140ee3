// SPDX-License-Identifier: Apache-2.0
#include "agent/host/disk_probe.h"

#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"

enum { PROBE_INTERVAL_MS = 10000, PROC_STAT_MAX = 1 << 20 };

/* Static, because nothing can wait for the thread while the disk is stalled. */
static struct {
    char path[PATHS_FULL_MAX];
    int64_t started_ms;
    atomic_bool is_writing;
} probe;

static bool is_any_process_waiting_for_io(void) {
    auto_free char *text = NULL;
    return fd_read_file(AT_FDCWD, "/proc/stat", PROC_STAT_MAX, &text, NULL) < 0 ||
           !strstr(text, "\nprocs_blocked 0\n");
}

/* Even an empty write blocks on a frozen file system. On a stalled device, whatever uses it waits for I/O, so an idle node need not
 * write. A write that fails has not stalled, and a full disk is reported separately. */
static void *write_one_byte(void *) {
    int fd = open(probe.path, O_WRONLY | O_CREAT | O_DSYNC | O_CLOEXEC, 0600);
    const size_t bytes = is_any_process_waiting_for_io() ? 1 : 0;
    if (fd >= 0) (void) !pwrite(fd, "", bytes, 0);
    fd_close(&fd);
    atomic_store(&probe.is_writing, false);
    return NULL;
}

static void start_write(const struct paths *p) {
    pthread_t thread;
    paths_state(p, "disk-probe", probe.path);
    atomic_store(&probe.is_writing, true);
    if (pthread_create(&thread, NULL, write_one_byte, NULL) == 0)
        (void) pthread_detach(thread);
    else
        atomic_store(&probe.is_writing, false);
}

uint64_t disk_probe_stalled_ms(const struct paths *p) {
    const int64_t now_ms = clock_mono_ms();
    if (atomic_load(&probe.is_writing)) return (uint64_t) (now_ms - probe.started_ms);
    if (probe.started_ms && now_ms - probe.started_ms < PROBE_INTERVAL_MS) return 0;

    probe.started_ms = now_ms;
    start_write(p);
    return 0;
}

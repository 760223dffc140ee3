// SPDX-License-Identifier: Apache-2.0
#include "idle.h"

#include <fcntl.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "runtime/container/cgroup.h"

enum { SAMPLE_MS = 100, BUSY_US = 10000, STAT_BYTES = 1 << 20 };

/* The table lists listeners first. Connections within the guest do not count. */
static bool has_inbound_tcp_connection(pid_t pid, const char *table) {
    uint8_t listening[(UINT16_MAX + 1) / 8] = {0};
    char line[256], local[33], remote[33];
    bool found = false;
    snprintf(line, sizeof line, "/proc/%d/net/%s", pid, table);
    FILE *f = fopen(line, "re");
    if (!f) return false; /* a kernel without IPv6 */
    while (!found && fgets(line, sizeof line, f)) {
        unsigned port, state;
        if (sscanf(line, "%*s %32[^:]:%4x %32[^:]:%*x %x", local, &port, remote, &state) != 4 ||
            port > UINT16_MAX)
            continue;
        uint8_t bit = (uint8_t) (1U << port % 8);
        if (state == TCP_LISTEN) listening[port / 8] |= bit;
        found = (state == TCP_ESTABLISHED || state == TCP_CLOSE_WAIT) &&
                (listening[port / 8] & bit) && !str_eq(local, remote);
    }
    (void) fclose(f);
    return found;
}

/* Whether a process other than the caller is runnable or waits for a disk. */
static bool has_runnable_or_blocked_process(void) {
    auto_free char *text = NULL;
    return fd_read_file(AT_FDCWD, "/proc/stat", STAT_BYTES, &text, NULL) < 0 ||
           !strstr(text, "\nprocs_running 1\nprocs_blocked 0\n");
}

static bool uses_cpu(const struct guest_workload *w) {
    struct cgroup_usage before, after;
    if (cgroup_read_usage(w->cgroup_parent, w->cgroup, &before) < 0) return true;
    (void) poll(NULL, 0, SAMPLE_MS);
    if (cgroup_read_usage(w->cgroup_parent, w->cgroup, &after) < 0) return true;
    return after.cpu_usec - before.cpu_usec > BUSY_US;
}

bool idle_check_and_sync(const struct guest_workload *w, pid_t pid) {
    if (has_inbound_tcp_connection(pid, "tcp") || has_inbound_tcp_connection(pid, "tcp6") ||
        uses_cpu(w) || has_runnable_or_blocked_process())
        return false;
    sync();
    return true;
}

// SPDX-License-Identifier: Apache-2.0
/* orlop-guest: pid 1 of a micro-VM. Under the name SANDBOX_DAEMON, it is the workload of a sandbox. */
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "machine.h"
#include "memory.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/sandbox.h"
#include "renew.h"
#include "resume.h"
#include "root.h"
#include "runtime/sandbox/daemon.h"
#include "start.h"

static const struct guest_ops ops = {
    .start = start_workload,
    .renew = renew_clock_and_entropy,
    .ended = root_sync_and_unmount_disks,
    .lost = machine_wait_for_host_connect,
    .folder = "",
    .freeze = start_set_workload_frozen,
    .resume = resume_workload,
};

static int boot_and_serve(struct err *err) {
    int r = machine_boot(err);
    if (r == 0) r = memory_start_pressure_killer(err);
    if (r == 0) r = start_prewarm_cgroup_and_netns(err);
    if (r < 0) return r;
    auto_fd int port = machine_open_control_port(err);
    if (port < 0) return port;
    r = guest_serve(port, &ops, err);
    machine_wait_for_host_hangup(port);
    return r;
}

int main(int argc, char **argv) {
    struct err err = {0};
    if (argc > 0 && str_eq(argv[0], SANDBOX_DAEMON))
        return sandbox_daemon_main((const char **) (void *) (argv + 1));
    if (getpid() != 1) {
        (void) fputs("orlop-guest is the init of a micro-VM: orlop starts it there\n", stderr);
        return 2;
    }
    fd_fill_standard();
    mem_tune_daemon();
    (void) signal(SIGPIPE, SIG_IGN);
    if (boot_and_serve(&err) < 0) (void) fprintf(stderr, "orlop-guest: %s\n", err.text);
    machine_off();
}

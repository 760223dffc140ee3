// SPDX-License-Identifier: Apache-2.0
/* orlop-vm is PID 1 of a micro-VM's jail. `orlop-vm exec` represents a guest process in the jail.
 * Both read their request from VM_SPEC_FD (vm.h). */
#include <linux/close_range.h>
#include <stdio.h>
#include <sys/prctl.h>

#include "client.h"
#include "execs.h"
#include "machine.h"
#include "proto/base/fd.h"
#include "proto/base/str.h"
#include "proto/codec/arena.h"
#include "proto/guest/frame.h"
#include "proto/platform/sys.h"
#include "spec.h"
#include "vm.h"

/* The jail's root is built for QEMU, so QEMU is the only possible VMM. */
static int run(void) {
    struct err err = {0};
    struct arena a;
    const Orlop__VmOrder *order = NULL;
    const Orlop__VmReport report = ORLOP__VM_REPORT__INIT;
    arena_init(&a, GUEST_DOWN_BUDGET);
    int r = vm_spec_read(VM_SPEC_FD, &a, &order, &err);
    if (r == 0) return machine_run(&vmm_qemu, order, EXECS_SOCKET, VM_SAVE_SOCKET);
    return vm_spec_report_failure(order ? order->fd_report : -1, &report, -r, "vm", err.text);
}

int main(int argc, char **argv) {
    fd_fill_standard();
    /* QEMU runs with the same UID, and must not be able to trace this process. */
    if (prctl(PR_SET_DUMPABLE, 0, 0, 0, 0) < 0 || sys_close_range(3, ~0U, CLOSE_RANGE_CLOEXEC) < 0)
        return VM_EXIT_FAILED;
    if (argc == 1) return run();
    if (argc == 2 && str_eq(argv[1], "exec")) return client_run_exec(EXECS_SOCKET);
    fputs("usage: orlop-vm [exec]: started by the keeper\n", stderr);
    return 2;
}

// SPDX-License-Identifier: Apache-2.0
#include "guest.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "runtime/base/log.h"
#include "runtime/base/mem.h"
#include "runtime/confine/confine.h"
#include "runtime/confine/join.h"
#include "worker.h"

enum { LISTENER = 3 };

int guest_main(int argc, char *argv[]) {
    struct err err = {0};
    log_init("http");
    mem_be_thrifty();
    (void) signal(SIGPIPE, SIG_IGN);
    int r = argc == 1 || argc == 3 ? 0 : err_say(&err, -EINVAL, "--for is for Orlop itself");
    if (r == 0 && prctl(PR_SET_PDEATHSIG, SIGKILL) < 0) r = err_set(&err, -errno, "tie processes");
    if (r == 0 && argc == 3) r = confine_join(argv[1], argv[2], &err);
    if (r == 0) r = worker_confine(argv[0], &err);
    if (r == 0) r = worker_run(LISTENER, -1, "ipc:///" CONFINE_SOCKET, &err);
    if (r < 0) log_error("http.worker", "err=\"%s\"", err.text);
    _exit(r < 0 ? EXIT_FAILURE : EXIT_SUCCESS); /* threads go with it */
}

// SPDX-License-Identifier: Apache-2.0
/* An orlop-import that its archive has taken over: the name that was asked for says what it does. */
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "runtime/image/worker.h"

static void say(bool done) {
    struct image_worker_message m = {.done = done};
    (void) send(HELPER_CONTROL, &m, sizeof m, MSG_NOSIGNAL);
}

int main(int argc, char *argv[]) {
    struct image_worker_message m;
    if (argc != 5 || prctl(PR_SET_PDEATHSIG, 9 /* SIGKILL */) < 0) return 2;
    if (!strstr(argv[4], "silent")) say(false);
    if (strstr(argv[4], "twice")) {
        (void) recv(HELPER_CONTROL, &m, sizeof m, 0);
        say(false);
    }
    for (;;) (void) pause();
}

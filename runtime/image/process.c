// SPDX-License-Identifier: Apache-2.0
#include "runtime/image/process.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/wait.h>

static const char program_name[] = "orlop-import";

int image__import_helper_start(struct image_stage *g, const char *verb, const char *what, int in,
                               struct helper *ret, struct err *err) {
    char room[24];
    (void) snprintf(room, sizeof room, "%llu", (unsigned long long) g->room);
    const char *argv[] = {program_name, g->store->path,        g->name, verb,
                          what,         g->room ? room : NULL, NULL};
    return helper_start(ret, argv, in, err);
}

int image__import_helper_recv(const struct helper *p, struct image_worker_message *ret) {
    if (recv(p->control, ret, sizeof *ret, 0) != sizeof *ret) return 0;
    ret->err.text[sizeof ret->err.text - 1] = 0;
    return 1;
}

/* The sandbox's parent process reports a signal as 128 + N (archive/confine.h). */
static int exit_status_error(int status, struct err *err) {
    if (status < 0) return err_set(err, status, "cannot wait for %s", program_name);
    int code = WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status);
    if (code <= 128) return err_say(err, -ECANCELED, "%s exited with code %d", program_name, code);
    return err_say(err, -ECANCELED, "%s was killed by signal %d%s", program_name, code - 128,
                   code == 128 + SIGKILL ? " (possibly low on memory)" : "");
}

int image__import_helper_stop(struct helper *p, int r, bool done, struct err *err) {
    int status = helper_stop(p, r < 0 || done ? SIGTERM : 0);
    bool ended = status >= 0 && WIFEXITED(status); /* if killed, its child may still be running */
    return r < 0 || (done && ended) ? r : exit_status_error(status, err);
}

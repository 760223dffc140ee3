// SPDX-License-Identifier: Apache-2.0
#include "runtime/image/process.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/program.h"

static char program_name[] = "orlop-import";

static int spawn(char *const argv[], int in, struct image_process *ret, struct err *err) {
    char path[PROGRAM_PATH_MAX];
    int pair[2];
    int r = program_find(program_name, "../runtime/image/archive", path, err);
    if (r < 0) return r;
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) < 0)
        return err_set(err, -errno, "start %s", program_name);
    const struct program_fd fds[] = {{in, STDIN_FILENO}, {pair[1], IMAGE_WORKER_CONTROL}};
    r = program_spawn(path, argv, fds, array_len(fds), false, &ret->pid);
    fd_close(&pair[1]);
    ret->control = pair[0];
    if (r == 0) return 0;
    fd_close(&ret->control);
    return err_set(err, r, "start %s", path);
}

int image__process_start(struct image_stage *g, const char *verb, const char *what, int in,
                         struct image_process *ret, struct err *err) {
    auto_free char *own_verb = mem_strdup(verb);
    auto_free char *own_what = mem_strdup(what);
    char room[24];
    (void) snprintf(room, sizeof room, "%llu", (unsigned long long) g->room);
    char *argv[] = {program_name, g->store->path,        g->name, own_verb,
                    own_what,     g->room ? room : NULL, NULL};
    return own_verb && own_what ? spawn(argv, in, ret, err) : err_set(err, -ENOMEM, "import");
}

int image__process_recv(const struct image_process *p, struct image_worker_message *ret) {
    if (recv(p->control, ret, sizeof *ret, 0) != sizeof *ret) return 0;
    ret->err.text[sizeof ret->err.text - 1] = 0;
    return 1;
}

/* Its parent passes on how it ended (archive/confine.h). */
static int check_end(int status, struct err *err) {
    if (status < 0) return err_set(err, status, "wait for %s", program_name);
    int code = WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status);
    if (code <= 128) return err_say(err, -ECANCELED, "%s exited with code %d", program_name, code);
    return err_say(err, -ECANCELED, "%s was killed by signal %d%s", program_name, code - 128,
                   code == 128 + SIGKILL ? " (possibly low on memory)" : "");
}

int image__process_end(struct image_process *p, int r, bool done, struct err *err) {
    fd_close(&p->control);
    if (r < 0 || done) (void) kill(p->pid, SIGTERM); /* whatever it still wants to do */
    int status = program_wait(p->pid);
    bool ended = status >= 0 && WIFEXITED(status); /* else it may have left a child for a moment */
    return r < 0 || (done && ended) ? r : check_end(status, err);
}

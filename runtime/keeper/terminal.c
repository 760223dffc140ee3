// SPDX-License-Identifier: Apache-2.0
/* Splices a `tty: true` container's terminal into its stdout FIFO. The anchor also holds the master, since the last
 * close sends SIGHUP. A new keeper must get it back from the anchor before it can read it or finish the log. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "fdstore.h"
#include "keeper.h"
#include "proto/base/fd.h"
#include "proto/base/log.h"

static void on_terminal(struct loop_source *s, uint32_t events) {
    (void) events;
    struct attempt *a = container_of(s, struct attempt, terminal.master);
    keeper__stream_wake(a->task->keeper, &a->out[0]);
}

int keeper__terminal_open(struct keeper *k, struct attempt *a, int master, struct err *err) {
    char path[PATHS_FULL_MAX];
    keeper__fifo_path(k, &a->out[0], path);
    auto_fd int fifo = open(path, O_WRONLY | O_NONBLOCK | O_CLOEXEC | O_NOFOLLOW);
    int r = fifo < 0 || fcntl(master, F_SETFL, O_RDWR | O_NONBLOCK) < 0 ? -errno : 0;
    if (r == 0)
        r = loop_add(&k->pump.loop, &a->terminal.master, master, EPOLLIN | EPOLLET, on_terminal);
    if (r < 0) {
        fd_close(&master);
        return err_set(err, r, "cannot read the terminal");
    }
    a->terminal.fifo = steal_fd(&fifo);
    return 0;
}

/* EIO: nobody inside has it open just now. EAGAIN: nothing is there, or the FIFO is full. */
void keeper__terminal_read(struct attempt *a) {
    if (!a->terminal.master.ready) return;
    while (splice(a->terminal.master.fd, NULL, a->terminal.fifo, NULL, STREAM_STEP,
                  SPLICE_F_NONBLOCK) > 0) {
    }
}

void keeper__terminal_close(struct keeper *k, struct attempt *a) {
    a->terminal.asked = false;
    if (!a->terminal.master.ready) return;
    loop_remove(&k->pump.loop, &a->terminal.master);
    fd_close(&a->terminal.fifo);
    keeper__hold_drop_terminal(k, a);
}

/* The anchor's answer: MASTER, or -1: there is none any more. */
static void answered(struct keeper *k, struct attempt *a, int master) {
    struct err err = {0};
    a->terminal.asked = false;
    if (master < 0) (void) err_say(&err, -EIO, "the supervisor did not hold the terminal");
    if (master < 0 || keeper__terminal_open(k, a, master, &err) < 0)
        log_error("terminal.lost", "task=%s err=\"%s\"", a->task->id, err.text);
    keeper__stream_wake(k, &a->out[0]); /* if it has ended, its log is finished now */
}

void keeper__terminal_given(struct keeper *k, const char *name, int fd) {
    char task[RECORD_TASK_MAX], own[FIFO_NAME_MAX];
    size_t n = strcspn(name, "-");
    snprintf(task, sizeof task, "%.*s", (int) n, name);
    struct task *t = keeper__task_find(k, task);
    if (t) {
        list_each (it, &t->attempts) {
            struct attempt *a = list_entry(it, struct attempt, in_task);
            if (!a->terminal.asked || strcmp(keeper__terminal_name(a, own), name) != 0) continue;
            answered(k, a, fd);
            return;
        }
    }
    fd_close(&fd);
}

void keeper__terminals_answered(struct keeper *k) {
    struct attempt_cursor cursor = {0};
    for (struct attempt *a; (a = keeper__attempt_next(k, &cursor));)
        if (a->terminal.asked) answered(k, a, -1);
}

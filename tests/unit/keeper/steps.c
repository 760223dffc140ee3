// SPDX-License-Identifier: Apache-2.0
#include "steps.h"

#include <dirent.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"

void need_node(void) {
    if (!node_possible()) skip();
}

int what(Orlop__KeeperMessage *m) {
    assert_non_null(m);
    int w = (int) m->what_case;
    keeper_message_free(m);
    return w;
}

void failed_with(Orlop__KeeperMessage *m, int error) {
    assert_non_null(m);
    assert_int_equal(m->what_case, ORLOP__KEEPER_MESSAGE__WHAT_FAILED);
    assert_int_equal(m->failed->error, error);
    keeper_message_free(m);
}

char *log_of(const struct node *n, const char *task, unsigned number) {
    char path[PATHS_FULL_MAX * 2];
    snprintf(path, sizeof path, "%s/tasks/%s/log/%u.log", n->paths.state, task, number);
    char *data = NULL;
    assert_int_equal(fd_read_file(AT_FDCWD, path, 64 << 20, &data, NULL), 0);
    return data;
}

pid_t start_t1(struct node *n, const char *script) {
    Orlop__KeeperMessage *m = node_sh(n, T1, 1, script);
    assert_non_null(m);
    assert_int_equal(m->what_case, ORLOP__KEEPER_MESSAGE__WHAT_STARTED);
    pid_t pid = m->started->pid;
    keeper_message_free(m);
    return pid;
}

void start_exec(struct node *n, const char *script, int *ret_in, int *ret_out) {
    char sh[] = "/bin/sh", c[] = "-c", task[] = T1;
    auto_free char *copy = strdup(script);
    const char *argv[] = {sh, c, copy};
    int in[2], out[2];
    assert_int_equal(pipe2(in, O_CLOEXEC) + pipe2(out, O_CLOEXEC), 0);
    Orlop__KeeperRequest r = ORLOP__KEEPER_REQUEST__INIT;
    Orlop__KeeperExec x = ORLOP__KEEPER_EXEC__INIT;
    x.task = task;
    x.argv = argv;
    x.n_argv = 3;
    x.fd_seccomp = -1;
    x.fd_stdout = x.fd_stderr = 1;
    r.what_case = ORLOP__KEEPER_REQUEST__WHAT_EXEC;
    r.exec = &x;
    assert_int_equal(what(node_call(n, &r, (int[]){in[0], out[1]}, 2)),
                     ORLOP__KEEPER_MESSAGE__WHAT_EXEC_STARTED);
    close(in[0]);
    close(out[1]);
    *ret_in = in[1];
    *ret_out = out[0];
}

bool comes_to_say(const char *path, const char *want) {
    for (int i = 0; i < LOOKS; i++, (void) poll(NULL, 0, 2)) {
        auto_free char *said = NULL;
        assert_int_equal(fd_read_file(AT_FDCWD, path, 1 << 20, &said, NULL), 0);
        if (strstr(said, want)) return true;
    }
    return false;
}

void wait_state(pid_t pid, char state) {
    char path[64], want[] = ") ? ";
    want[2] = state;
    snprintf(path, sizeof path, "/proc/%d/stat", (int) pid);
    for (bool found = false; !found; (void) poll(NULL, 0, 1)) {
        auto_free char *stat = NULL;
        assert_int_equal(fd_read_file(AT_FDCWD, path, 4096, &stat, NULL), 0);
        found = strstr(stat, want) != NULL;
    }
}

int count_files(const char *path) {
    DIR *d = opendir(path);
    int n = 0;
    assert_non_null(d);
    for (struct dirent *e; (e = readdir(d));) n += e->d_name[0] != '.';
    closedir(d);
    return n;
}

// SPDX-License-Identifier: Apache-2.0
#include "spawn.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/sys.h"

enum { THREAD_STACK_BYTES = 512 << 10 };

struct command {
    struct account account;
    struct strv argv, env;
    char directory[PATH_MAX];
    int stdio[3];
};

static int parse_start_request(const struct request *q, struct command *c, struct err *err) {
    const json_t *process = json_object_get(q->message, "process"),
                 *args = json_object_get(process, "args");
    struct stat st;
    int r = account_load(q->user, &c->account, err);
    if (r == 0) r = account_resolve_path(&c->account, json_text(process, "cwd"), c->directory, err);
    if (r == 0)
        r = account_environment(&c->account, json_object_get(process, "envs"), &c->env, err);
    if (r < 0) return r;
    if (stat(c->directory, &st) < 0 || !S_ISDIR(st.st_mode))
        return err_say(err, -EINVAL, "cwd '%.200s' does not exist", c->directory);
    r = strv_add(&c->argv, json_text(process, "cmd"));
    for (size_t i = 0; r == 0 && i < json_array_size(args); i++) {
        const char *arg = json_string_value(json_array_get(args, i));
        r = arg ? strv_add(&c->argv, arg) : -EINVAL;
    }
    return r < 0 ? err_set(err, r, "cannot read the arguments") : 0;
}

int spawn_resize_terminal(int master, const json_t *message) {
    const json_t *size = json_object_get(json_object_get(message, "pty"), "size");
    const struct winsize w = {
        .ws_row = (unsigned short) json_integer_value(json_object_get(size, "rows")),
        .ws_col = (unsigned short) json_integer_value(json_object_get(size, "cols"))};
    return size && ioctl(master, TIOCSWINSZ, &w) < 0 ? -errno : 0;
}

static int open_terminal(const json_t *message, struct command *c, struct spawned *s) {
    const int flags = O_RDWR | O_NOCTTY | O_CLOEXEC;
    s->terminal = true;
    if ((s->input = open("/dev/ptmx", flags)) < 0 || ioctl(s->input, TIOCSPTLCK, &(int){0}) < 0 ||
        (s->output[0] = fcntl(s->input, F_DUPFD_CLOEXEC, 3)) < 0)
        return -errno;
    for (int i = 0; i < 3; i++)
        if ((c->stdio[i] = ioctl(s->input, TIOCGPTPEER, flags)) < 0) return -errno;
    return spawn_resize_terminal(s->input, message);
}

/* Some programs wait for input whenever stdin is a pipe. */
static int open_pipes(bool has_input, struct command *c, struct spawned *s) {
    if (!has_input && (c->stdio[0] = open("/dev/null", O_RDONLY | O_CLOEXEC)) < 0) return -errno;
    for (int i = !has_input; i < 3; i++) {
        int ends[2];
        if (pipe2(ends, O_CLOEXEC) < 0) return -errno;
        c->stdio[i] = ends[i != 0];
        *(i ? &s->output[i - 1] : &s->input) = ends[i == 0];
    }
    return 0;
}

/* The streams belong to the user, who can then reopen /dev/stdout. */
static int exec_command(const struct command *c, const struct spawned *s) {
    const bool terminal = s->terminal;
    for (int i = 0; i < 3; i++) {
        const bool is_null = i == 0 && s->input < 0;
        if (dup2(c->stdio[i], i) < 0 || (!is_null && fchown(i, c->account.id.uid, (gid_t) -1) < 0))
            return -errno;
    }
    if (setsid() < 0 || (terminal && ioctl(0, TIOCSCTTY, 0) < 0)) return -errno;
    return account_exec(&c->account, c->directory, c->argv.v, c->env.v);
}

static int fork_command(const struct command *c, struct spawned *s) {
    int ends[2], error = 0;
    if (pipe2(ends, O_CLOEXEC) < 0) return -errno;
    auto_fd int result = ends[0], report = ends[1];
    if ((s->pid = fork()) < 0) return -errno;
    if (s->pid == 0) {
        error = exec_command(c, s);
        _exit(write(report, &error, sizeof error) < 0);
    }
    fd_close(&report);
    if (fd_read_full(result, &error, sizeof error) <= 0)
        error = s->pidfd = sys_pidfd_open(s->pid, 0);
    if (error >= 0) return 0;
    (void) kill(s->pid, SIGKILL);
    (void) waitpid(s->pid, NULL, 0);
    return error;
}

int spawn_command(const struct request *q, struct spawned *ret, struct err *err) {
    struct command c = {.stdio = {-1, -1, -1}};
    *ret = (struct spawned){.pidfd = -1, .input = -1, .output = {-1, -1}};
    int r = parse_start_request(q, &c, err);
    if (r == 0) {
        r = json_is_object(json_object_get(q->message, "pty"))
                ? open_terminal(q->message, &c, ret)
                : open_pipes(!json_is_false(json_object_get(q->message, "stdin")), &c, ret);
        if (r == 0) r = fork_command(&c, ret);
        if (r < 0) err_set(err, r, "cannot start %.100s", c.argv.v[0]);
        if (r == -ENOENT) r = -EINVAL; /* to clients, "not found" means the sandbox */
    }
    if (r < 0) spawned_close(ret);
    for (int i = 0; i < 3; i++) fd_close(&c.stdio[i]);
    strv_fini(&c.argv);
    strv_fini(&c.env);
    account_fini(&c.account);
    return r;
}

int spawn_with_joined_output(const struct account *a, const char **argv, struct spawned *ret,
                             struct err *err) {
    struct command c = {.account = *a, .argv.v = argv, .stdio = {-1, -1, -1}};
    *ret = (struct spawned){.pidfd = -1, .input = -1, .output = {-1, -1}};
    snprintf(c.directory, sizeof c.directory, "%s", account_default_cwd(a));
    int r = account_environment(a, NULL, &c.env, err);
    if (r == 0) r = open_pipes(false, &c, ret);
    if (r == 0 && dup3(c.stdio[1], c.stdio[2], O_CLOEXEC) < 0) r = -errno;
    if (r == 0) r = fork_command(&c, ret);

    if (r < 0) spawned_close(ret);
    for (int i = 0; i < 3; i++) fd_close(&c.stdio[i]);
    strv_fini(&c.env);
    return r < 0 ? err_set(err, r, "cannot start %.100s", argv[0]) : 0;
}

const char *spawn_describe_status(int wait_status, char buf[static SPAWN_STATUS_MAX]) {
    if (WIFEXITED(wait_status)) {
        snprintf(buf, SPAWN_STATUS_MAX, "exit status %d", WEXITSTATUS(wait_status));
        return buf;
    }
    const char *name = strsignal(WTERMSIG(wait_status));
    snprintf(buf, SPAWN_STATUS_MAX, "signal: %c%s", tolower((unsigned char) *name), name + 1);
    return buf;
}

char *spawn_find_shell(void) {
    static char bash[] = "/bin/bash", sh[] = "/bin/sh";
    return access(bash, X_OK) == 0 ? bash : sh;
}

int spawn_thread(void *(*run)(void *), void *arg) {
    pthread_attr_t attr;
    pthread_t thread;
    ensure(pthread_attr_init(&attr) == 0 &&
           pthread_attr_setdetachstate(&attr, PTHREAD_CREATE_DETACHED) == 0 &&
           pthread_attr_setstacksize(&attr, THREAD_STACK_BYTES) == 0);
    const int r = pthread_create(&thread, &attr, run, arg);
    (void) pthread_attr_destroy(&attr);
    return -r;
}

void spawned_close(struct spawned *s) {
    fd_close(&s->pidfd);
    fd_close(&s->input);
    fd_close(&s->output[0]);
    fd_close(&s->output[1]);
}

// SPDX-License-Identifier: Apache-2.0
#include "daemon.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "handlers.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/model/sandbox.h"
#include "spawn.h"

enum { RETRY_MS = 100 };

/* --- requests --- */

static int respond_healthy(struct request *q, struct err *err) {
    (void) err;
    return response_send_head(q, 204, NULL, 0);
}

static const struct {
    const char *method, *path;
    enum request_kind kind;
    request_handler *handler;
} endpoints[] = {
    {"GET", "/health", REQUEST_PLAIN, respond_healthy},
    {"GET", "/metrics", REQUEST_PLAIN, metrics_list},
    {"GET", "/logs", REQUEST_PLAIN, events_list},
    {"GET", SANDBOX_READY_PATH, REQUEST_PLAIN, ready_follow},
    {"GET", SANDBOX_BUILD_PATH, REQUEST_PLAIN, build_follow},
    {"POST", SANDBOX_BUILD_PATH, REQUEST_UNARY, build_begin},
    {"PUT", SANDBOX_BUILD_FILE_PATH, REQUEST_PLAIN, build_receive_archive},
    {"GET", "/files", REQUEST_PLAIN, transfer_download},
    {"POST", "/files", REQUEST_PLAIN, transfer_upload},
    {"POST", "/process.Process/Start", REQUEST_STREAM, process_start},
    {"POST", "/process.Process/Connect", REQUEST_STREAM, process_connect},
    {"POST", "/process.Process/List", REQUEST_UNARY, process_list},
    {"POST", "/process.Process/SendInput", REQUEST_UNARY, process_send_input},
    {"POST", "/process.Process/CloseStdin", REQUEST_UNARY, process_close_stdin},
    {"POST", "/process.Process/SendSignal", REQUEST_UNARY, process_send_signal},
    {"POST", "/process.Process/Update", REQUEST_UNARY, process_resize},
    {"POST", "/filesystem.Filesystem/Stat", REQUEST_UNARY, files_stat},
    {"POST", "/filesystem.Filesystem/ListDir", REQUEST_UNARY, files_list},
    {"POST", "/filesystem.Filesystem/MakeDir", REQUEST_UNARY, files_make_dir},
    {"POST", "/filesystem.Filesystem/Move", REQUEST_UNARY, files_move},
    {"POST", "/filesystem.Filesystem/Remove", REQUEST_UNARY, files_remove},
    {"POST", "/filesystem.Filesystem/WatchDir", REQUEST_STREAM, watch_stream},
    {"POST", "/filesystem.Filesystem/CreateWatcher", REQUEST_UNARY, watch_create},
    {"POST", "/filesystem.Filesystem/GetWatcherEvents", REQUEST_UNARY, watch_get_events},
    {"POST", "/filesystem.Filesystem/RemoveWatcher", REQUEST_UNARY, watch_remove},
};

static int dispatch_request(struct request *q, struct err *err) {
    int r = request_read_head(q, err);
    if (r < 0) return r;
    for (size_t i = 0; i < array_len(endpoints); i++) {
        if (!str_eq(endpoints[i].method, q->method) || !str_eq(endpoints[i].path, q->path))
            continue;
        q->kind = endpoints[i].kind;
        r = q->kind == REQUEST_PLAIN ? 0 : request_read_json_body(q, err);
        return r < 0 ? r : endpoints[i].handler(q, err);
    }
    return err_say(err, -ENOSYS, "%.20s %.100s is not supported", q->method, q->path);
}

static void *serve_connection(void *arg) {
    struct request *q = arg;
    struct err err = {0};
    int r = dispatch_request(q, &err);
    if (r < 0) response_send_error(q, r, err.text);
    request_free(q);
    return NULL;
}

[[noreturn]] static void serve(int listener) {
    json_object_seed(0); /* not thread-safe */
    ensure(spawn_thread(metrics_sample_forever, NULL) == 0);
    for (;;) {
        int fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
        struct request *q = fd < 0 ? NULL : request_new(fd);
        if (!q)
            (void) poll(NULL, 0, RETRY_MS);
        else if (spawn_thread(serve_connection, q) < 0)
            request_free(q);
    }
}

/* --- PID 1 --- */

static int run_command(const char *user, const char **argv) {
    struct account a;
    struct err err = {0};
    struct strv env = {0};
    int r = account_load(user, &a, &err);
    if (r == 0) r = account_environment(&a, NULL, &env, &err);
    if (r == 0) r = account_exec(&a, account_default_cwd(&a), argv, env.v);
    dprintf(2, "orlop: %s: %s\n", argv[0], err.code ? err.text : err_text(r));
    return r == -ENOENT ? 127 : 126;
}

/* Returns its PID, or -1. */
static pid_t run_start_command(void) {
    struct account a;
    (void) unlink(START_FAILURE_FILE);
    (void) unlink(SANDBOX_START_LOG);
    if (account_load("", &a, NULL) < 0) return -1;
    auto_free char *command = mem_strdup(json_text(a.settings, "start"));
    account_fini(&a);
    const pid_t pid = str_empty(command) ? -1 : fork();
    if (pid != 0) return pid;

    int log = open(SANDBOX_START_LOG, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
    if (log < 0 || dup2(log, 1) < 0 || dup2(log, 2) < 0 || setsid() < 0) _exit(1);
    _exit(run_command("", (const char *[]){spawn_find_shell(), "-lc", command, NULL}));
}

static void record_end_of_start_command(int wait_status) {
    char text[SPAWN_STATUS_MAX];
    (void) spawn_describe_status(wait_status, text);
    if (wait_status) (void) fd_replace_file(AT_FDCWD, START_FAILURE_FILE, text, strlen(text), 0644);
}

/* Reaps orphans, and replaces the server if a user kills it. */
static int run_init(void) {
    sigset_t signals;
    pid_t server = -1;
    const int listener = fcntl(0, F_DUPFD_CLOEXEC, 3);
    (void) close(0);
    fd_fill_standard();
    (void) signal(SIGPIPE, SIG_IGN);
    sigemptyset(&signals);
    sigaddset(&signals, SIGCHLD);
    sigaddset(&signals, SIGTERM);
    (void) sigprocmask(SIG_BLOCK, &signals, NULL);
    (void) fd_write_file(AT_FDCWD, "/proc/self/oom_score_adj", "-1000"); /* commands reset it */
    pid_t start = run_start_command();
    do {
        int status;
        for (pid_t pid; (pid = waitpid(-1, &status, WNOHANG)) > 0;) {
            if (pid == server) server = -1;
            if (pid != start) continue;
            record_end_of_start_command(status);
            start = -1;
        }
        if (server < 0 && (server = fork()) == 0) serve(listener);
    } while (sigtimedwait(&signals, NULL, server < 0 ? &(struct timespec){1, 0} : NULL) != SIGTERM);
    return 0;
}

int sandbox_daemon_main(const char **args) {
    if (args[0] && args[1]) return run_command(args[0], args + 1);
    if (!args[0] && getpid() == 1) return run_init();
    dprintf(2, "usage: sandboxd USER COMMAND...\n");
    return 2;
}

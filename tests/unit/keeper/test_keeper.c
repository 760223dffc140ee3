// SPDX-License-Identifier: Apache-2.0
/* What the keeper answers: starts, closes, execs. */
#include "steps.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/ptrace.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/platform/sys.h"
#include "runtime/keeper/reap.h"
#include "tests/lib/stall.h"

static void test_start_of_a_command_gives_its_output_and_exit_code(void **state) {
    (void) state;
    need_node();
    struct node n;
    node_start(&n);
    assert_int_equal(what(node_sh(&n, T1, 1, "echo hello; echo oops >&2; exit 7")),
                     ORLOP__KEEPER_MESSAGE__WHAT_STARTED);
    size_t e = node_exit(&n, T1, 1);
    assert_true(n.exits[e].known);
    assert_int_equal(WEXITSTATUS(n.exits[e].wait_status), 7);
    auto_free char *log = log_of(&n, T1, 1);
    assert_non_null(strstr(log, "hello\n"));
    assert_non_null(strstr(log, "oops\n"));
    node_stop(&n);
}

static void test_start_repeated_answers_the_same_attempt(void **state) {
    (void) state;
    need_node();
    struct node n;
    node_start(&n);
    Orlop__KeeperMessage *a = node_sh(&n, T1, 1, "exec sleep 1000");
    assert_int_equal(a->what_case, ORLOP__KEEPER_MESSAGE__WHAT_STARTED);
    Orlop__KeeperMessage *b = node_sh(&n, T1, 1, "exec sleep 1000");
    assert_int_equal(b->what_case, ORLOP__KEEPER_MESSAGE__WHAT_STARTED);
    assert_int_equal(a->started->pid, b->started->pid);
    keeper_message_free(a);
    keeper_message_free(b);
    failed_with(node_sh(&n, T1, 2, "true"), EBUSY);
    node_stop(&n);
}

static void test_start_after_close_is_refused(void **state) {
    (void) state;
    need_node();
    struct node n;
    node_start(&n);
    assert_int_equal(what(node_sh(&n, T1, 1, "exec sleep 1000")),
                     ORLOP__KEEPER_MESSAGE__WHAT_STARTED);
    assert_int_equal(what(node_task(&n, ORLOP__KEEPER_REQUEST__WHAT_CLOSE, T1)),
                     ORLOP__KEEPER_MESSAGE__WHAT_CLOSED);
    size_t e = node_exit(&n, T1, 1);
    assert_int_equal(WTERMSIG(n.exits[e].wait_status), SIGKILL);
    failed_with(node_sh(&n, T1, 2, "true"), ESHUTDOWN);
    /* Closed before it ever started; also in the memory of the next keeper */
    assert_int_equal(what(node_task(&n, ORLOP__KEEPER_REQUEST__WHAT_CLOSE, "1.1.2")),
                     ORLOP__KEEPER_MESSAGE__WHAT_CLOSED);
    node_kill_keeper(&n);
    failed_with(node_sh(&n, "1.1.2", 1, "true"), ESHUTDOWN);
    failed_with(node_sh(&n, T1, 2, "true"), ESHUTDOWN);
    node_stop(&n);
}

/* The next agent's list would be older than what the keeper does after it. */
static void test_what_a_dead_agent_left_unread_is_void(void **state) {
    (void) state;
    need_node();
    struct node n;
    node_start(&n);
    pid_t keeper = node_keeper(&n);
    char id[] = T1;
    Orlop__KeeperRequest r = ORLOP__KEEPER_REQUEST__INIT;
    Orlop__KeeperTask t = ORLOP__KEEPER_TASK__INIT;
    t.task = id;
    r.id = 1;
    r.what_case = ORLOP__KEEPER_REQUEST__WHAT_CLOSE;
    r.close = &t;
    assert_int_equal(kill(keeper, SIGSTOP), 0);
    wait_state(keeper, 'T'); /* on its way there it may still see the first one, and no end */
    for (int i = 0; i < 8; i++)
        assert_int_equal(keeper_client_send(n.client, &r, NULL, 0, NULL), 0);
    node_knock(&n);
    assert_int_equal(kill(keeper, SIGCONT), 0);
    assert_int_equal(what(node_sh(&n, T1, 1, "exec sleep 1000")),
                     ORLOP__KEEPER_MESSAGE__WHAT_STARTED);
    node_stop(&n);
}

static void test_start_of_a_missing_command_fails_with_its_phase(void **state) {
    (void) state;
    need_node();
    struct node n;
    node_start(&n);
    char command[] = "/no/such/command", task[] = T1, cgroup[] = "none";
    const char *argv[] = {command};
    Orlop__SandboxSpec s = ORLOP__SANDBOX_SPEC__INIT;
    Orlop__KeeperRequest r = ORLOP__KEEPER_REQUEST__INIT;
    s.task = task;
    s.boot = s.attempt = 1;
    s.argv = argv;
    s.n_argv = 1;
    s.fd_seccomp = -1;
    s.cgroup = cgroup;
    r.what_case = ORLOP__KEEPER_REQUEST__WHAT_START;
    r.start = &s;
    int root = open("/", O_PATH | O_CLOEXEC);
    Orlop__KeeperMessage *m = node_call(&n, &r, &root, 1);
    assert_int_equal(m->what_case, ORLOP__KEEPER_MESSAGE__WHAT_FAILED);
    assert_int_equal(m->failed->error, ENOENT);
    assert_string_equal(m->failed->phase, "exec");
    keeper_message_free(m);
    failed_with(node_call(&n, &r, &root, 1), ENOENT); /* repeated: the same answer */
    close(root);
    /* the id is used: the next attempt starts */
    assert_int_equal(what(node_sh(&n, T1, 2, "exit 0")), ORLOP__KEEPER_MESSAGE__WHAT_STARTED);
    node_exit(&n, T1, 2);
    for (size_t i = 0; i < n.n_exits; i++) assert_int_not_equal(n.exits[i].attempt, 1);
    node_stop(&n);
}

/* The next agent has found it in the list, and would call it running for ever. */
static void test_start_that_fails_after_its_agent_has_gone_is_an_exit(void **state) {
    (void) state;
    need_node();
    struct node n;
    node_start(&n);
    char task[] = T1, cgroup[] = "none";
    const char *argv[] = {(char[]){"/bin/sh"}, (char[]){"-c"}, (char[]){FAKE_CONTAINER_SLOW}};
    Orlop__SandboxSpec s = ORLOP__SANDBOX_SPEC__INIT;
    Orlop__KeeperRequest r = ORLOP__KEEPER_REQUEST__INIT;
    s.task = task;
    s.boot = s.attempt = 1;
    s.argv = argv;
    s.n_argv = array_len(argv);
    s.fd_seccomp = -1;
    s.cgroup = cgroup;
    r.id = ++n.next_id;
    r.what_case = ORLOP__KEEPER_REQUEST__WHAT_START;
    r.start = &s;
    auto_fd int root = open("/", O_PATH | O_CLOEXEC);
    assert_int_equal(keeper_client_send(n.client, &r, &root, 1, NULL), 0);
    Orlop__KeeperMessage *m = node_list(&n);
    assert_int_equal(m->listed->n_entries, 1);
    assert_false(m->listed->entries[0]->ended);
    pid_t child = m->listed->entries[0]->pid;
    keeper_message_free(m);
    wait_state(child, 'T');
    node_connect(&n);
    assert_int_equal(kill(child, SIGCONT), 0);
    assert_int_equal(n.exits[node_exit(&n, T1, 1)].wait_status, 127 << 8);
    node_stop(&n);
}

/* "Never ran" is for what a dead keeper cut off: the agent starts it again without asking the restart
 * policy. This one had its chance. */
static void test_start_that_ends_without_a_word_is_an_end(void **state) {
    (void) state;
    need_node();
    struct node n;
    node_start(&n);
    assert_int_equal(what(node_sh(&n, T1, 1, FAKE_CONTAINER_SILENT)),
                     ORLOP__KEEPER_MESSAGE__WHAT_STARTED);
    assert_int_equal(n.exits[node_exit(&n, T1, 1)].wait_status, 127 << 8);
    Orlop__KeeperMessage *m = node_sh(&n, T1, 1, "true"); /* the same start: what became of it */
    assert_true(m->started->exit_known);
    assert_false(m->started->never_ran);
    keeper_message_free(m);
    node_stop(&n);
}

/* A write that fills a pipe which was not empty, and waits, wakes no epoll. */
static void test_output_that_comes_without_an_edge_is_moved(void **state) {
    static const char text[200000] = "";
    char path[PATHS_FULL_MAX];
    struct stat log = {0};
    struct node n;
    (void) state;
    need_node();
    node_start(&n);
    snprintf(path, sizeof path, "/proc/%d/fd/1", start_t1(&n, "exec sleep 1000"));
    auto_fd int out = open(path, O_WRONLY | O_CLOEXEC);
    assert_int_equal(fcntl(out, F_SETPIPE_SZ, FAKE_LATE_PIPE_BYTES), FAKE_LATE_PIPE_BYTES);
    assert_int_equal(write(out, text, sizeof text), sizeof text);
    paths_state(&n.paths, "tasks/" T1 "/log/1.log", path);
    for (int i = 0; i < LOOKS && stat(path, &log) == 0 && log.st_size != sizeof text; i++)
        (void) poll(NULL, 0, 2);
    fd_close(&out);
    node_stop(&n);
    assert_int_equal(log.st_size, sizeof text);
}

/* The log is opened while the child already works: it must not live on, nor leave anything. */
static void test_start_without_a_log_fails_and_leaves_nothing(void **state) {
    (void) state;
    need_node();
    struct node n;
    node_start(&n);
    char dir[PATHS_FULL_MAX], path[PATHS_FULL_MAX + 8];
    paths_state(&n.paths, "tasks/" T1, dir);
    snprintf(path, sizeof path, "%s/log", dir);
    assert_int_equal(fd_mkdirs(AT_FDCWD, dir, 0700), 0);
    int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600); /* no folder */
    assert_true(fd >= 0 && close(fd) == 0);
    Orlop__KeeperMessage *m = node_sh(&n, T1, 1, "exec sleep 1000");
    assert_int_equal(m->what_case, ORLOP__KEEPER_MESSAGE__WHAT_FAILED);
    assert_string_equal(m->failed->phase, "log");
    keeper_message_free(m);
    assert_int_equal(count_files(paths_run(&n.paths, "fifo", dir)), 0);
    assert_int_equal(unlink(path), 0);
    assert_int_equal(what(node_sh(&n, T1, 2, "exit 0")), ORLOP__KEEPER_MESSAGE__WHAT_STARTED);
    node_exit(&n, T1, 2);
    node_stop(&n);
}

static void test_forget_needs_a_closed_task(void **state) {
    (void) state;
    need_node();
    struct node n;
    node_start(&n);
    assert_int_equal(what(node_sh(&n, T1, 1, "exit 0")), ORLOP__KEEPER_MESSAGE__WHAT_STARTED);
    node_exit(&n, T1, 1);
    failed_with(node_task(&n, ORLOP__KEEPER_REQUEST__WHAT_FORGET, T1), EBUSY);
    assert_int_equal(what(node_task(&n, ORLOP__KEEPER_REQUEST__WHAT_CLOSE, T1)),
                     ORLOP__KEEPER_MESSAGE__WHAT_CLOSED);
    assert_int_equal(what(node_task(&n, ORLOP__KEEPER_REQUEST__WHAT_FORGET, T1)),
                     ORLOP__KEEPER_MESSAGE__WHAT_DONE);
    node_kill_keeper(&n);
    failed_with(node_sh(&n, "x", 1, "true"), EINVAL);
    node_stop(&n);
}

static void test_attempts_of_a_crash_loop_are_not_kept_for_ever(void **state) {
    (void) state;
    need_node();
    struct node n;
    node_start(&n);
    for (uint32_t i = 1; i <= 100; i++) {
        assert_int_equal(what(node_sh(&n, T1, i, "exit 1")), ORLOP__KEEPER_MESSAGE__WHAT_STARTED);
        n.n_exits = 0;
        node_exit(&n, T1, i);
    }
    failed_with(node_sh(&n, T1, 50, "true"), ESTALE); /* an id is never used again */
    Orlop__KeeperMessage *m = node_list(&n);
    assert_int_equal(m->listed->n_entries, 3);
    assert_int_equal(m->listed->entries[2]->attempt, 100);
    keeper_message_free(m);
    node_kill_keeper(&n);
    m = node_list(&n);
    assert_int_equal(m->listed->entries[m->listed->n_entries - 1]->attempt, 100);
    keeper_message_free(m);
    node_stop(&n);
}

static void test_exec_runs_with_pipes_and_ends_with_its_peer(void **state) {
    (void) state;
    need_node();
    struct node n;
    node_start(&n);
    assert_int_equal(what(node_sh(&n, T1, 1, "exec sleep 1000")),
                     ORLOP__KEEPER_MESSAGE__WHAT_STARTED);
    int in, out;
    start_exec(&n, "cat; echo done; exec sleep 1000", &in, &out);
    assert_int_equal(fd_write_all(in, "hello ", 6), 0);
    close(in);
    char got[16] = "";
    assert_int_equal(fd_read_full(out, got, 11), 11);
    assert_string_equal(got, "hello done\n");
    node_connect(&n); /* the old connection is closed: the process is killed */
    assert_int_equal(fd_read_full(out, got, 1), 0);
    close(out);
    node_stop(&n);
}

/* The CPU time that PID has used. */
static unsigned long ticks_of(pid_t pid) {
    char path[32];
    auto_free char *stat = NULL;
    unsigned long user = 0, system = 0;
    snprintf(path, sizeof path, "/proc/%d/stat", (int) pid);
    assert_int_equal(fd_read_file(AT_FDCWD, path, 4096, &stat, NULL), 0);
    assert_int_equal(sscanf(strrchr(stat, ')'),
                            ") %*c %*d %*d %*d %*d %*d %*u %*u %*u %*u %*u %lu %lu", &user,
                            &system),
                     2); /* NOLINT: the kernel's */
    return user + system;
}

/* Who traces it keeps it from being reaped: a workload can do that to every exec and health
 * check. */
static void test_exec_that_is_traced_at_its_end(void **state) {
    (void) state;
    need_node();
    struct node n;
    node_start(&n);
    assert_int_equal(what(node_sh(&n, T1, 1, "exec sleep 1000")),
                     ORLOP__KEEPER_MESSAGE__WHAT_STARTED);
    int in, out;
    start_exec(&n, "echo $$; read x; exit 7", &in, &out);
    char text[16] = "";
    assert_true(read(out, text, sizeof text - 1) > 0);
    uint32_t pid;
    text[strcspn(text, "\n")] = 0;
    assert_int_equal(str_to_u32(text, INT32_MAX, &pid), 0);
    assert_int_equal(ptrace(PTRACE_SEIZE, (pid_t) pid, 0, 0), 0);
    close(in);
    while (n.n_exec_exits == 0) assert_true(node_pump(&n, 1000));
    assert_int_equal(n.exec_wait_status, 7 << 8);
    unsigned long before = ticks_of(node_keeper(&n));
    (void) poll(NULL, 0, 500);
    assert_true(ticks_of(node_keeper(&n)) - before < 10); /* it does not spin */
    int status;                                           /* the tracer lets go: now it is reaped */
    assert_int_equal(waitpid((pid_t) pid, &status, __WALL), pid);
    while (kill((pid_t) pid, 0) == 0) (void) poll(NULL, 0, 2);
    close(out);
    node_stop(&n);
}

/* One more process in TASK, of APP; what the keeper says. */
static Orlop__KeeperMessage *one_more(struct node *n, const char *task, const char *app,
                                      bool upkeep) {
    static uint64_t id = 1 << 20;
    char name[32], of[32], program[] = "/bin/sleep", time[] = "1000";
    const char *argv[] = {program, time};
    auto_fd int null = open("/dev/null", O_RDWR | O_CLOEXEC);
    Orlop__KeeperExec x = ORLOP__KEEPER_EXEC__INIT;
    Orlop__KeeperRequest r = ORLOP__KEEPER_REQUEST__INIT;
    snprintf(name, sizeof name, "%s", task);
    snprintf(of, sizeof of, "%s", app);
    x.task = name;
    x.app = of;
    x.upkeep = upkeep;
    x.argv = argv;
    x.n_argv = 2;
    x.fd_seccomp = -1;
    r.id = id++;
    r.what_case = ORLOP__KEEPER_REQUEST__WHAT_EXEC;
    r.exec = &x;
    return node_call(n, &r, &null, 1);
}

static void test_execs_of_a_tenant_leave_places_to_others_and_to_health_checks(void **state) {
    (void) state;
    need_node();
    struct node n;
    const int started = ORLOP__KEEPER_MESSAGE__WHAT_EXEC_STARTED;
    node_start(&n);
    assert_int_equal(what(node_sh(&n, T1, 1, "exec sleep 1000")),
                     ORLOP__KEEPER_MESSAGE__WHAT_STARTED);
    assert_int_equal(what(node_sh(&n, "1.1.2", 1, "exec sleep 1000")),
                     ORLOP__KEEPER_MESSAGE__WHAT_STARTED);
    for (int i = 0; i < 64; i++) {
        assert_int_equal(what(one_more(&n, T1, "acme@one", false)), started);
        assert_int_equal(what(one_more(&n, "1.1.2", "acme@two", false)), started);
    }
    failed_with(one_more(&n, T1, "acme@one", false), EBUSY);
    assert_int_equal(what(one_more(&n, T1, "acme@one", true)), started);
    assert_int_equal(what(one_more(&n, T1, "other@one", false)), started);
    assert_int_equal(what(one_more(&n, T1, "one", false)), started);
    node_stop(&n);
}

/* A process that has the lock of PID's output until it is killed, as one does that waits for a slow disk. */
static pid_t hold_output(pid_t pid) {
    const struct timeval patience = {.tv_sec = LOOKS * 2 / 1000};
    char path[32];
    int silent[2];
    snprintf(path, sizeof path, "/proc/%d/fd/1", (int) pid);
    pid_t holder = fork();
    if (holder == 0) {
        closefrom(3);
        if (socketpair(AF_UNIX, SOCK_STREAM, 0, silent) == 0 &&
            setsockopt(silent[0], SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience) == 0)
            (void) splice(silent[0], NULL, open(path, O_WRONLY | O_CLOEXEC), NULL, 1, 0);
        _exit(0);
    }
    wait_state(holder, 'S');
    return holder;
}

static void let_go(pid_t holder) {
    int status = 0;
    assert_int_equal(kill(holder, SIGKILL), 0);
    assert_int_equal(waitpid(holder, &status, 0), holder);
    assert_true(WIFSIGNALED(status)); /* else somebody has waited for it to give up */
}

static void test_nobody_waits_for_the_lock_of_a_tenants_pipe(void **state) {
    struct node n;
    char text[16] = "";
    int in, out, bytes;
    uint32_t exec;
    (void) state;
    need_node();
    node_start(&n);
    n.relayed = true;
    pid_t holder = hold_output(start_t1(&n, "exec sleep 1000"));
    node_kill_keeper(&n); /* the next one looks into each FIFO */
    assert_int_equal(what(node_sh(&n, "1.1.2", 1, "true")), ORLOP__KEEPER_MESSAGE__WHAT_STARTED);
    let_go(holder);
    start_exec(&n, "echo $$; read x", &in, &out);
    assert_true(read(out, text, sizeof text - 1) > 0);
    text[strcspn(text, "\n")] = 0;
    assert_int_equal(str_to_u32(text, INT32_MAX, &exec), 0);
    holder = hold_output((pid_t) exec);
    assert_int_equal(ioctl(out, FIONREAD, &bytes), 0);
    let_go(holder);
    close(in);
    close(out);
    node_stop(&n);
}

/* Of the one container: the anchor's newest child. */
static pid_t relay_of(const struct node *n) {
    char path[64];
    auto_free char *all = NULL;
    pid_t pid = 0;
    snprintf(path, sizeof path, "/proc/%d/task/%d/children", (int) n->anchor, (int) n->anchor);
    assert_int_equal(fd_read_file(AT_FDCWD, path, 4096, &all, NULL), 0);
    for (char *at = all; *at; at += strspn(at, " ")) pid = (pid_t) strtol(at, &at, 10);
    assert_true(pid > 0 && pid != node_keeper(n));
    return pid;
}

/* The exec writes more than the pipe behind its relay holds, and what it leaves behind keeps its pipes open. */
static void test_all_output_of_a_tenant_is_there_at_its_end(void **state) {
    static char got[100000];
    struct node n;
    char path[PATHS_FULL_MAX], script[PATHS_FULL_MAX + 64];
    int in, out;
    (void) state;
    need_node();
    node_start(&n);
    n.relayed = true;
    assert_int_equal(mkfifo(paths_state(&n.paths, "go", path), 0600), 0);
    snprintf(script, sizeof script, "read x <%s; echo last", path);
    pid_t pid = start_t1(&n, script), relay = relay_of(&n);

    start_exec(&n, "exec 3<&0; read x; read y <&3 & exec head -c $x /dev/zero", &in, &out);
    assert_true(dprintf(in, "%zu\n", sizeof got) > 0);
    assert_true(node_pump(&n, 100));
    assert_int_equal(n.n_exec_exits, 0);
    assert_int_equal(fd_read_full(out, got, sizeof got), sizeof got);
    while (!n.n_exec_exits) assert_true(node_pump(&n, 100));
    close(in);
    close(out);

    struct pollfd end = {.fd = sys_pidfd_open(pid, 0), .events = POLLIN};
    int64_t began_ms = clock_mono_ms();
    assert_int_equal(kill(relay, SIGSTOP), 0);
    wait_state(relay, 'T');
    assert_int_equal(fd_write_file(AT_FDCWD, path, "\n"), 0);
    assert_int_equal(poll(&end, 1, -1), 1);
    close(end.fd);
    for (int i = 0; i < 2; i++) keeper_message_free(node_list(&n)); /* a whole turn of its loop */
    assert_true(n.n_exits == 0 || clock_mono_ms() - began_ms >= 5000); /* RELAY_MAX_MS */
    assert_int_equal(kill(relay, SIGCONT), 0);
    node_exit(&n, T1, 1);
    assert_true(comes_to_say(paths_state(&n.paths, "tasks/" T1 "/log/1.log", path), "last\n"));
    node_stop(&n);
}

/* We stand for a process of its container that was handed the pipe. The exec has no output any more, and waits. */
static int keep_unread_input(struct node *n, pid_t *ret_exec) {
    char text[32] = "", path[48];
    uint32_t pid;
    int in, out;
    start_exec(n, "echo $$; exec sleep 1000 >&- 2>&-", &in, &out);
    assert_true(fd_read_full(out, text, sizeof text - 1) > 0);
    text[strcspn(text, "\n")] = 0;
    assert_int_equal(str_to_u32(text, INT32_MAX, &pid), 0);
    snprintf(path, sizeof path, "/proc/%u/fd/0", pid);
    struct pollfd kept = {.fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC)};
    assert_int_equal(write(in, "unread", 6), 6);
    close(in);
    close(out);
    assert_int_equal(poll(&kept, 1, -1), 1); /* all of it has come */
    assert_int_equal(read(kept.fd, text, 1), 1);
    *ret_exec = (pid_t) pid;
    return kept.fd;
}

static bool gets_empty(int pipe) {
    int n = -1;
    for (int i = 0; i < LOOKS && ioctl(pipe, FIONREAD, &n) == 0 && n; i++) (void) poll(NULL, 0, 2);
    return n == 0;
}

static void test_input_that_a_tenant_leaves_unread_is_taken_back(void **state) {
    struct node n;
    pid_t exec;
    (void) state;
    need_node();
    node_start(&n);
    n.relayed = true;
    start_t1(&n, "exec sleep 1000");
    auto_fd int of_ended = keep_unread_input(&n, &exec);
    assert_int_equal(kill(exec, SIGKILL), 0);
    while (!n.n_exec_exits) assert_true(node_pump(&n, 100));
    auto_fd int of_abandoned = keep_unread_input(&n, &exec);
    node_connect(&n);
    bool empty = gets_empty(of_ended) && gets_empty(of_abandoned);
    node_stop(&n);
    assert_true(empty);
}

static void ask_size(int terminal, void *buffer) {
    (void) ioctl(terminal, TIOCGWINSZ, buffer);
}

static void write_byte(int terminal, void *buffer) {
    (void) !write(terminal, buffer, 1);
}

static void read_line(int master, char line[static 32]) {
    size_t n = 0;
    do assert_int_equal(read(master, &line[n], 1), 1);
    while (line[n] != '\n' && ++n < 31);
    line[n ? n - 1 : 0] = 0;
}

/* The master that the agent gets. */
static int exec_on_terminal(struct node *n, const char *script) {
    const char task[] = T1, *argv[] = {"/bin/sh", "-c", script};
    int master = -1;
    Orlop__KeeperRequest r = ORLOP__KEEPER_REQUEST__INIT;
    Orlop__KeeperExec x = ORLOP__KEEPER_EXEC__INIT;
    x.task = task;
    x.argv = argv;
    x.n_argv = 3;
    x.fd_seccomp = -1;
    x.tty = true;
    r.what_case = ORLOP__KEEPER_REQUEST__WHAT_EXEC;
    r.exec = &x;
    n->given = &master;
    assert_int_equal(what(node_call(n, &r, NULL, 0)), ORLOP__KEEPER_MESSAGE__WHAT_EXEC_STARTED);
    n->given = NULL;
    return master;
}

static void resize(struct node *n, uint64_t exec, uint32_t rows) {
    Orlop__KeeperRequest r = ORLOP__KEEPER_REQUEST__INIT;
    Orlop__KeeperResize size = ORLOP__KEEPER_RESIZE__INIT;
    size.exec = exec;
    size.rows = size.cols = rows;
    r.what_case = ORLOP__KEEPER_REQUEST__WHAT_RESIZE;
    r.resize = &size;
    assert_int_equal(what(node_call(n, &r, NULL, 0)), ORLOP__KEEPER_MESSAGE__WHAT_DONE);
}

static void test_nobody_waits_for_the_locks_of_a_tenants_terminal(void **state) {
    struct node n;
    struct stall holder;
    char script[] = "tty; read x; stty size; read x", line[32];
    (void) state;
    need_node();
    if (!stall_is_possible()) skip();
    node_start(&n);
    n.relayed = true;
    start_t1(&n, "exec sleep 1000");
    int master = exec_on_terminal(&n, script);
    uint64_t exec = n.next_id;
    read_line(master, line);
    auto_fd int slave = open(line, O_RDWR | O_NOCTTY | O_CLOEXEC);

    stall_begin(&holder, slave, ask_size);
    resize(&n, exec, 33);
    stall_end(&holder);
    assert_int_equal(write(master, "x\n", 2), 2);
    read_line(master, line);
    assert_string_equal(line, "x");
    read_line(master, line);
    assert_string_equal(line, "33 33");

    stall_begin(&holder, slave, write_byte);
    close(master);
    node_connect(&n); /* the keeper closes it last */
    keeper_message_free(node_list(&n));
    stall_end(&holder);
    assert_int_equal(poll(&(struct pollfd){.fd = slave}, 1, -1), 1); /* it is hung up */
    node_stop(&n);
}

/* Poll does not wait for such a terminal: a relay that waited for room in it would use a whole processor. */
static void test_input_for_a_terminal_that_a_tenant_has_closed_is_dropped(void **state) {
    static const char input[64 << 10];
    struct node n;
    char script[] = "stty raw -echo; echo ' '; exec sleep 1000 <&- >&- 2>&-", line[32];
    (void) state;
    need_node();
    node_start(&n);
    n.relayed = true;
    start_t1(&n, "exec sleep 1000");
    auto_fd int master = exec_on_terminal(&n, script);
    read_line(master, line);
    assert_int_equal(fcntl(master, F_SETFL, O_NONBLOCK), 0);
    ssize_t taken = 0;
    struct pollfd room = {.fd = master, .events = POLLOUT};
    while (taken < 1 << 20 && poll(&room, 1, 60000) == 1 && room.revents == POLLOUT) {
        ssize_t some = write(master, input, sizeof input);
        if (some > 0) taken += some;
    }
    node_stop(&n);
    assert_true(taken >= 1 << 20);
}

/* It closes its terminal for a while, and writes more than a terminal says that it holds. */
static void test_all_output_on_a_tenants_terminal_is_there_at_its_end(void **state) {
    struct node n;
    struct stat log;
    char path[PATHS_FULL_MAX], script[2 * PATHS_FULL_MAX];
    (void) state;
    need_node();
    node_start(&n);
    n.relayed = n.tty = true;
    assert_int_equal(mkfifo(paths_state(&n.paths, "go", path), 0600), 0);
    snprintf(script, sizeof script,
             "t=$(tty); exec <&- >&- 2>&-; read x <%s; exec head -c 200000 /dev/zero >$t", path);
    start_t1(&n, script);
    assert_true(relay_of(&n) > 0);
    node_kill_keeper(&n);
    assert_int_equal(fd_write_file(AT_FDCWD, path, "\n"), 0);
    assert_int_equal(n.exits[node_exit(&n, T1, 1)].wait_status, 0);
    assert_int_equal(stat(paths_state(&n.paths, "tasks/" T1 "/log/1.log", path), &log), 0);
    assert_int_equal(log.st_size, 200000);
    assert_int_equal(what(node_sh(&n, T1, 2, "true")), ORLOP__KEEPER_MESSAGE__WHAT_STARTED);
    node_stop(&n);
}

/* Of 3 MiB one may come at once, and a little at the end. The rest takes over 400 ms at 4 MiB a second. */
static void test_a_tenants_log_keeps_its_rate_while_somebody_is_attached(void **state) {
    static char output[3 << 20];
    struct node n;
    char task[] = T1, path[PATHS_FULL_MAX], script[2 * PATHS_FULL_MAX];
    int ends[2];
    (void) state;
    need_node();
    node_start(&n);
    n.relayed = true;
    assert_int_equal(mkfifo(paths_state(&n.paths, "go", path), 0600), 0);
    snprintf(script, sizeof script, "read x <%s; exec head -c %zu /dev/zero", path, sizeof output);
    start_t1(&n, script);
    assert_int_equal(pipe2(ends, O_CLOEXEC), 0);
    auto_fd int from = ends[0], to = ends[1];
    Orlop__KeeperRequest r = ORLOP__KEEPER_REQUEST__INIT;
    Orlop__KeeperAttach a = ORLOP__KEEPER_ATTACH__INIT;
    a.task = task;
    a.fd_stdout = 0;
    a.fd_stderr = -1;
    r.what_case = ORLOP__KEEPER_REQUEST__WHAT_ATTACH;
    r.attach = &a;
    assert_int_equal(what(node_call(&n, &r, &to, 1)), ORLOP__KEEPER_MESSAGE__WHAT_EXEC_STARTED);
    fd_close(&to);
    int64_t before = clock_mono_ms();
    assert_int_equal(fd_write_file(AT_FDCWD, path, "\n"), 0);
    ssize_t got = fd_read_full(from, output, sizeof output);
    int64_t took_ms = clock_mono_ms() - before;
    node_stop(&n);
    assert_int_equal(got, sizeof output);
    assert_in_range(took_ms, 400, INT64_MAX);
}

static void lose_relay(bool tty, bool with_keeper) {
    struct node n;
    node_start(&n);
    n.relayed = true;
    n.tty = tty;
    char path[PATHS_FULL_MAX];
    start_t1(&n, "trap '' HUP; echo deaf; exec sleep 1000");
    pid_t relay = relay_of(&n), keeper = node_keeper(&n);
    assert_true(comes_to_say(paths_state(&n.paths, "tasks/" T1 "/log/1.log", path), "deaf"));
    node_settle(&n);
    if (with_keeper) {
        assert_int_equal(kill(keeper, SIGSTOP), 0);
        wait_state(keeper, 'T');
    }
    assert_int_equal(kill(relay, SIGKILL), 0);
    if (!with_keeper) assert_true(n.exits[node_exit(&n, T1, 1)].relay_lost);
    node_kill_keeper(&n);
    Orlop__KeeperMessage *m = node_list(&n);
    bool ended = m->listed->entries[0]->ended;
    keeper_message_free(m);
    if (!ended) node_exit(&n, T1, 1);
    m = node_list(&n);
    assert_true(m->listed->entries[0]->relay_lost);
    assert_int_equal(m->listed->entries[0]->wait_status, SIGKILL);
    keeper_message_free(m);
    node_stop(&n);
}

static void test_a_tenants_container_ends_with_its_relay(void **state) {
    (void) state;
    need_node();
    for (int i = 0; i < 4; i++) lose_relay(i & 1, i & 2);
}

static void test_a_tenants_container_may_close_its_streams(void **state) {
    struct node n;
    char path[PATHS_FULL_MAX], script[PATHS_FULL_MAX + 64];
    (void) state;
    need_node();
    node_start(&n);
    n.relayed = true;
    assert_int_equal(mkfifo(paths_state(&n.paths, "go", path), 0600), 0);
    snprintf(script, sizeof script, "exec >&- 2>&-; read x <%s", path);
    start_t1(&n, script);
    auto_fd int go = open(path, O_WRONLY | O_CLOEXEC); /* it has closed them */
    node_kill_keeper(&n);
    keeper_message_free(node_list(&n));
    assert_int_equal(write(go, "\n", 1), 1);
    size_t end = node_exit(&n, T1, 1);
    assert_int_equal(n.exits[end].wait_status, 0);
    assert_false(n.exits[end].relay_lost);
    node_stop(&n);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_start_of_a_command_gives_its_output_and_exit_code),
        cmocka_unit_test(test_start_repeated_answers_the_same_attempt),
        cmocka_unit_test(test_start_after_close_is_refused),
        cmocka_unit_test(test_what_a_dead_agent_left_unread_is_void),
        cmocka_unit_test(test_start_of_a_missing_command_fails_with_its_phase),
        cmocka_unit_test(test_start_that_fails_after_its_agent_has_gone_is_an_exit),
        cmocka_unit_test(test_start_that_ends_without_a_word_is_an_end),
        cmocka_unit_test(test_start_without_a_log_fails_and_leaves_nothing),
        cmocka_unit_test(test_output_that_comes_without_an_edge_is_moved),
        cmocka_unit_test(test_forget_needs_a_closed_task),
        cmocka_unit_test(test_attempts_of_a_crash_loop_are_not_kept_for_ever),
        cmocka_unit_test(test_exec_runs_with_pipes_and_ends_with_its_peer),
        cmocka_unit_test(test_exec_that_is_traced_at_its_end),
        cmocka_unit_test(test_execs_of_a_tenant_leave_places_to_others_and_to_health_checks),
        cmocka_unit_test(test_nobody_waits_for_the_lock_of_a_tenants_pipe),
        cmocka_unit_test(test_all_output_of_a_tenant_is_there_at_its_end),
        cmocka_unit_test(test_input_that_a_tenant_leaves_unread_is_taken_back),
        cmocka_unit_test(test_nobody_waits_for_the_locks_of_a_tenants_terminal),
        cmocka_unit_test(test_input_for_a_terminal_that_a_tenant_has_closed_is_dropped),
        cmocka_unit_test(test_all_output_on_a_tenants_terminal_is_there_at_its_end),
        cmocka_unit_test(test_a_tenants_log_keeps_its_rate_while_somebody_is_attached),
        cmocka_unit_test(test_a_tenants_container_ends_with_its_relay),
        cmocka_unit_test(test_a_tenants_container_may_close_its_streams),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

// SPDX-License-Identifier: Apache-2.0
#include "sandbox.h"

#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/platform/sys.h"
#include "runtime/container/prepare.h"

struct rig rig;
struct rig_result res;
static const char *cannot;

void need_rig(void) {
    if (!cannot) return;
    const char *must = getenv("MUST_WORK");
    if (must && strstr(must, "root")) fail_msg("MUST_WORK says root, but: %s", cannot);
    print_message("skipped: %s\n", cannot);
    skip();
}

void run(struct rig_spec *s) {
    rig_run(&rig, s, &res);
    if (res.failed < 0) print_message("%s: %s\n", res.phase, res.text);
    rig_spec_fini(s);
}

void run_sh(const char *script) {
    struct rig_spec s;
    rig_spec_init(&rig, &s, SH(script));
    run(&s);
}

void assert_has(const char *text, const char *what) {
    if (strstr(text, what)) return;
    print_message("\"%s\" is not in:\n%s\n", what, text);
    fail();
}

void assert_not(const char *text, const char *what) {
    if (!strstr(text, what)) return;
    print_message("\"%s\" is in:\n%s\n", what, text);
    fail();
}

void assert_fails(int code, const char *phase, const char *text) {
    assert_int_equal(res.failed, code);
    assert_string_equal(res.phase, phase);
    assert_has(res.text, text);
}

/* A sandbox that waits until its stdin-less shell is killed. */
void start_sleeper(struct rig_spec *s, struct container_process *p) {
    struct err e = {.code = 0};
    int r = rig_spawn(&rig, s, p, &e);
    if (r < 0) print_message("%s\n", e.text);
    assert_int_equal(r, 0);
    assert_int_equal(write(p->go_fd, "g", 1), 1);
    fd_close(&p->go_fd);
    memset(&res, 0, sizeof res);
    if (rig_started(p, &res) < 0) print_message("%s: %s\n", res.phase, res.text);
    assert_int_equal(res.failed, 0);
}

void end_sleeper(struct rig_spec *s, struct container_process *p) {
    assert_int_equal(sys_pidfd_send_signal(p->pidfd, SIGKILL), 0);
    rig_finish(&rig, p, &res);
    rig_spec_fini(s);
}

void exec_sh(struct exec_case *c, const char *script) {
    *c = (struct exec_case){
        .argv = {(char *) "/bin/sh", (char *) "-c", (char *) (uintptr_t) script}};
    orlop__keeper_exec__init(&c->exec);
    c->exec.argv = c->argv;
    c->exec.n_argv = 3;
    c->exec.capabilities = 0xa80425fb;
    c->exec.no_new_privs = true;
    c->exec.fd_seccomp = -1;
}

void run_exec_in(const struct container_process *p, const struct exec_case *c, const char *cgroup,
                 struct rig_result *ret) {
    int out[2];
    assert_int_equal(pipe2(out, O_CLOEXEC), 0);
    auto_fd int null = open("/dev/null", O_RDONLY | O_CLOEXEC);
    struct container_exec where = {.target_pidfd = p->pidfd,
                                   .target_pid = p->pid,
                                   .cgroup_parent = rig.cgroup_parent,
                                   .cgroup = cgroup,
                                   .stdio = {null, out[1], out[1]},
                                   .devpts_fd = -1};
    struct container_process child;
    struct err e = {.code = 0};
    int master = -1;
    memset(ret, 0, sizeof *ret);
    rig_hide_heap(true);
    int r = container_exec(&c->exec, c->fds, c->n_fds, &where, &child, &master, &e);
    rig_hide_heap(false);
    fd_close(&out[1]);
    if (r < 0) print_message("%s\n", e.text);
    assert_int_equal(r, 0);
    rig_exec_next(&child);
    (void) rig_started(&child, ret);
    ssize_t n = fd_read_full(out[0], ret->out, sizeof ret->out - 1);
    assert_true(n >= 0);
    if (child.pid > 0) assert_int_equal(waitpid(child.pid, &ret->status, 0), child.pid);
    fd_close(&out[0]);
    fd_close(&child.pidfd);
    fd_close(&child.status_fd);
}

void run_exec(const struct container_process *p, const struct exec_case *c,
              struct rig_result *ret) {
    run_exec_in(p, c, "", ret);
}

/* A command in the test's own network namespace. */
int run_host(const char *command) {
    pid_t pid = fork();
    if (pid == 0) {
        execl("/bin/sh", "sh", "-c", command, (char *) NULL);
        _exit(127);
    }
    int status;
    return pid < 0 || waitpid(pid, &status, 0) != pid ? -1 : status;
}

void read_master(int master, char *buf, size_t size, const char *until) {
    size_t n = 0;
    for (ssize_t got; n < size - 1 && (got = read(master, buf + n, size - 1 - n)) > 0;) {
        n += (size_t) got;
        buf[n] = 0;
        if (until && strstr(buf, until)) return;
    }
    buf[n] = 0;
}

/* As the keeper has them: an ignored and a blocked signal, which no workload may inherit. */
static void odd_signals(void) {
    sigset_t some;
    const struct sigaction ignore = {.sa_handler = SIG_IGN};
    (void) sigaction(SIGPIPE, &ignore, NULL);
    sigemptyset(&some);
    sigaddset(&some, SIGTERM);
    sigaddset(&some, SIGCHLD);
    (void) sigprocmask(SIG_BLOCK, &some, NULL);
}

int sandbox_tests(const struct CMUnitTest *tests, size_t n) {
    odd_signals();
    cannot = rig_set_up(&rig);
    int r = _cmocka_run_group_tests("tests", tests, n, NULL, NULL);
    rig_tear_down(&rig);
    return r;
}

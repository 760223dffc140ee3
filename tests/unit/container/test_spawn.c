// SPDX-License-Identifier: Apache-2.0
/* What a sandbox is for the process that runs in it, and how a start goes. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/sys.h"
#include "runtime/container/prepare.h"
#include "sandbox.h"

static void test_spawn_shell_is_pid_one_with_own_name(void **state) {
    (void) state;
    need_rig();
    run_sh("echo pid $$; hostname; pwd; exit 7");
    assert_int_equal(res.failed, 0);
    assert_string_equal(res.out, "pid 1\nbox\n/\n");
    assert_string_equal(res.err, "");
    assert_true(WIFEXITED(res.status));
    assert_int_equal(WEXITSTATUS(res.status), 7);
}

static void test_spawn_status_is_confined_r9(void **state) {
    (void) state;
    need_rig();
    run_sh("grep -E '^(Cap|NoNewPrivs|Uid|Gid|Groups|Sig(Blk|Ign|Cgt)|SigQ)' /proc/self/status | "
           "grep -v SigQ;"
           "ls /proc/self/fd | wc -l 2>/dev/null; echo; cat /proc/self/oom_score_adj");
    assert_int_equal(res.failed, 0);
    assert_has(res.out, "CapInh:\t0000000000000000\nCapPrm:\t00000000a80425fb\n"
                        "CapEff:\t00000000a80425fb\nCapBnd:\t00000000a80425fb\n"
                        "CapAmb:\t0000000000000000\nNoNewPrivs:\t1\n");
    assert_has(res.out, "Uid:\t0\t0\t0\t0\nGid:\t0\t0\t0\t0\n");
    assert_has(res.out, "SigBlk:\t0000000000000000\nSigIgn:\t0000000000000000\n");
}

static void test_spawn_has_three_descriptors_r2(void **state) {
    (void) state;
    need_rig();
    /* Descriptors of ours that are not CLOEXEC, as a careless library would leave them. */
    int leak = open("/", O_RDONLY); /* NOLINT: the point of it */
    int high = fcntl(leak, F_DUPFD, 500);
    run_sh("for f in /proc/self/fd/*; do echo ${f##*/}; done; readlink /proc/self/fd/0;"
           "echo x >/dev/stdout; echo y >/dev/stderr");
    fd_close(&leak);
    fd_close(&high);
    assert_int_equal(res.failed, 0);
    /* the shell's own directory handle for the pattern is one more */
    assert_int_equal(strncmp(res.out, "0\n1\n2\n", 6), 0);
    assert_not(res.out, "500");
    assert_has(res.out, "/dev/null\nx\n");
    assert_string_equal(res.err, "y\n");
}

/* The read end of a pipe that holds TEXT, at a number that is in the way of another's place. */
static int text_at(int at, const char *text) {
    int p[2];
    assert_int_equal(pipe2(p, O_CLOEXEC), 0);
    assert_int_equal(write(p[1], text, strlen(text)), (ssize_t) strlen(text));
    fd_close(&p[1]);
    int fd = fcntl(p[0], F_DUPFD_CLOEXEC, at);
    fd_close(&p[0]);
    return fd;
}

static void test_spawn_keeps_what_it_is_handed(void **state) {
    (void) state;
    need_rig();
    for (int init = 0; init < 2; init++) { /* also as a copy of us, and behind pid 1 */
        struct rig_spec s;
        rig_spec_init(&rig, &s,
                      SH("cat <&3; cat <&4; for f in /proc/self/fd/*; do echo ${f##*/}; done"));
        int32_t keep[] = {2, 1};
        s.fds[1] = text_at(3, "second ");
        s.fds[2] = text_at(3, "first ");
        s.n_fds = 3;
        s.spec.keep_fds = keep;
        s.spec.n_keep_fds = 2;
        s.spec.init = init;
        run(&s);
        assert_int_equal(res.failed, 0);
        assert_int_equal(strncmp(res.out, "first second 0\n1\n2\n3\n4\n", 22), 0);
        assert_not(res.out, "6\n"); /* 5 is the shell's own, for the pattern */
    }
}

static void test_spawn_user_gets_ids_home_and_streams(void **state) {
    (void) state;
    need_rig();
    struct rig_spec s;
    static char user[] = "app", env[] = "HOME=", other[] = "A=b c";
    uint32_t extra = 4242;
    rig_spec_init(&rig, &s,
                  SH("id; echo $HOME; echo \"$A\"; echo $PATH; echo again >/dev/stdout;"
                     "grep -E 'Cap(Eff|Prm|Bnd)' /proc/self/status"));
    s.spec.user = user;
    s.env[0] = env;
    s.env[1] = other;
    s.spec.n_env = 2;
    s.spec.extra_groups = &extra;
    s.spec.n_extra_groups = 1;
    run(&s);
    assert_int_equal(res.failed, 0);
    assert_has(res.out, "uid=1000(app) gid=1000(app) groups=77(extra),1000(app),4242\n/home/app\nb "
                        "c\n/usr/local/sbin:");
    assert_has(res.out, "\nagain\nCapPrm:\t0000000000000000\nCapEff:\t0000000000000000\n");
    struct stat st;
    assert_int_equal(stat("/dev/null", &st), 0);
    assert_int_equal(st.st_uid, 0);
}

static void test_spawn_programs_that_cannot_run_are_named(void **state) {
    (void) state;
    need_rig();
    static const struct {
        const char *argv0;
        int code;
        const char *text;
    } t[] = {
        {"nothere", -ENOENT, "\"nothere\": executable file not found in $PATH"},
        {"/bin/nothere", -ENOENT, "\"/bin/nothere\": No such file or directory"},
        {"/etc", -EACCES, "\"/etc\": Permission denied"},
        {"/etc/passwd", -EACCES, "\"/etc/passwd\": Permission denied"},
        {"/bin/sh/x", -ENOENT, "No such file"},
        {"/script", -ENOENT, "\"/script\": its interpreter"},
        {"/dos", -ENOENT, "Windows (CRLF) line endings"},
        {"/noise", -ENOEXEC, "exec format error"},
    };
    for (size_t i = 0; i < sizeof t / sizeof *t; i++) {
        struct rig_spec s;
        rig_spec_init(&rig, &s, (const char *const[]){t[i].argv0, NULL});
        auto_fd int script = openat(s.fds[0], "script", O_WRONLY | O_CREAT | O_CLOEXEC, 0755);
        assert_int_equal(fd_write_all(script, "#!/bin/nothere\n", 15), 0);
        fd_close(&script);
        auto_fd int dos = openat(s.fds[0], "dos", O_WRONLY | O_CREAT | O_CLOEXEC, 0755);
        assert_int_equal(fd_write_all(dos, "#!/bin/sh\r\n", 11), 0);
        fd_close(&dos);
        auto_fd int noise = openat(s.fds[0], "noise", O_WRONLY | O_CREAT | O_CLOEXEC, 0755);
        assert_int_equal(fd_write_all(noise, "noise\n", 6), 0);
        fd_close(&noise);
        rig_run(&rig, &s, &res);
        rig_spec_fini(&s);
        assert_fails(t[i].code, "exec", t[i].text);
        assert_true(WIFEXITED(res.status) && WEXITSTATUS(res.status) == 127);
    }
}

static void test_spawn_users_that_do_not_exist_are_named(void **state) {
    (void) state;
    need_rig();
    static const char *const bad[] = {"nobody", "4294967296", "0x0", "-1", "app:nogroup"};
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
        struct rig_spec s;
        char user[32];
        snprintf(user, sizeof user, "%s", bad[i]);
        rig_spec_init(&rig, &s, SH("echo ran"));
        s.spec.user = user;
        rig_run(&rig, &s, &res);
        rig_spec_fini(&s);
        assert_int_equal(res.failed, -EINVAL);
        assert_string_equal(res.phase, "user");
        assert_string_equal(res.out, "");
    }
}

static void test_spawn_init_reaps_forwards_and_passes_the_code(void **state) {
    (void) state;
    need_rig();
    struct rig_spec s;
    rig_spec_init(&rig, &s, SH("echo $$; (sleep 0 & ); exit 9"));
    s.spec.init = true;
    run(&s);
    assert_int_equal(res.failed, 0);
    assert_string_equal(res.out, "2\n");
    assert_true(WIFEXITED(res.status) && WEXITSTATUS(res.status) == 9);

    struct container_process p;
    rig_spec_init(
        &rig, &s,
        SH("trap 'echo got it; exit 3' TERM; echo ready; while :; do read x </dev/tty2; done"));
    s.spec.init = true;
    start_sleeper(&s, &p);
    rig_await(&rig, &res, "ready\n");
    assert_int_equal(sys_pidfd_send_signal(p.pidfd, SIGTERM), 0);
    rig_finish(&rig, &p, &res);
    rig_spec_fini(&s);
    assert_has(res.out, "got it\n");
    assert_true(WIFEXITED(res.status) && WEXITSTATUS(res.status) == 3);

    rig_spec_init(&rig, &s, (const char *const[]){"nothere", NULL});
    s.spec.init = true;
    rig_run(&rig, &s, &res);
    rig_spec_fini(&s);
    assert_fails(-ENOENT, "exec", "not found in $PATH");
}

/* With the ends of its pipes closed as by a dying keeper; what the child says then. */
static void spawn_and_die(struct rig_spec *s, bool go, bool status, char ret_word[static 8]) {
    struct container_process p;
    int word[2];
    assert_int_equal(pipe2(word, O_CLOEXEC), 0);
    struct container_host host = {.cgroup_parent = rig.cgroup_parent,
                                  .last_word_fd = word[1],
                                  .last_word = "word",
                                  .last_word_len = 4};
    assert_int_equal(
        container_spawn(&s->spec, s->fds, s->n_fds, &host, rig.out_path, rig.err_path, &p, NULL),
        0);
    close(word[1]);
    assert_true(p.start_ticks > 0);
    auto_fd int null = open("/dev/null", O_RDONLY | O_CLOEXEC);
    if (!status) assert_int_equal(dup3(null, p.status_fd, O_CLOEXEC), p.status_fd);
    if (go) assert_int_equal(write(p.go_fd, "g", 1), 1);
    fd_close(&p.go_fd);
    memset(&res, 0, sizeof res);
    memset(ret_word, 0, 8);
    assert_true(read(word[0], ret_word, 7) >= 0);
    close(word[0]);
    rig_finish(&rig, &p, &res);
    rig_spec_fini(s);
}

static void test_spawn_without_go_runs_nothing(void **state) {
    (void) state;
    need_rig();
    struct rig_spec s;
    char word[8];
    rig_spec_init(&rig, &s, SH("echo ran"));
    spawn_and_die(&s, false, true, word);
    assert_int_equal(res.failed, 0);
    assert_string_equal(res.out, "");
    assert_true(WIFEXITED(res.status) && WEXITSTATUS(res.status) == 127);
    assert_string_equal(word, "word");
    /* Nobody reads the error report. An empty program fails in execve(), after the go byte. A
     * missing one could be reported before the status pipe is closed. */
    rig_spec_init(&rig, &s, (const char *const[]){"/empty", NULL});
    assert_int_equal(mknodat(s.fds[0], "empty", S_IFREG | 0755, 0), 0);
    spawn_and_die(&s, true, false, word);
    assert_string_equal(word, "word");
    rig_spec_init(&rig, &s, SH("echo ran"));
    spawn_and_die(&s, true, true, word);
    assert_string_equal(word, "");
    assert_string_equal(res.out, "ran\n");
}

/* A waiting child must not hold the pipes of another: when the keeper dies, all end. */
static void test_spawn_waiting_children_do_not_hold_each_other(void **state) {
    (void) state;
    need_rig();
    struct rig_spec s[2];
    struct container_process p[2];
    for (int i = 0; i < 2; i++) {
        rig_spec_init(&rig, &s[i], SH("echo ran"));
        assert_int_equal(rig_spawn(&rig, &s[i], &p[i], NULL), 0);
    }
    for (int i = 0; i < 2; i++) {
        fd_close(&p[i].go_fd);
        memset(&res, 0, sizeof res);
        rig_finish(&rig, &p[i], &res); /* hangs if the other has the pipe */
        assert_true(WIFEXITED(res.status) && WEXITSTATUS(res.status) == 127);
        assert_string_equal(res.out, "");
        rig_spec_fini(&s[i]);
    }
}

static void test_spawn_reports_ready_when_asked(void **state) {
    (void) state;
    need_rig();
    struct rig_spec s;
    struct container_process p;
    struct container_report rep;
    struct container_host host = {.cgroup_parent = rig.cgroup_parent, .report_ready = true};
    rig_spec_init(&rig, &s, SH("echo ran"));
    assert_int_equal(
        container_spawn(&s.spec, s.fds, s.n_fds, &host, rig.out_path, rig.err_path, &p, NULL), 0);
    struct pollfd pf = {.fd = p.status_fd, .events = POLLIN};
    assert_int_equal(poll(&pf, 1, -1), 1);
    assert_int_equal(read(p.status_fd, &rep, sizeof rep), sizeof rep);
    assert_int_equal(rep.error, 0);
    assert_string_equal(rep.phase, "ready");
    memset(&res, 0, sizeof res);
    rig_finish(&rig, &p, &res);
    rig_spec_fini(&s);
    assert_string_equal(res.out, "ran\n");
}

static void test_spawn_terminal_is_the_containers_own(void **state) {
    (void) state;
    need_rig();
    struct rig_spec s;
    struct container_process p;
    static char text[4096];
    rig_spec_init(&rig, &s, SH("tty; echo $TERM; echo x >/dev/console; [ -t 0 ] && echo done"));
    s.spec.tty = true;
    assert_int_equal(rig_spawn(&rig, &s, &p, NULL), 0);
    assert_true(p.master >= 0);
    assert_int_equal(write(p.go_fd, "g", 1), 1);
    fd_close(&p.go_fd);
    read_master(p.master, text, sizeof text, "done");
    rig_finish(&rig, &p, &res);
    rig_spec_fini(&s);
    assert_has(text, "/dev/pts/0\r\nxterm\r\nx\r\ndone");
    assert_int_equal(res.status, 0);
}

static void test_spawn_gives_no_tenant_the_user_of_a_jail(void **state) {
    (void) state;
    need_rig();
    for (int tenant = 0; tenant < 2; tenant++) {
        static char user[] = "1610612800";
        struct rig_spec s;
        rig_spec_init(&rig, &s, SH("id -u"));
        auto_fd int usual = prepare_seccomp(s.spec.capabilities, NULL);
        s.spec.user = user;
        s.spec.fd_seccomp = 1;
        s.fds[s.n_fds++] = tenant ? prepare_seccomp_of_tenant(usual, NULL) : steal_fd(&usual);
        run(&s);
        assert_int_equal(res.failed, tenant ? -EINVAL : 0);
        assert_string_equal(res.out, tenant ? "" : "1610612800\n");
    }
}

static void test_spawn_seccomp_is_loaded_last(void **state) {
    (void) state;
    need_rig();
    for (int nnp = 0; nnp < 2; nnp++) {
        struct rig_spec s;
        static char user[] = "app";
        rig_spec_init(&rig, &s,
                      SH("grep -E '^(Seccomp|NoNewPrivs):' /proc/self/status; mkdir /tmp/a;"
                         "mount -t tmpfs x /tmp 2>&1; echo still"));
        s.spec.no_new_privs = nnp;
        s.spec.user = user;
        s.spec.fd_seccomp = 1;
        s.fds[s.n_fds++] = prepare_seccomp(s.spec.capabilities, NULL);
        run(&s);
        assert_int_equal(res.failed, 0);
        assert_has(res.out,
                   nnp ? "NoNewPrivs:\t1\nSeccomp:\t2\n" : "NoNewPrivs:\t0\nSeccomp:\t2\n");
        assert_has(res.out, "still\n");
    }
}

/* Pid 1 of `init: true` is a copy of the keeper: its executable must be out of reach
 * (CVE-2019-5736). */
static void test_spawn_init_hides_its_executable_r1(void **state) {
    (void) state;
    need_rig();
    struct rig_spec s;
    rig_spec_init(
        &rig, &s,
        SH("cat /proc/1/exe >/dev/null; echo x >/proc/1/exe; ls /proc/1/root/;"
           "cat /proc/1/environ; tr '\\0' ' ' </proc/1/cmdline; cat /proc/1/comm; echo done"));
    s.spec.init = true;
    run(&s);
    assert_int_equal(res.failed, 0);
    assert_int_equal(strncmp(res.out, "orlop-init ", 11), 0);
    assert_not(res.out, "test_");
    assert_has(res.out, "orlop-init\ndone\n");
    assert_has(res.err, "cat: can't open '/proc/1/exe': Permission denied");
}

static void test_spawn_init_with_terminal_has_the_foreground(void **state) {
    (void) state;
    need_rig();
    struct rig_spec s;
    struct container_process p;
    static char text[4096];
    rig_spec_init(&rig, &s,
                  SH("trap 'echo interrupted; exit 4' INT; echo ready; while :; do sleep 1; done"));
    s.spec.init = true;
    s.spec.tty = true;
    assert_int_equal(rig_spawn(&rig, &s, &p, NULL), 0);
    assert_int_equal(write(p.go_fd, "g", 1), 1);
    fd_close(&p.go_fd);
    read_master(p.master, text, sizeof text, "ready");
    assert_int_equal(write(p.master, "\003", 1), 1); /* ^C */
    read_master(p.master, text, sizeof text, "interrupted");
    rig_finish(&rig, &p, &res);
    rig_spec_fini(&s);
    assert_true(WIFEXITED(res.status) && WEXITSTATUS(res.status) == 4);
}

static void test_spawn_specs_that_make_no_sense_are_refused(void **state) {
    (void) state;
    need_rig();
    Orlop__SandboxMount m, *list[] = {&m};
    Orlop__SandboxLink link, *links[] = {&link};
    char target[] = "/x";
    orlop__sandbox_link__init(&link);
    int32_t nowhere = 9;
    for (int i = 0; i < 8; i++) {
        struct rig_spec s;
        rig_spec_init(&rig, &s, SH("echo ran"));
        size_t n_argv = s.spec.n_argv;
        orlop__sandbox_mount__init(&m);
        m.target = target;
        switch (i) {
        case 0:
            s.spec.user_namespace = true;
            break;
        case 1:
            s.spec.fd_root = 1;
            break;
        case 2:
            s.spec.fd_seccomp = 7;
            break;
        case 3:
            s.spec.n_argv = 0;
            break;
        case 4: /* a mount of no kind */
        case 5: /* a bind without descriptor */
            m.kind = i == 4 ? 0 : ORLOP__SANDBOX_MOUNT__KIND__DETACHED;
            m.fd = -1;
            s.spec.mounts = list;
            s.spec.n_mounts = 1;
            break;
        case 6:
            s.spec.keep_fds = &nowhere;
            s.spec.n_keep_fds = 1;
            break;
        default:
            s.spec.host_network = true;
            s.spec.links = links;
            s.spec.n_links = 1;
        }
        struct container_process p;
        struct err e = {.code = 0};
        int r = rig_spawn(&rig, &s, &p, &e);
        assert_int_equal(r, -EINVAL);
        assert_true(e.text[0]);
        s.spec.n_argv = n_argv;
        rig_spec_fini(&s);
    }
}

static void test_spawn_small_limits_do_not_hurt_the_start(void **state) {
    (void) state;
    need_rig();
    struct rig_spec s;
    Orlop__SandboxLimit l, *list[] = {&l};
    orlop__sandbox_limit__init(&l);
    l.resource = RLIMIT_NOFILE;
    l.soft = l.hard = 4;
    rig_spec_init(&rig, &s, SH("ulimit -n"));
    s.spec.limits = list;
    s.spec.n_limits = 1;
    run(&s);
    assert_int_equal(res.failed, 0);
    assert_string_equal(res.out, "4\n");
    rig_spec_init(&rig, &s, SH("ulimit -n"));
    run(&s);
    assert_string_equal(res.out, "1024\n");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_spawn_shell_is_pid_one_with_own_name),
        cmocka_unit_test(test_spawn_status_is_confined_r9),
        cmocka_unit_test(test_spawn_has_three_descriptors_r2),
        cmocka_unit_test(test_spawn_keeps_what_it_is_handed),
        cmocka_unit_test(test_spawn_user_gets_ids_home_and_streams),
        cmocka_unit_test(test_spawn_programs_that_cannot_run_are_named),
        cmocka_unit_test(test_spawn_users_that_do_not_exist_are_named),
        cmocka_unit_test(test_spawn_init_reaps_forwards_and_passes_the_code),
        cmocka_unit_test(test_spawn_without_go_runs_nothing),
        cmocka_unit_test(test_spawn_waiting_children_do_not_hold_each_other),
        cmocka_unit_test(test_spawn_reports_ready_when_asked),
        cmocka_unit_test(test_spawn_terminal_is_the_containers_own),
        cmocka_unit_test(test_spawn_gives_no_tenant_the_user_of_a_jail),
        cmocka_unit_test(test_spawn_seccomp_is_loaded_last),
        cmocka_unit_test(test_spawn_init_hides_its_executable_r1),
        cmocka_unit_test(test_spawn_init_with_terminal_has_the_foreground),
        cmocka_unit_test(test_spawn_specs_that_make_no_sense_are_refused),
        cmocka_unit_test(test_spawn_small_limits_do_not_hurt_the_start),
    };
    return sandbox_tests(tests, array_len(tests));
}

// SPDX-License-Identifier: Apache-2.0
/* One more process in a sandbox: where it is, and that it may no more than the others. */
#include <errno.h>
#include <fcntl.h>
#include <linux/capability.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/sys.h"
#include "runtime/container/cgroup.h"
#include "runtime/container/prepare.h"
#include "sandbox.h"
#include "tests/lib/stall.h"

static void test_spawn_and_exec_are_in_their_cgroup(void **state) {
    (void) state;
    need_rig();
    struct cgroup_limits l = {.memory_bytes = 64 << 20, .pids = 32};
    struct err e = {.code = 0};
    if (cgroup_mode() == CGROUP_MODE_NONE) skip();
    int r = cgroup_make(rig.cgroup_parent, "box", &l, &e);
    if (r < 0) print_message("%s\n", e.text);
    assert_int_equal(r, 0);
    struct rig_spec s;
    struct container_process p;
    static char name[] = "box";
    rig_spec_init(&rig, &s,
                  SH("cat /proc/self/cgroup; cat /sys/fs/cgroup/memory/memory.limit_in_bytes "
                     "/sys/fs/cgroup/memory.max 2>/dev/null; touch /sys/fs/cgroup/x 2>/dev/null || "
                     "echo ro; ls /sys/fs/cgroup; echo end; sleep 1000"));
    s.spec.cgroup = name;
    start_sleeper(&s, &p);
    struct cgroup_usage u;
    assert_int_equal(cgroup_read_usage(rig.cgroup_parent, name, &u), 0);
    assert_true(u.pids >= 1);
    static struct rig_result got;
    struct exec_case c;
    exec_sh(&c, "cat /proc/self/cgroup; cat /proc/1/cgroup");
    run_exec_in(&p, &c, name, &got);
    assert_int_equal(got.failed, 0);
    size_t half = strlen(got.out) / 2;
    assert_true(half > 4 && memcmp(got.out, got.out + half, half) == 0);
    assert_has(got.out, ":/\n");
    rig_await(&rig, &res, "end\n");
    assert_int_equal(cgroup_kill(rig.cgroup_parent, name, &e), 0);
    rig_finish(&rig, &p, &res);
    rig_spec_fini(&s);
    assert_has(res.out, "67108864\nro\n");
    assert_not(res.out, rig.cgroup_parent); /* the namespace hides where it lies */
    r = cgroup_remove(rig.cgroup_parent, name, &e);
    if (r < 0) print_message("%s\n", e.text);
    assert_int_equal(r, 0);
}

/* Who is attached to another container waits for the end of a pipe that the keeper has. */
static void test_exec_that_is_born_frozen_holds_nothing_of_others(void **state) {
    (void) state;
    need_rig();
    if (cgroup_mode() != CGROUP_MODE_V2 && cgroup_mode() != CGROUP_MODE_HYBRID) skip();
    static char name[] = "frozen";
    static struct rig_result got;
    struct rig_spec s;
    struct container_process p, child;
    struct exec_case c;
    int others[2], master, status;
    assert_int_equal(cgroup_make(rig.cgroup_parent, name, &(struct cgroup_limits){0}, NULL), 0);
    rig_spec_init(&rig, &s, SH("sleep 1000"));
    s.spec.cgroup = name;
    start_sleeper(&s, &p);
    auto_fd int dir = cgroup_open_v2(rig.cgroup_parent, name);
    auto_fd int null = open("/dev/null", O_RDWR | O_CLOEXEC);
    const struct container_exec where = {.target_pidfd = p.pidfd,
                                         .target_pid = p.pid,
                                         .cgroup_parent = rig.cgroup_parent,
                                         .cgroup = name,
                                         .stdio = {null, null, null},
                                         .devpts_fd = -1,
                                         .hostile = true};
    exec_sh(&c, "exit 7");
    assert_int_equal(pipe2(others, O_CLOEXEC | O_NONBLOCK), 0);
    assert_int_equal(fd_write_file(dir, "cgroup.freeze", "1"), 0);
    rig_hide_heap(true);
    int r = container_exec(&c.exec, NULL, 0, &where, &child, &master, NULL);
    rig_hide_heap(false);
    fd_close(&others[1]);
    bool ended = read(others[0], &(char){0}, 1) == 0;
    fd_close(&others[0]);
    assert_int_equal(fd_write_file(dir, "cgroup.freeze", "0"), 0);
    assert_int_equal(r, 0);
    rig_exec_next(&child);
    assert_int_equal(rig_started(&child, &got), 0);
    assert_int_equal(waitpid(child.pid, &status, 0), child.pid);
    fd_close(&child.pidfd);
    fd_close(&child.status_fd);
    end_sleeper(&s, &p);
    assert_int_equal(cgroup_remove(rig.cgroup_parent, name, NULL), 0);
    assert_int_equal(status, 7 << 8);
    assert_true(ended);
}

/* Root inside could give the node's away, or close it to everybody. */
static void test_exec_never_has_the_nodes_null(void **state) {
    (void) state;
    need_rig();
    static struct rig_result got;
    struct rig_spec s;
    struct container_process p;
    struct exec_case c;
    struct stat ours;
    char nodes[64];
    assert_int_equal(stat("/dev/null", &ours), 0);
    snprintf(nodes, sizeof nodes, "<%ju %ju>", (uintmax_t) ours.st_dev, (uintmax_t) ours.st_ino);
    rig_spec_init(&rig, &s, SH("sleep 1000"));
    start_sleeper(&s, &p);
    exec_sh(&c, "cat; stat -L -c '%t:%T <%d %i>' /proc/self/fd/0; rm -f /dev/null");
    for (int i = 0; i < 2; i++) { /* the second time it has none of its own */
        run_exec(&p, &c, &got);
        assert_int_equal(got.failed, 0);
        assert_has(got.out, "1:3 <");
        assert_not(got.out, nodes);
    }
    end_sleeper(&s, &p);
}

static void test_exec_terminal_has_size_and_own_devpts_r4(void **state) {
    (void) state;
    need_rig();
    struct rig_spec s;
    struct container_process p, child;
    rig_spec_init(&rig, &s, SH("sleep 1000"));
    start_sleeper(&s, &p);
    struct err e = {.code = 0};
    char proc[32]; /* its root there would wait while it is within execve(2) */
    snprintf(proc, sizeof proc, "/proc/%d", (int) p.pid);
    assert_int_equal(mount("none", proc, "tmpfs", 0, NULL), 0);
    auto_fd int devpts = container_open_devpts(p.pidfd, true, &e);
    assert_int_equal(umount2(proc, MNT_DETACH), 0);
    if (devpts < 0) print_message("%s\n", e.text);
    assert_true(devpts >= 0);
    struct exec_case c;
    static char user[] = "app", text[4096];
    exec_sh(
        &c,
        "tty; stty size; id -u; grep -o max=1024 /proc/mounts; echo back >/dev/tty && echo done");
    c.exec.tty = true;
    c.exec.rows = 33;
    c.exec.cols = 101;
    c.exec.user = user;
    struct container_exec where = {.target_pidfd = p.pidfd,
                                   .target_pid = p.pid,
                                   .cgroup_parent = rig.cgroup_parent,
                                   .cgroup = "",
                                   .stdio = {-1, -1, -1},
                                   .tty = true,
                                   .devpts_fd = devpts};
    int master = -1;
    rig_hide_heap(true);
    int r = container_exec(&c.exec, NULL, 0, &where, &child, &master, &e);
    rig_hide_heap(false);
    if (r < 0) print_message("%s\n", e.text);
    assert_int_equal(r, 0);
    rig_exec_next(&child);
    read_master(master, text, sizeof text, "done");
    assert_has(text, "/dev/pts/0\r\n33 101\r\n1000\r\nmax=1024\r\nback\r\ndone");
    int status;
    assert_int_equal(waitpid(child.pid, &status, 0), child.pid);
    assert_int_equal(status, 0);
    fd_close(&master);
    fd_close(&child.pidfd);
    fd_close(&child.status_fd);
    end_sleeper(&s, &p);
    assert_int_equal(container_open_devpts(0, true, &e), -EINVAL); /* no pidfd */
}

static void list_folder(int folder, void *buffer) {
    (void) !getdents64(folder, buffer, STALL_BYTES);
}

static bool waits_for_a_lock(pid_t pid) {
    char path[32];
    auto_free char *stat = NULL;
    snprintf(path, sizeof path, "/proc/%d/stat", (int) pid);
    assert_int_equal(fd_read_file(AT_FDCWD, path, 4096, &stat, NULL), 0);
    assert_null(strstr(stat, ") Z "));
    return strstr(stat, ") D ");
}

/* Behind one who reads it and one who waits to write, all wait who look a name up there. */
static void test_exec_waits_for_no_folder_that_pid_1_has_made_its_root(void **state) {
    (void) state;
    need_rig();
    if (!stall_is_possible()) skip();
    struct stall reader;
    char path[sizeof rig.dir + 8];
    snprintf(path, sizeof path, "%s/locked", rig.dir);
    assert_int_equal(mkdir(path, 0700), 0);
    auto_fd int folder = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    stall_begin(&reader, folder, list_folder);
    pid_t pid = fork();
    if (pid == 0) _exit(chroot(path) < 0 || mkdir("/x", 0700) < 0);
    auto_fd int pidfd = sys_pidfd_open(pid, 0);
    while (!waits_for_a_lock(pid)) (void) poll(NULL, 0, 1);
    int r = container_open_devpts(pidfd, true, NULL);
    stall_end(&reader);
    assert_int_equal(waitpid(pid, NULL, 0), pid);
    assert_true(r < 0);
}

static void test_exec_after_the_end_is_refused(void **state) {
    (void) state;
    need_rig();
    struct rig_spec s;
    struct container_process p, child;
    rig_spec_init(&rig, &s, SH("sleep 1000"));
    start_sleeper(&s, &p);
    auto_fd int pidfd = fcntl(p.pidfd, F_DUPFD_CLOEXEC, 3);
    pid_t pid = p.pid;
    end_sleeper(&s, &p);
    struct exec_case c;
    struct err e = {.code = 0};
    auto_fd int null = open("/dev/null", O_RDWR | O_CLOEXEC);
    exec_sh(&c, "echo ran");
    struct container_exec where = {.target_pidfd = pidfd,
                                   .target_pid = pid,
                                   .cgroup_parent = rig.cgroup_parent,
                                   .cgroup = "",
                                   .stdio = {null, null, null},
                                   .devpts_fd = -1};
    int master = -1;
    assert_int_equal(container_exec(&c.exec, NULL, 0, &where, &child, &master, &e), -ESRCH);
    assert_int_equal(container_open_devpts(pidfd, true, &e), -ESRCH);
}

static void test_exec_shares_namespaces_root_and_confinement_r10(void **state) {
    (void) state;
    need_rig();
    static const char script[] =
        "for n in mnt uts ipc net pid cgroup; do readlink /proc/$1/ns/$n; done;"
        "grep -E 'Cap|NoNewPrivs|Seccomp:|Uid|Gid|Groups' /proc/$1/status; stat -c %i /;"
        "cat /proc/$1/limits";
    char one[1024], self[1024];
    snprintf(one, sizeof one, "set -- 1; %s", script);
    snprintf(self, sizeof self, "set -- self; %s", script);
    struct rig_spec s;
    struct container_process p;
    rig_spec_init(&rig, &s, SH("sleep 1000"));
    start_sleeper(&s, &p);
    static struct rig_result by_one, by_self;
    struct exec_case c;
    exec_sh(&c, one);
    run_exec(&p, &c, &by_one);
    exec_sh(&c, self);
    run_exec(&p, &c, &by_self);
    assert_int_equal(by_one.failed, 0);
    assert_true(strlen(by_one.out) > 200);
    assert_string_equal(by_one.out, by_self.out);
    end_sleeper(&s, &p);
}

static void test_exec_missing_program_is_reported(void **state) {
    (void) state;
    need_rig();
    struct rig_spec s;
    struct container_process p;
    rig_spec_init(&rig, &s, SH("sleep 1000"));
    start_sleeper(&s, &p);
    static struct rig_result got;
    struct exec_case c;
    exec_sh(&c, "");
    static char name[] = "nothere";
    c.argv[0] = name;
    run_exec(&p, &c, &got);
    assert_int_equal(got.failed, -ENOENT);
    assert_string_equal(got.phase, "exec");
    assert_has(got.text, "executable file not found in $PATH");
    end_sleeper(&s, &p);
}

static void test_exec_keeps_what_it_is_handed(void **state) {
    (void) state;
    need_rig();
    struct rig_spec s;
    struct container_process p;
    rig_spec_init(&rig, &s, SH("sleep 1000"));
    start_sleeper(&s, &p);
    static struct rig_result got;
    struct exec_case c;
    int32_t keep[] = {1, 0};
    exec_sh(&c, "cat <&3; readlink /proc/self/fd/4; readlink /proc/self/fd/5 || echo none");
    auto_fd int null = open("/dev/null", O_RDWR | O_CLOEXEC);
    auto_fd int host = open("/proc/sys/kernel/ostype", O_RDONLY | O_CLOEXEC);
    c.fds[0] = null;
    c.fds[1] = host;
    c.n_fds = c.exec.n_keep_fds = 2;
    c.exec.keep_fds = keep;
    run_exec(&p, &c, &got);
    assert_int_equal(got.failed, 0);
    assert_string_equal(got.out, "Linux\n/dev/null\nnone\n");
    end_sleeper(&s, &p);
}

/* They are read with all capabilities: /proc/kmsg would lose its messages. */
static void test_exec_looks_for_no_user_in_proc(void **state) {
    (void) state;
    need_rig();
    static struct rig_result got;
    struct rig_spec s;
    struct container_process p;
    struct exec_case c;
    rig_spec_init(&rig, &s, SH("sleep 1000"));
    start_sleeper(&s, &p);
    exec_sh(&c, "ln -sf /proc/version /etc/passwd");
    run_exec(&p, &c, &got);
    assert_int_equal(got.failed, 0);
    run_exec(&p, &c, &got);
    end_sleeper(&s, &p);
    assert_int_equal(got.failed, -EINVAL);
    assert_has(got.text, "/etc/passwd");
}

/* In the place of a kernel whose room for filters is used up. */
static bool filters_are_full;
long __real_syscall(long nr, ...);
long __wrap_syscall(long nr, long a, long b, long c, long d, long e, long f);
long __wrap_syscall(long nr, long a, long b, long c, long d, long e, long f) {
    struct __user_cap_header_struct head = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct has[2] = {0};
    if (nr != SYS_seccomp || !filters_are_full ||
        (__real_syscall(SYS_capget, &head, has) == 0 && has[0].effective >> CAP_SYS_ADMIN & 1))
        return __real_syscall(nr, a, b, c, d, e, f);
    errno = ENOTSUP;
    return -1;
}

static void test_spawn_and_exec_need_no_room_for_filters(void **state) {
    (void) state;
    need_rig();
    static struct rig_result got;
    struct rig_spec s;
    struct container_process p;
    struct exec_case c;
    rig_spec_init(&rig, &s, SH("sleep 1000"));
    s.spec.init = true; /* it keeps what no exec takes away */
    s.spec.fd_seccomp = 1;
    s.fds[s.n_fds++] = prepare_seccomp(s.spec.capabilities, NULL);
    filters_are_full = true;
    start_sleeper(&s, &p);
    exec_sh(&c, "echo $(grep -hE '^(CapPrm|Seccomp):' /proc/1/status /proc/self/status)");
    c.exec.fd_seccomp = 0;
    c.fds[c.n_fds++] = s.fds[1];
    run_exec(&p, &c, &got);
    filters_are_full = false;
    end_sleeper(&s, &p);
    assert_string_equal(got.out, "CapPrm: 00000000a80425fb Seccomp: 2 "
                                 "CapPrm: 00000000a80425fb Seccomp: 2\n");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_spawn_and_exec_are_in_their_cgroup),
        cmocka_unit_test(test_exec_that_is_born_frozen_holds_nothing_of_others),
        cmocka_unit_test(test_exec_terminal_has_size_and_own_devpts_r4),
        cmocka_unit_test(test_exec_never_has_the_nodes_null),
        cmocka_unit_test(test_exec_looks_for_no_user_in_proc),
        cmocka_unit_test(test_exec_waits_for_no_folder_that_pid_1_has_made_its_root),
        cmocka_unit_test(test_exec_after_the_end_is_refused),
        cmocka_unit_test(test_exec_shares_namespaces_root_and_confinement_r10),
        cmocka_unit_test(test_exec_missing_program_is_reported),
        cmocka_unit_test(test_exec_keeps_what_it_is_handed),
        cmocka_unit_test(test_spawn_and_exec_need_no_room_for_filters),
    };
    return sandbox_tests(tests, array_len(tests));
}

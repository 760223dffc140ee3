// SPDX-License-Identifier: Apache-2.0
/* The root of a sandbox: what is mounted, masked and made there, and what an image cannot do about
 * it. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "runtime/container/mounts.h"
#include "sandbox.h"

static void test_spawn_mounts_are_the_expected_ones(void **state) {
    (void) state;
    need_rig();
    run_sh("while read a b c d e f rest; do echo \"$e $f\"; done </proc/self/mountinfo");
    assert_int_equal(res.failed, 0);
    assert_int_equal(strncmp(res.out, "/ rw", 4), 0);
    static const char *const want[] = {
        "\n/proc rw,nosuid,nodev,noexec,relatime\n",
        "\n/sys ro,nosuid,nodev,noexec,relatime\n",
        "\n/dev rw,nosuid,relatime\n",
        "\n/dev/pts rw,nosuid,noexec,relatime\n",
        "\n/dev/shm rw,nosuid,nodev,noexec,relatime\n",
        "\n/dev/mqueue rw,nosuid,nodev,noexec,relatime\n",
        "\n/proc/sys ro,nosuid,nodev,noexec,relatime\n",
        "\n/proc/keys rw,",
    };
    for (size_t i = 0; i < sizeof want / sizeof *want; i++) assert_has(res.out, want[i]);
    assert_not(res.out, "/tmp/orlop");
    assert_not(res.out, "/sys/fs/cgroup"); /* no cgroup was asked for */
}

static void test_spawn_kernel_files_are_masked_r13(void **state) {
    (void) state;
    need_rig();
    run_sh("for f in kcore keys timer_list interrupts sched_debug; do"
           " [ -e /proc/$f ] && [ \"$(cat /proc/$f)\" ] && echo shown $f; done;"
           "for d in acpi scsi asound; do [ -d /proc/$d ] && [ \"$(ls /proc/$d)\" ] && echo shown "
           "$d; done;"
           "[ -d /sys/firmware ] && [ \"$(ls /sys/firmware)\" ] && echo shown firmware;"
           /* Only opened: a write that succeeded would change the host. */
           "true >>/proc/sysrq-trigger; true >>/proc/sys/kernel/core_pattern; touch /sys/x; "
           "umount /proc/sys;"
           "echo done");
    assert_int_equal(res.failed, 0);
    assert_string_equal(res.out, "done\n");
    if (access("/proc/sysrq-trigger", F_OK) == 0)
        assert_has(res.err, "/proc/sysrq-trigger: Read-only file system");
    assert_has(res.err, "/proc/sys/kernel/core_pattern: Read-only file system");
}

/* Its files' modes are the machine's: each is read-only. */
static void test_spawn_guarded_proc_keeps_its_modes(void **state) {
    (void) state;
    need_rig();
    struct rig_spec s;
    rig_spec_init(
        &rig, &s,
        SH("cd /proc; m=$(cat self/mountinfo); for f in [!0-9]*; do [ -L $f ] && continue;"
           " case $m in *\" /proc/$f ro,\"*) ;; *) echo open $f;; esac; done;"
           "grep -c MemTotal meminfo; echo 500 >self/oom_score_adj && echo own"));
    s.spec.guard_proc = true;
    run(&s);
    assert_int_equal(res.failed, 0);
    assert_string_equal(res.out, "1\nown\n");
}

/* Only looked at: to read some of these acts on the machine. */
static void test_spawn_guarded_has_no_files_of_the_hardware(void **state) {
    (void) state;
    need_rig();
    struct rig_spec s;
    rig_spec_init(
        &rig, &s,
        SH("cd /sys; echo * class/* devices/* devices/virtual/* kernel/*; cat class/net/lo/mtu;"
           "grep -c . devices/system/cpu/online; mkdir new 2>/dev/null && echo writes;"
           "cd /proc; for f in kmsg kpageflags slabinfo sys/vm/stat_refresh bus/* fs/* irq/*; do"
           " [ -f $f -o -d $f ] && echo has $f; done; true"));
    s.spec.guard_proc = true;
    run(&s);
    assert_int_equal(res.failed, 0);
    assert_string_equal(res.out, "class devices fs kernel class/net devices/system devices/virtual "
                                 "devices/virtual/net kernel/mm\n65536\n1\n");

    char targets[][24] = {"/sys/kernel", "/sys/class/net"};
    for (size_t i = 0; i < array_len(targets); i++) {
        Orlop__SandboxMount m, *list[1];
        rig_spec_init(&rig, &s, SH("true"));
        rig_mount(&s, &m, list, targets[i], mounts__new_fs("tmpfs", NULL, 0, NULL));
        s.spec.guard_proc = true;
        run(&s);
        assert_has(res.text, "it is a kernel file system");
    }
}

/* No cgroup here, as for a user of the node who comes by /proc/PID/root. */
static void test_spawn_guarded_opens_no_device_of_its_own(void **state) {
    (void) state;
    need_rig();
    struct rig_spec s;
    rig_spec_init(
        &rig, &s,
        SH("for d in / /dev /vol; do mknod $d/z c 1 5 || echo none in $d;"
           " true <$d/z && echo opens in $d; done;"
           "for n in null zero full random urandom ptmx; do true </dev/$n && echo -n +; done"));
    Orlop__SandboxMount m, *list[1];
    char vol[] = "/vol";
    rig_mount(&s, &m, list, vol, mounts__new_fs("tmpfs", NULL, 0, NULL));
    s.spec.guard_proc = true;
    run(&s);
    assert_int_equal(res.failed, 0);
    assert_string_equal(res.out, "++++++");
}

static void test_spawn_tenant_has_few_terminals(void **state) {
    (void) state;
    need_rig();
    struct rig_spec s;
    rig_spec_init(&rig, &s,
                  SH("n=0; while [ $n -lt 99 ] && command eval \"exec $((100 + n))</dev/ptmx\";"
                     " do n=$((n + 1)); done; echo $n"));
    s.spec.relayed = true;
    run(&s);
    assert_int_equal(res.failed, 0);
    assert_string_equal(res.out, "64\n");
}

static void test_spawn_dev_has_the_harmless_nodes(void **state) {
    (void) state;
    need_rig();
    run_sh("ls /dev; stat -c '%t:%T %a %u' /dev/null /dev/tty; echo gone >/dev/null; readlink "
           "/dev/ptmx;"
           "dd if=/dev/zero bs=4 count=1 2>/dev/null | cat >/dev/null && echo ok");
    assert_int_equal(res.failed, 0);
    assert_has(res.out,
               "core\nfd\nfull\nmqueue\nnull\nptmx\npts\nrandom\nshm\nstderr\nstdin\nstdout\ntty\n"
               "urandom\nzero\n1:3 666 0\n5:0 666 0\npts/ptmx\nok\n");
}

static void init_device(Orlop__SandboxDevice *d, char *target, unsigned minor) {
    orlop__sandbox_device__init(d);
    d->target = target;
    d->major = 1;
    d->minor = minor;
    d->mode = 0640;
    d->uid = 5;
    d->gid = 6;
}

static void test_spawn_devices_are_nodes_of_its_own(void **state) {
    (void) state;
    need_rig();
    struct rig_spec s;
    char in_dev[] = "/dev/bus/other", elsewhere[] = "/opt/zero";
    Orlop__SandboxDevice a, b, *list[] = {&a, &b};
    init_device(&a, in_dev, 3);
    init_device(&b, elsewhere, 5);
    rig_spec_init(
        &rig, &s,
        SH("stat -c '%F %t:%T %a %u:%g' /dev/bus/other /opt/zero; ls -A /dev | grep orlop;"
           "chmod 600 /dev/bus/other; stat -c %a /dev/bus/other /dev/null;"
           "dd if=/opt/zero bs=4 count=1 2>/dev/null | wc -c"));
    s.spec.devices = list;
    s.spec.n_devices = array_len(list);
    run(&s);
    assert_int_equal(res.failed, 0);
    assert_string_equal(res.out, "character special file 1:3 640 5:6\n"
                                 "character special file 1:5 640 5:6\n600\n666\n4\n");
}

static void test_spawn_devices_on_kernel_places_are_refused(void **state) {
    (void) state;
    need_rig();
    struct rig_spec s;
    char target[] = "/link/meminfo";
    Orlop__SandboxDevice d, *list[] = {&d};
    init_device(&d, target, 3);
    rig_spec_init(&rig, &s, SH("echo ran"));
    assert_int_equal(symlinkat("/proc", s.fds[0], "link"), 0);
    s.spec.devices = list;
    s.spec.n_devices = 1;
    rig_run(&rig, &s, &res);
    rig_spec_fini(&s);
    assert_int_equal(res.failed, -EPERM);
    assert_string_equal(res.phase, "devices");
}

static void test_spawn_read_only_root_keeps_its_workdir(void **state) {
    (void) state;
    need_rig();
    struct rig_spec s;
    static char cwd[] = "/made/for/me";
    rig_spec_init(&rig, &s, SH("pwd; touch /x; touch /dev/shm/y && echo shm"));
    s.spec.read_only = true;
    s.spec.cwd = cwd;
    run(&s);
    assert_int_equal(res.failed, 0);
    assert_string_equal(res.out, "/made/for/me\nshm\n");
    assert_has(res.err, "Read-only file system");
}

/* A descriptor of the host as working directory (CVE-2024-21626). */
static void test_spawn_workdir_outside_is_refused_r2(void **state) {
    (void) state;
    need_rig();
    for (int fd = 3; fd < 40; fd++) {
        struct rig_spec s;
        char cwd[40];
        snprintf(cwd, sizeof cwd, "/proc/self/fd/%d", fd);
        rig_spec_init(&rig, &s, SH("ls"));
        s.fds[s.n_fds++] = open("/", O_RDONLY | O_DIRECTORY | O_CLOEXEC); /* the child keeps it */
        s.spec.cwd = cwd;
        rig_run(&rig, &s, &res);
        rig_spec_fini(&s);
        assert_not(res.out, "vmlinuz");
        if (res.failed == 0)
            assert_has(res.out, "home\n"); /* the container's own root, nothing else */
        if (res.failed == 0) assert_not(res.out, "boot\n");
    }
}

static void test_spawn_root_with_odd_folders_is_refused_r6(void **state) {
    (void) state;
    need_rig();
    static const char *const names[] = {"proc", "sys", "dev"};
    for (size_t i = 0; i < 3; i++) {
        struct rig_spec s;
        rig_spec_init(&rig, &s, SH("echo ran"));
        assert_int_equal(symlinkat("/../../tmp", s.fds[0], names[i]), 0);
        rig_run(&rig, &s, &res);
        rig_spec_fini(&s);
        assert_true(res.failed < 0);
        assert_has(res.text, "must be an ordinary directory");
        assert_string_equal(res.out, "");
    }
}

/* An image brings what it likes as /dev/null (CVE-2025-31133): ours lies over it. */
static void test_spawn_null_device_of_the_image_is_not_used_r3(void **state) {
    (void) state;
    need_rig();
    struct rig_spec s;
    rig_spec_init(
        &rig, &s,
        SH("stat -c %t:%T /dev/null; cat /proc/keys /proc/timer_list; readlink /proc/self/fd/0"));
    assert_int_equal(mkdirat(s.fds[0], "dev", 0755), 0);
    assert_int_equal(symlinkat("/proc/self/environ", s.fds[0], "dev/null"), 0);
    assert_int_equal(symlinkat("/etc", s.fds[0], "dev/pts"), 0);
    run(&s);
    assert_int_equal(res.failed, 0);
    assert_string_equal(res.out, "1:3\n/dev/null\n");
}

static void test_spawn_mounts_in_order_on_made_targets(void **state) {
    (void) state;
    need_rig();
    struct rig_spec s;
    Orlop__SandboxMount m[3], *list[3];
    char data[] = "/data", below[] = "/data/sub/deep", file[] = "/etc/resolv.conf", path[128];
    rig_spec_init(&rig, &s,
                  SH("mkdir /data/x; ls /data/sub/deep; cat /etc/resolv.conf; stat -c %a /data;"
                     "touch /data/y && echo rw"));
    snprintf(path, sizeof path, "%s/image/home", rig.dir);
    /* a dangling link, as many images have it: the target is made inside */
    assert_int_equal(symlinkat("../run/resolve/stub.conf", s.fds[0], "etc/resolv.conf"), 0);
    rig_mount(&s, &m[0], list, data, -1);
    m[0].mode = 0750;
    rig_mount(&s, &m[1], list, below, rig_bind(path));
    snprintf(path, sizeof path, "%s/image/etc/group", rig.dir);
    rig_mount(&s, &m[2], list, file, rig_bind(path));
    m[2].file = true;
    run(&s);
    assert_int_equal(res.failed, 0);
    assert_string_equal(res.out, "app\nroot:x:0:\napp:x:1000:\nextra:x:77:app,other\n750\nrw\n");
}

static void test_spawn_mounts_on_kernel_places_are_refused_r5(void **state) {
    (void) state;
    need_rig();
    static const char *const bad[] = {"/proc",    "/proc/sys", "/sys",           "/sys/kernel",
                                      "/",        "/..",       "/etc/../proc/1", "/link/sys",
                                      "relative", "/dev/pts",  "/sys/fs/cgroup"};
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
        struct rig_spec s;
        Orlop__SandboxMount m, *list[1];
        char target[64];
        snprintf(target, sizeof target, "%s", bad[i]);
        rig_spec_init(&rig, &s, SH("echo ran"));
        assert_int_equal(symlinkat("/proc", s.fds[0], "link"), 0);
        rig_mount(&s, &m, list, target, -1);
        rig_run(&rig, &s, &res);
        rig_spec_fini(&s);
        if (res.failed >= 0) print_message("%s\n", bad[i]);
        assert_true(res.failed < 0);
        assert_string_equal(res.phase, "mounts");
        assert_string_equal(res.out, "");
    }
}

/* Monitoring agents bring the host's /, and its /proc once more on top: only the container's own is
 * the kernel's. */
static void test_spawn_mounts_on_the_hosts_proc_are_like_others(void **state) {
    (void) state;
    need_rig();
    struct rig_spec s;
    Orlop__SandboxMount m[4], *list[4];
    char proc[] = "/host/proc", again[] = "/host/proc", sys[] = "/host/sys", below[] = "/host/sys";
    rig_spec_init(&rig, &s, SH("cat /host/proc/sys/kernel/ostype; ls -d /host/sys/kernel"));
    rig_mount(&s, &m[0], list, proc, rig_bind("/proc"));
    rig_mount(&s, &m[1], list, again, rig_bind("/proc"));
    rig_mount(&s, &m[2], list, sys, rig_bind("/sys"));
    rig_mount(&s, &m[3], list, below, rig_bind("/sys"));
    run(&s);
    assert_int_equal(res.failed, 0);
    assert_string_equal(res.out, "Linux\n/host/sys/kernel\n");
}

static void test_spawn_binds_on_sys_only_by_name(void **state) {
    (void) state;
    need_rig();
    struct {
        char target[24];
        bool allowed;
    } cases[] = {{"/sys", true},          {"/sys/kernel", true},      {"/link", false},
                 {"/sys/../proc", false}, {"/sys/../dev/pts", false}, {"/sys/..", false}};
    for (size_t i = 0; i < array_len(cases); i++) {
        struct rig_spec s;
        Orlop__SandboxMount m, *list[1];
        rig_spec_init(&rig, &s, SH("test ! -e /sys/kernel/mm && echo covered"));
        assert_int_equal(symlinkat("/sys", s.fds[0], "link"), 0);
        rig_mount(&s, &m, list, cases[i].target, mounts__new_fs("tmpfs", NULL, 0, NULL));
        run(&s);
        assert_string_equal(res.out, cases[i].allowed ? "covered\n" : "");
        if (!cases[i].allowed) assert_has(res.text, "cannot mount on");
    }
}

static void test_spawn_targets_cannot_leave_the_root_r8(void **state) {
    (void) state;
    need_rig();
    struct rig_spec s;
    Orlop__SandboxMount m, *list[1];
    char target[] = "/out/orlop-escape-test/x";
    rig_spec_init(&rig, &s, SH("ls /tmp; touch /tmp/orlop-escape-test/x/y"));
    assert_int_equal(symlinkat("../../../../../../../../tmp", s.fds[0], "out"), 0);
    rig_mount(&s, &m, list, target, -1);
    run(&s);
    assert_int_equal(res.failed, 0);
    assert_string_equal(res.out, "orlop-escape-test\n");
    assert_int_equal(access("/tmp/orlop-escape-test", F_OK), -1);
}

enum { RACE_STARTS = 40 };

/* Exchange VOLUME/a (a folder) with VOLUME/b (a link to the host's canary) until killed. */
static pid_t start_exchanger(const char *volume) {
    pid_t pid = fork();
    if (pid) return pid;
    auto_fd int dir = open(volume, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    while (getppid() != 1) (void) renameat2(dir, "a", dir, "b", RENAME_EXCHANGE);
    _exit(0);
}

static void test_spawn_races_on_a_volume_stay_inside_r7(void **state) {
    (void) state;
    need_rig();
    char volume[128], canary[128], path[160];
    snprintf(volume, sizeof volume, "%s/volume", rig.dir);
    snprintf(canary, sizeof canary, "%s/canary", rig.dir);
    assert_int_equal(mkdir(volume, 0755) | mkdir(canary, 0755), 0);
    snprintf(path, sizeof path, "%s/a", volume);
    assert_int_equal(mkdir(path, 0755), 0);
    snprintf(path, sizeof path, "%s/b", volume);
    assert_int_equal(symlink(canary, path), 0);
    pid_t peer = start_exchanger(volume);
    for (int i = 0; i < RACE_STARTS; i++) {
        struct rig_spec s;
        Orlop__SandboxMount m[3], *list[3];
        char data[] = "/data", inner[] = "/data/a/made", file[] = "/data/a/file",
             cwd[] = "/data/a/cwd";
        rig_spec_init(&rig, &s, SH("touch /data/a/made/x; echo y >/data/a/file; pwd"));
        rig_mount(&s, &m[0], list, data, rig_bind(volume));
        rig_mount(&s, &m[1], list, inner, -1);
        snprintf(path, sizeof path, "%s/image/etc/group", rig.dir);
        rig_mount(&s, &m[2], list, file, rig_bind(path));
        m[2].file = true;
        s.spec.cwd = cwd;
        rig_run(&rig, &s, &res); /* it may fail: a loser of the race says so */
        rig_spec_fini(&s);
    }
    assert_int_equal(kill(peer, SIGKILL), 0);
    assert_int_equal(waitpid(peer, NULL, 0), peer);
    assert_int_equal(rmdir(canary), 0); /* nothing was made in it */
}

/* Not every root may pass a quota, nor has every disk one: so we look at when it is asked to obey. */
static struct {
    int root; /* 0: nobody looks */
    bool missing_before, there_after;
} quotas;

void __wrap_sys_obey_quotas(bool yes);
void __wrap_sys_obey_quotas(bool yes) {
    if (!quotas.root) return;
    if (yes) quotas.missing_before = faccessat(quotas.root, "new", F_OK, 0) < 0;
    if (!yes) quotas.there_after = faccessat(quotas.root, "new/target", F_OK, 0) == 0;
}

static void test_made_targets_keep_to_quotas(void **state) {
    (void) state;
    need_rig();
    auto_fd int root = open(rig.dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
    quotas.root = root;
    auto_fd int made = mounts__open_or_make(root, "/new/target", false, NULL);
    quotas.root = 0;
    assert_true(made >= 0 && quotas.missing_before && quotas.there_after);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_spawn_mounts_are_the_expected_ones),
        cmocka_unit_test(test_spawn_kernel_files_are_masked_r13),
        cmocka_unit_test(test_spawn_guarded_proc_keeps_its_modes),
        cmocka_unit_test(test_spawn_guarded_has_no_files_of_the_hardware),
        cmocka_unit_test(test_spawn_guarded_opens_no_device_of_its_own),
        cmocka_unit_test(test_spawn_tenant_has_few_terminals),
        cmocka_unit_test(test_spawn_dev_has_the_harmless_nodes),
        cmocka_unit_test(test_spawn_devices_are_nodes_of_its_own),
        cmocka_unit_test(test_spawn_devices_on_kernel_places_are_refused),
        cmocka_unit_test(test_spawn_read_only_root_keeps_its_workdir),
        cmocka_unit_test(test_spawn_workdir_outside_is_refused_r2),
        cmocka_unit_test(test_spawn_root_with_odd_folders_is_refused_r6),
        cmocka_unit_test(test_spawn_null_device_of_the_image_is_not_used_r3),
        cmocka_unit_test(test_spawn_mounts_in_order_on_made_targets),
        cmocka_unit_test(test_made_targets_keep_to_quotas),
        cmocka_unit_test(test_spawn_mounts_on_kernel_places_are_refused_r5),
        cmocka_unit_test(test_spawn_mounts_on_the_hosts_proc_are_like_others),
        cmocka_unit_test(test_spawn_binds_on_sys_only_by_name),
        cmocka_unit_test(test_spawn_targets_cannot_leave_the_root_r8),
        cmocka_unit_test(test_spawn_races_on_a_volume_stay_inside_r7),
    };
    return sandbox_tests(tests, array_len(tests));
}

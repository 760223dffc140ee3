// SPDX-License-Identifier: Apache-2.0
/* Machines made of a few files: what the doctor says of them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "cli/node/doctor/doctor.h"
#include "proto/base/buf.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/host_programs.h"

static const struct file {
    const char *path, *text;
} healthy[] = {
    {"/lib/modules/5.10.0/modules.builtin", "kernel/net/bridge/bridge.ko\n"},
    {"/lib/modules/5.10.0/modules.dep",
     "kernel/fs/overlayfs/overlay.ko:\nkernel/drivers/net/veth.ko:\nkernel/net/netfilter/"
     "nf_tables.ko:\n"
     "kernel/net/netfilter/nf_nat.ko.xz:\nkernel/drivers/net/wireguard/wireguard.ko:\n"},
    {"/proc/modules",
     "vxlan 1 0 - Live 0\nnf_conntrack 1 0 - Live 0\ntun 1 0 - Live 0\nfuse 1 0 - Live 0\n"},
    {"/proc/self/mountinfo", "1 0 0:1 / /sys/fs/cgroup rw - cgroup2 none rw\n"},
    {"/proc/cgroups",
     "#subsys_name\thierarchy\tnum_cgroups\tenabled\ncpu\t0\t5\t1\nmemory\t0\t5\t1\n"
     "pids\t0\t5\t1\n"},
    {"/proc/sys/kernel/seccomp/actions_avail", "kill_process\n"},
    {"/proc/sys/user/max_net_namespaces", "1000\n"},
    {"/usr/bin/buildah", ""},
    {"/usr/bin/crun", ""},
    {"/usr/bin/apt-get", ""},
    {"/usr/bin/git", ""},
    {"/usr/bin/restic", ""},
    {"/usr/sbin/haproxy", ""},
    {"/usr/sbin/ip", ""},
    {"/usr/sbin/modprobe", ""},
    {"/usr/lib64/libnftables.so.1", ""},
    {"/etc/pki/tls/certs/ca-bundle.crt", ""},
    {"/usr/bin/slirp4netns", ""},
    {"/usr/lib/podman/netavark", ""},
    {"/usr/bin/setpriv", ""},
    {"/usr/bin/ssh", ""},
    {"/usr/share/zoneinfo/Europe", ""},
    {"/sbin/mke2fs", ""},
    {"/usr/bin/qemu-system-x86_64", ""},
    {"/usr/bin/lego", ""},
    {"/usr/local/bin/sops", ""},
    {"/usr/sbin/criu", ""},
    {"/usr/sbin/apparmor_parser", ""},
    {"/sys/kernel/security/apparmor", ""},
};

static void write_file(const char *root, const struct file *f) {
    char path[256];
    snprintf(path, sizeof path, "%s%s", root, f->path);
    char *slash = strrchr(path, '/');
    *slash = 0;
    assert_int_equal(fd_mkdirs(AT_FDCWD, path, 0700), 0);
    *slash = '/';
    assert_int_equal(fd_replace_file(AT_FDCWD, path, f->text, strlen(f->text), 0700), 0);
}

static void say(void *ctx, enum doctor_severity grade, const char *what, const char *text,
                const char *mend) {
    if (grade != DOCTOR_OK)
        buf_printf(ctx, "%s %s: %s [%s]\n", grade == DOCTOR_ERROR ? "lacks" : "note", what, text,
                   mend);
}

static int setup(void **state) {
    static char root[64];
    snprintf(root, sizeof root, "/tmp/orlop-doctor-XXXXXX");
    if (!mkdtemp(root)) return -1;
    for (size_t i = 0; i < sizeof healthy / sizeof *healthy; i++) write_file(root, &healthy[i]);
    *state = root;
    return 0;
}

static int teardown(void **state) {
    char command[128];
    snprintf(command, sizeof command, "rm -r %s", (const char *) *state);
    return system(command);
}

static void remove_file(const char *root, const char *name) {
    char path[256];
    snprintf(path, sizeof path, "%s%s", root, name);
    assert_int_equal(unlink(path), 0);
}

static bool has_every_syscall(long number) {
    return number >= 0;
}

static struct doctor_host machine(const char *root) {
    return (struct doctor_host){.root = root,
                                .release = "5.10.0",
                                .has_syscall = has_every_syscall,
                                .clock_is_set = true,
                                .state = "/var/lib/orlop",
                                .disk = {UINT64_C(200) << 30, UINT64_C(100) << 30, 0, 0}};
}

static void look(const struct doctor_host *m, const char *expected) {
    struct buf b;
    buf_init(&b, 1 << 20);
    doctor_check(m, say, &b);
    assert_string_equal(buf_str(&b), expected);
    buf_fini(&b);
}

static void test_healthy(void **state) {
    struct doctor_host m = machine(*state);
    look(&m, "");
}

static void test_ill(void **state) {
    static const struct file ill[] = {
        {"/proc/modules", "vxlan 1 0 - Live 0\n"},
        {"/proc/cgroups",
         "#subsys_name\thierarchy\tnum_cgroups\tenabled\ncpu\t0\t5\t1\nmemory\t0\t5\t0\n"
         "pids\t0\t5\t1\n"},
        {"/proc/sys/user/max_net_namespaces", "0\n"},
        {"/proc/net/tcp", "  sl  local_address rem_address   st\n"
                          "   0: 0100007F:1DF6 00000000:0000 0A 0 0 0 0 0 0 1 1 0\n"},
        {"/etc/ufw/ufw.conf", "# /etc/ufw/ufw.conf\nENABLED=yes\n"},
    };
    struct doctor_host m = machine(*state);
    for (size_t i = 0; i < sizeof ill / sizeof *ill; i++) write_file(*state, &ill[i]);
    m.clock_is_set = false;
    m.disk.free_bytes = 1 << 20;
    look(&m,
         "lacks modules: this kernel has no nf_conntrack: services have no addresses, and ports "
         "are not "
         "published [apt-get install linux-image-$(dpkg --print-architecture)]\n"
         "note modules: this kernel has no tun: builds and micro-VMs have no network "
         "[apt-get install linux-image-$(dpkg --print-architecture)]\n"
         "note modules: this kernel has no fuse: backups fail "
         "[apt-get install linux-image-$(dpkg --print-architecture)]\n"
         "lacks cgroups: the memory controller is disabled [add cgroup_enable=memory to the "
         "kernel's "
         "command line]\n"
         "lacks sysctls: user.max_net_namespaces is 0: no container gets a network [sysctl -w "
         "user.max_net_namespaces=10000]\n"
         "note time: the clock is not synchronized: certificates and log timestamps "
         "depend on it [apt-get install systemd-timesyncd]\n"
         "lacks disk: the disk of /var/lib/orlop is full: 1 of 204800 MiB free [orlop system df]\n"
         "note ports: 7670/tcp is in use: schedulers need it; this command shows "
         "the "
         "process [ss -lnpt sport = :7670]\n"
         "note firewall: ufw blocks incoming connections: open the cluster "
         "ports; "
         "'orlop up' prints the command for published ports [ufw allow 7670:7671/tcp]\n");
}

static bool has_old_syscall(long number) {
    return number < SYS_mount_setattr;
}

static void test_missing_kernel_features_are_named(void **state) {
    struct doctor_host m = machine(*state);
    m.has_syscall = has_old_syscall;
    write_file(*state, &(struct file){"/etc/dpkg/origins/ubuntu", ""});
    write_file(*state, &(struct file){"/sys/fs/cgroup/cgroup.controllers", "cpu memory pids\n"});
    write_file(*state, &(struct file){"/sys/fs/cgroup/init.scope/cgroup.events", ""});
    look(&m, "lacks kernel: the system call mount_setattr (Linux 5.12) is unavailable: "
             "containers cannot start [apt-get install linux-image-generic]\n"
             "note kernel: the system call quotactl_fd (Linux 5.14) is unavailable: "
             "disk quotas do not work [apt-get install linux-image-generic]\n"
             "lacks kernel: cgroup.kill (Linux 5.14) is unavailable: "
             "containers cannot be stopped [apt-get install linux-image-generic]\n");
    assert_true(doctor_has_syscall(SYS_close_range));
    assert_false(doctor_has_syscall(100000));
}

static void test_v2_controllers_override_proc_cgroups(void **state) {
    struct doctor_host m = machine(*state);
    write_file(*state, &(struct file){"/proc/cgroups", "#subsys_name\npids\t0\t5\t1\n"});
    write_file(*state, &(struct file){"/sys/fs/cgroup/cgroup.controllers", "cpuset memory pids\n"});
    look(&m, "lacks cgroups: the cpu controller is disabled "
             "[add cgroup_enable=cpu to the kernel's command line]\n");
}

static void test_packages_have_the_hosts_names(void **state) {
    static const char *const cases[][2] = {
        {"/usr/bin/apt-get", "apt-get install libnftables1"},
        {"/usr/bin/dnf", "dnf install nftables"},
        {"/usr/bin/zypper", "zypper install libnftables1"},
        {"/usr/bin/pacman", "pacman -S nftables"},
        {"/usr/bin/unknown", ""},
    };
    struct doctor_host m = machine(*state);
    remove_file(*state, "/usr/lib64/libnftables.so.1");
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char expected[256];
        snprintf(expected, sizeof expected,
                 "lacks packages: libnftables is not installed: containers need it [%s]\n",
                 cases[i][1]);
        write_file(*state, &(struct file){cases[i][0], ""});
        look(&m, expected);
        remove_file(*state, cases[i][0]);
    }
}

static void test_restic_needs_epel(void **state) {
    struct doctor_host m = machine(*state);
    char path[PROGRAM_PATH_MAX];
    const struct program_search search = {.root = *state};
    assert_true(host_program_find(&search, host_program_named("restic"), path));
    assert_int_equal(unlink(path), 0);
    remove_file(*state, "/usr/bin/apt-get");
    write_file(*state, &(struct file){"/usr/bin/dnf", ""});
    look(&m, "note packages: restic is not installed: backups need version 0.14 or later [dnf "
             "install restic (on RHEL, AlmaLinux and Rocky Linux, enable EPEL first)]\n");
}

static void install_program(const char *root, const char *path, const char *argument,
                            const char *output) {
    auto_free char *script =
        mem_printf("#!/bin/sh\n[ \"$*\" = %s ] && echo '%s'\n", argument, output);
    write_file(root, &(struct file){path, script});
}

static void test_only_a_recent_buildah_needs_netavark(void **state) {
    struct doctor_host m = machine(*state);
    remove_file(*state, "/usr/lib/podman/netavark");
    install_program(*state, "/usr/bin/buildah", "--version", "buildah version 1.28.2");
    look(&m, "");
    install_program(*state, "/usr/bin/buildah", "--version", "buildah version 1.39.3");
    look(&m,
         "note packages: netavark is not installed: builds need it [apt-get install netavark]\n");
    write_file(*state, &(struct file){"/usr/libexec/podman/netavark", ""});
    look(&m, "");
}

static void test_each_missing_program_is_named(void **state) {
    const struct program_search search = {.root = *state};
    struct doctor_host m = machine(*state);
    char path[PROGRAM_PATH_MAX];
    for (const struct host_program *p = host_programs; p->name; p++) {
        if (strcmp(p->only_with, p->files) == 0) continue; /* only its version matters */
        install_program(*state, "/usr/bin/buildah", "--version", "buildah version 1.39.3");
        assert_true(host_program_find(&search, p, path));
        assert_int_equal(unlink(path), 0);
        auto_free char *version = mem_printf("version %s or later", p->minimum);
        auto_free char *remedy =
            *p->packages[MANAGER_APT]
                ? mem_printf("apt-get install %s", p->packages[MANAGER_APT])
                : mem_strdup("put the program from https://getsops.io into /usr/local/bin");
        auto_free char *expected = mem_printf("%s packages: %s is not installed: %s need %s [%s]\n",
                                              p == host_programs ? "lacks" : "note", p->name,
                                              p->feature, *p->minimum ? version : "it", remedy);
        look(&m, expected);
        assert_int_equal(fd_replace_file(AT_FDCWD, path, "", 0, 0700), 0);
    }
}

static void test_each_old_program_is_named(void **state) {
    static const struct {
        const char *name, *path, *argument, *old, *current, *expected;
    } cases[] = {
        {"buildah", "/usr/bin/buildah", "--version", "buildah version 1.23.1 (image-spec 1.0.1)",
         "buildah version 1.28.2 (image-spec 1.1.0)",
         "1.23.1 is too old: builds need version 1.28"},
        {"haproxy", "/usr/sbin/haproxy", "-v", "HA-Proxy version 2.2.9-2+deb11u6 2023/12/23",
         "HAProxy version 3.0.11-1", "2.2.9 is too old: routes need version 2.6"},
        {"restic", "/usr/local/bin/restic", "version", "restic 0.9.6 compiled with go1.15.9",
         "restic 0.14.0 compiled with go1.19.8", "0.9.6 is too old: backups need version 0.14"},
        {"QEMU", "/usr/bin/qemu-system-x86_64", "--version", "QEMU emulator version 6.2.0",
         "QEMU emulator version 10.0.2", "6.2.0 is too old: micro-VMs need version 7.2"},
        {"lego", "/usr/bin/lego", "--version", "lego version 4.1.3 linux/amd64",
         "lego version dev linux/amd64", "4.1.3 is too old: DNS challenges need version 4.9"},
        {"criu", "/usr/sbin/criu", "--version", "Version: 3.16.1", "Version: 4.2",
         "3.16.1 is too old: container memory snapshots need version 3.17"},
    };
    struct doctor_host m = machine(*state);
    size_t n = 0;
    for (const struct host_program *p = host_programs; p->name; p++) n += *p->minimum != 0;
    assert_int_equal(n, array_len(cases) + 1); /* and the library of the next test */
    for (size_t i = 0; i < array_len(cases); i++) {
        auto_free char *expected = mem_printf(
            "note packages: %s %s or later [install a newer %s, or upgrade the distribution]\n",
            cases[i].name, cases[i].expected, cases[i].name);
        install_program(*state, cases[i].path, cases[i].argument, cases[i].old);
        look(&m, expected);
        install_program(*state, cases[i].path, cases[i].argument, cases[i].current);
        look(&m, "");
    }
}

static void test_a_program_that_does_not_start_is_named(void **state) {
    static const char script[] = "#!/bin/sh\nexit 127\n";
    struct doctor_host m = machine(*state);
    auto_free char *path = mem_printf("%s/usr/sbin/haproxy", (char *) *state);
    assert_int_equal(fd_replace_file(AT_FDCWD, path, script, strlen(script), 0700), 0);
    look(&m, "note packages: haproxy is installed, but does not start: routes need version 2.6 or "
             "later [reinstall haproxy and its libraries]\n");
}

static void test_an_old_libnftables_is_named_without_nft(void **state) {
    char library[] = "\177ELF\0"
                     "0.0.0.0\0"
                     "1.0.2\0"
                     "watcher";
    struct doctor_host m = machine(*state);
    auto_free char *path = mem_printf("%s/usr/lib64/libnftables.so.1", (char *) *state);
    assert_int_equal(fd_replace_file(AT_FDCWD, path, library, sizeof library, 0600), 0);
    look(&m, "note packages: nftables 1.0.2 is too old: clusters need version 1.0.3 or later "
             "[install a newer nftables, or upgrade the distribution]\n");
    *(char *) memchr(library, '2', sizeof library) = '3';
    assert_int_equal(fd_replace_file(AT_FDCWD, path, library, sizeof library, 0600), 0);
    look(&m, "");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_program_that_does_not_start_is_named, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_an_old_libnftables_is_named_without_nft, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_only_a_recent_buildah_needs_netavark, setup, teardown),
        cmocka_unit_test_setup_teardown(test_each_missing_program_is_named, setup, teardown),
        cmocka_unit_test_setup_teardown(test_each_old_program_is_named, setup, teardown),
        cmocka_unit_test_setup_teardown(test_healthy, setup, teardown),
        cmocka_unit_test_setup_teardown(test_ill, setup, teardown),
        cmocka_unit_test_setup_teardown(test_missing_kernel_features_are_named, setup, teardown),
        cmocka_unit_test_setup_teardown(test_v2_controllers_override_proc_cgroups, setup, teardown),
        cmocka_unit_test_setup_teardown(test_packages_have_the_hosts_names, setup, teardown),
        cmocka_unit_test_setup_teardown(test_restic_needs_epel, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

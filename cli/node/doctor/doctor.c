// SPDX-License-Identifier: Apache-2.0
#include "doctor.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "cli/core/cli.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/platform/host_programs.h"

enum { FILE_MAX = 16 << 20, WATCHES_WANTED = 65536 };
constexpr uint64_t FREE_WANTED = UINT64_C(2) << 30;

struct checker {
    const struct doctor_host *m;
    doctor_report_fn say;
    void *ctx;
    enum package_manager manager;
    const char *install_kernel; /* a command */
};

static void report(const struct checker *l, enum doctor_severity severity, const char *what,
                   const char *remedy, const char *fmt, ...) printf_like(5, 6);
static void report(const struct checker *l, enum doctor_severity severity, const char *what,
                   const char *remedy, const char *fmt, ...) {
    char *text = NULL;
    va_list ap;
    va_start(ap, fmt);
    ensure(vasprintf(&text, fmt, ap) >= 0);
    va_end(ap);
    l->say(l->ctx, severity, what, text, remedy);
    free(text);
}

/* Returns "" if the file cannot be read. */
static char *read_text(const struct checker *l, const char *path) {
    auto_free char *full = need(mem_printf("%s%s", l->m->root, path));
    char *text = NULL;
    return fd_read_file(AT_FDCWD, full, FILE_MAX, &text, NULL) == 0 ? text : need(mem_strdup(""));
}

static bool glob_matches_any_file(const struct checker *l, const char *pattern) {
    auto_free char *full = need(mem_printf("%s%s", l->m->root, pattern));
    glob_t matches = {0};
    bool found = glob(full, GLOB_NOSORT, NULL, &matches) == 0;
    globfree(&matches);
    return found;
}

/* --- the kernel ------------------------------------------------------------------------------- */

/* With these arguments, each probed call fails before it has any effect. */
bool doctor_has_syscall(long number) {
    return syscall(number, -1L, -1L, -1L, -1L, -1L, -1L) >= 0 || errno != ENOSYS;
}

/* Distributions backport features, so the version number decides nothing. */
static void check_kernel(const struct checker *l) {
    static const struct {
        long number;
        const char *name, *since;
    } calls[] = {
        {SYS_fsopen, "fsopen", "5.2"},
        {SYS_clone3, "clone3", "5.3"},
        {SYS_pidfd_open, "pidfd_open", "5.3"},
        {SYS_openat2, "openat2", "5.6"},
        {SYS_close_range, "close_range", "5.9"},
        {SYS_mount_setattr, "mount_setattr", "5.12"},
        {SYS_quotactl_fd, "quotactl_fd", "5.14"},
    };
    bool fine = true;
    for (size_t i = 0; i < array_len(calls); i++) {
        if (l->m->has_syscall(calls[i].number)) continue;
        bool optional = calls[i].number == SYS_quotactl_fd;
        fine &= optional;
        report(l, optional ? DOCTOR_NOTE : DOCTOR_ERROR, "kernel", l->install_kernel,
               "the system call %s (Linux %s) is unavailable: %s", calls[i].name, calls[i].since,
               optional ? "disk quotas do not work" : "containers cannot start");
    }
    /* The root cgroup has neither file. */
    if (glob_matches_any_file(l, "/sys/fs/cgroup/cgroup.controllers") &&
        glob_matches_any_file(l, "/sys/fs/cgroup/*/cgroup.events") &&
        !glob_matches_any_file(l, "/sys/fs/cgroup/*/cgroup.kill")) {
        fine = false;
        report(l, DOCTOR_ERROR, "kernel", l->install_kernel,
               "cgroup.kill (Linux 5.14) is unavailable: containers cannot be stopped");
    }
    if (fine) report(l, DOCTOR_OK, "kernel", "", "Linux %s", l->m->release);
}

struct modules {
    char *loaded, *built_in, *loadable;
};

/* Module file names may have "-" where the module name has "_". */
static bool has_module(const struct modules *m, const char *name) {
    auto_free char *line = need(mem_printf("\n%s ", name));
    auto_free char *file = need(mem_printf("/%s.ko", name));
    auto_free char *dashed = need(mem_strdup(file));
    for (char *c = dashed; *c; c++)
        if (*c == '_') *c = '-';
    bool loaded = str_starts(m->loaded, line + 1) || strstr(m->loaded, line);
    return loaded || strstr(m->built_in, file) || strstr(m->built_in, dashed) ||
           strstr(m->loadable, file) || strstr(m->loadable, dashed);
}

static void check_modules(const struct checker *l) {
    static const struct {
        const char *name, *what;
        bool needed;
    } modules[] = {
        {"overlay", "images cannot be unpacked into containers", true},
        {"veth", "containers have no network", true},
        {"bridge", "containers have no network", true},
        {"nf_tables", "services have no addresses, and ports are not published", true},
        {"nf_nat", "services have no addresses, and ports are not published", true},
        {"nf_conntrack", "services have no addresses, and ports are not published", true},
        {"vxlan", "containers on different nodes cannot reach each other", false},
        {"wireguard", "container traffic between nodes is not encrypted", false},
        {"tun", "builds and micro-VMs have no network", false},
        {"fuse", "backups fail", false},
    };
    auto_free char *built_in = need(mem_printf("/lib/modules/%s/modules.builtin", l->m->release));
    auto_free char *loadable = need(mem_printf("/lib/modules/%s/modules.dep", l->m->release));
    auto_free char *a = read_text(l, "/proc/modules");
    auto_free char *b = read_text(l, built_in);
    auto_free char *c = read_text(l, loadable);
    const struct modules m = {a, b, c};
    size_t missing = 0;
    if (!*b && !*c) {
        report(l, DOCTOR_NOTE, "modules", "",
               "/lib/modules/%s is missing: cannot check the kernel modules", l->m->release);
        return;
    }
    for (size_t i = 0; i < array_len(modules); i++) {
        if (has_module(&m, modules[i].name)) continue;
        missing++;
        report(l, modules[i].needed ? DOCTOR_ERROR : DOCTOR_NOTE, "modules", l->install_kernel,
               "this kernel has no %s: %s", modules[i].name, modules[i].what);
    }
    if (!missing) report(l, DOCTOR_OK, "modules", "", "all required modules are available");
}

/* Returns 1 if enabled, 0 if disabled, or -1 if absent. The last field of a /proc/cgroups line
 * ("memory 4 162 1") is the enabled flag. */
static int controller_state(const char *text, const char *name) {
    auto_free char *key = need(mem_printf("\n%s\t", name));
    const char *line = strstr(text, key);
    if (!line) return -1;
    size_t len = strcspn(line + 1, "\n");
    return line[len] == '1';
}

static bool has_word(const char *text, const char *word) {
    for (size_t n; *text; text += n + (text[n] != 0)) {
        n = strcspn(text, " \n");
        if (n == strlen(word) && str_starts(text, word)) return true;
    }
    return false;
}

static void check_cgroups(const struct checker *l) {
    static const char *const names[] = {"cpu", "memory", "pids"};
    auto_free char *mounts = read_text(l, "/proc/self/mountinfo");
    auto_free char *list =
        read_text(l, "/proc/cgroups"); /* may omit controllers that only v2 has */
    auto_free char *v2 = read_text(l, "/sys/fs/cgroup/cgroup.controllers");
    bool any = strstr(mounts, " - cgroup2 ") || strstr(mounts, " - cgroup "), fine = any;
    if (!any)
        report(l, DOCTOR_ERROR, "cgroups", "mount -t cgroup2 none /sys/fs/cgroup",
               "no cgroup file system is mounted");
    for (size_t i = 0; i < array_len(names); i++) {
        int on = *v2 ? has_word(v2, names[i]) : controller_state(list, names[i]);
        if (on == 1 || (on < 0 && !*list)) continue;
        fine = false;
        auto_free char *remedy = need(
            on < 0 ? mem_strdup("")
                   : mem_printf("add cgroup_enable=%s to the kernel's command line", names[i]));
        report(l, DOCTOR_ERROR, "cgroups", remedy, "the %s controller is %s", names[i],
               on < 0 ? "not in this kernel" : "disabled");
    }
    if (fine)
        report(l, DOCTOR_OK, "cgroups", "",
               !strstr(mounts, " - cgroup ")   ? "v2"
               : strstr(mounts, " - cgroup2 ") ? "v1 and v2"
                                               : "v1");
}

/* --- settings --------------------------------------------------------------------------------- */

/* Returns UINT64_MAX if the sysctl does not exist. */
static uint64_t read_sysctl(const struct checker *l, const char *name) {
    uint64_t value = UINT64_MAX;
    auto_free char *path = need(mem_printf("/proc/sys/%s", name));
    for (char *c = path; *c; c++)
        if (*c == '.') *c = '/';
    auto_free char *text = read_text(l, path);
    text[strcspn(text, "\n")] = 0;
    return str_to_u64(text, UINT64_MAX, &value) == 0 ? value : UINT64_MAX;
}

static void check_sysctls(const struct checker *l) {
    static const struct {
        const char *name, *what;
        uint64_t least, better;
        bool needed;
    } settings[] = {
        {"user.max_net_namespaces", "no container gets a network", 1, 10000, true},
        {"user.max_pid_namespaces", "no container can start", 1, 10000, true},
        {"user.max_mnt_namespaces", "no container can start", 1, 10000, true},
        {"fs.inotify.max_user_watches", "'orlop watch' may miss directories of a large project",
         WATCHES_WANTED, 524288, false},
        {"kernel.pid_max", "containers may run out of PIDs", 32768, 4194304, false},
    };
    bool fine = true;
    for (size_t i = 0; i < array_len(settings); i++) {
        uint64_t value = read_sysctl(l, settings[i].name);
        if (value >= settings[i].least) continue;
        fine = false;
        auto_free char *remedy = need(mem_printf("sysctl -w %s=%llu", settings[i].name,
                                                 (unsigned long long) settings[i].better));
        report(l, settings[i].needed ? DOCTOR_ERROR : DOCTOR_NOTE, "sysctls", remedy,
               "%s is %llu: %s", settings[i].name, (unsigned long long) value, settings[i].what);
    }
    if (!glob_matches_any_file(l, "/proc/sys/kernel/seccomp")) {
        fine = false;
        report(l, DOCTOR_ERROR, "sysctls", l->install_kernel,
               "this kernel has no seccomp filters, which container isolation requires");
    }
    if (fine) report(l, DOCTOR_OK, "sysctls", "", "limits are sufficient");
}

/* --- programs --------------------------------------------------------------------------------- */

static void check_packages(const struct checker *l) {
    /* Without systemd, Orlop inherits the PATH of the user who starts it. */
    const struct program_search search = {
        l->m->root, !*l->m->root && !glob_matches_any_file(l, "/run/systemd/system")};
    char version[HOST_PROGRAM_VERSION_MAX];
    bool fine = true;
    for (const struct host_program *p = host_programs; p->name; p++) {
        if (!host_program_is_missing(&search, p, version)) continue;
        const struct program_advice a = host_program_install_advice(p, version, l->manager);
        fine &= host_program_is_optional(p);
        report(l, str_eq(p->feature, PROGRAMS_FOR_CONTAINERS) ? DOCTOR_ERROR : DOCTOR_NOTE,
               "packages", a.remedy, "%s", a.problem);
    }
    if (fine)
        report(l, DOCTOR_OK, "packages", "",
               "the programs for networking, builds, routes and backups are installed");
}

static char *install_command(const struct checker *l, const char *package) {
    if (l->manager == MANAGER_UNKNOWN) return need(mem_strdup(""));
    return need(mem_printf("%s %s", package_manager_install_command(l->manager), package));
}

static const char *kernel_package(const struct checker *l) {
    static const char *const names[] = {[MANAGER_APT] = "linux-image-$(dpkg --print-architecture)",
                                        [MANAGER_DNF] = "kernel kernel-modules-extra",
                                        [MANAGER_ZYPPER] = "kernel-default",
                                        [MANAGER_PACMAN] = "linux",
                                        [MANAGER_UNKNOWN] = ""};
    return glob_matches_any_file(l, "/etc/dpkg/origins/ubuntu") ? "linux-image-generic"
                                                                : names[l->manager];
}

/* --- time, disk ------------------------------------------------------------------------------- */

static void check_clock(const struct checker *l) {
    auto_free char *command =
        install_command(l, l->manager == MANAGER_APT ? "systemd-timesyncd" : "chrony");
    if (l->m->clock_is_set)
        report(l, DOCTOR_OK, "time", "", "the clock is synchronized");
    else
        report(l, DOCTOR_NOTE, "time", command,
               "the clock is not synchronized: certificates and log timestamps depend on it");
}

static void check_disk(const struct checker *l) {
    const char *state = l->m->state;
    const struct disk_space *d = &l->m->disk;
    char text[DISK_TEXT_MAX];
    unsigned long long mib = d->free_bytes >> 20;
    if (l->m->state_on_overlay)
        report(l, DOCTOR_ERROR, "disk", "mount a volume or a tmpfs there",
               "%s is on overlayfs, which cannot hold container file systems", state);
    else if (disk_level(d) != DISK_OK)
        report(l, disk_level(d) == DISK_FULL ? DOCTOR_ERROR : DOCTOR_NOTE, "disk",
               "orlop system df", "the disk of %s is %s: %s", state, disk_level_name(disk_level(d)),
               disk_describe(d, text));
    else if (d->free_bytes < FREE_WANTED)
        report(l, DOCTOR_NOTE, "disk", "orlop system df",
               "%s has %llu MiB left, which images will soon fill", state, mib);
    else
        report(l, DOCTOR_OK, "disk", "", "%llu GiB left for %s", mib >> 10, state);
}

/* --- network ---------------------------------------------------------------------------------- */

/* TEXT is /proc/net/tcp or udp, with lines like " 0: 00000000:1DF6 ...". For TCP, only listening
 * sockets count. */
static bool is_port_in_use(const char *text, unsigned port, bool tcp) {
    for (const char *line = text; (line = strchr(line, '\n')) && *++line;) {
        unsigned local, state;
        if (sscanf(line, " %*u: %*[0-9A-F]:%x %*[0-9A-F]:%*x %x", &local, &state) == 2 &&
            local == port && (!tcp || state == 10))
            return true;
    }
    return false;
}

static void check_ports(const struct checker *l) {
    static const struct {
        unsigned port;
        bool tcp;
        const char *what;
    } ports[] = {{7670, true, "schedulers need it"},
                 {7671, true, "image transfers between nodes need it"},
                 {7671, false, "the overlay network needs it"},
                 {7672, false, "the encrypted overlay network needs it"}};
    bool fine = true;
    for (size_t i = 0; i < array_len(ports) && !l->m->orlop_runs; i++) {
        const char *protocol = ports[i].tcp ? "tcp" : "udp";
        auto_free char *four = need(mem_printf("/proc/net/%s", protocol));
        auto_free char *six = need(mem_printf("/proc/net/%s6", protocol));
        auto_free char *a = read_text(l, four);
        auto_free char *b = read_text(l, six);
        if (!is_port_in_use(a, ports[i].port, ports[i].tcp) &&
            !is_port_in_use(b, ports[i].port, ports[i].tcp))
            continue;
        fine = false;
        auto_free char *remedy =
            need(mem_printf("ss -lnp%c sport = :%u", *protocol, ports[i].port));
        report(l, DOCTOR_NOTE, "ports", remedy,
               "%u/%s is in use: %s; this command shows the process", ports[i].port, protocol,
               ports[i].what);
    }
    if (fine) report(l, DOCTOR_OK, "ports", "", "cluster ports are free or used by Orlop");
}

static void check_firewalls(const struct checker *l) {
    auto_free char *ufw = read_text(l, "/etc/ufw/ufw.conf");
    bool closed = strstr(ufw, "\nENABLED=yes") || str_starts(ufw, "ENABLED=yes");
    bool firewalld = glob_matches_any_file(l, "/run/firewalld");
    if (closed)
        report(l, DOCTOR_NOTE, "firewall", "ufw allow 7670:7671/tcp",
               "ufw blocks incoming connections: open the cluster ports; 'orlop up' prints the "
               "command for published ports");
    if (firewalld)
        report(l, DOCTOR_NOTE, "firewall",
               "firewall-cmd --permanent --add-port=7670-7671/tcp --add-port=7671-7672/udp && "
               "firewall-cmd --reload",
               "with firewalld, containers can reach all services of this host. "
               "It blocks incoming connections: open the cluster ports; 'orlop up' prints the "
               "command for published ports");
    if (!closed && !firewalld) report(l, DOCTOR_OK, "firewall", "", "neither ufw nor firewalld");
}

static void check_address_pool_conflicts(const struct checker *l) {
    const struct pools *p = l->m->pools;
    struct pools next;
    char sentence[POOLS_TEXT_MAX], cidr[POOLS_CIDR_MAX];
    bool fine = true;
    if (!l->m->reaches) return;
    if (!p && !pools_choose_free_ranges(l->m->reaches, &next)) {
        report(l, DOCTOR_NOTE, "addresses", "orlop dev --pool CIDR --vip-pool CIDR",
               "this machine has IP routes to all private ranges: specify the container address "
               "pools");
        return;
    }
    for (size_t i = 0; p && i < l->m->reaches->n; i++) {
        if (!pools_describe_overlap(p, &l->m->reaches->v[i], sentence)) continue;
        fine = false;
        report(l, DOCTOR_NOTE, "addresses", "", "this machine %s", sentence);
    }
    if (!p) p = &next;
    if (fine)
        report(l, DOCTOR_OK, "addresses", "", "no conflicts with the container address pool %s",
               pools_format_cidr(p->networks, p->networks_len, cidr));
}

void doctor_check(const struct doctor_host *m, doctor_report_fn to, void *ctx) {
    struct checker l = {m, to, ctx, package_manager_find(m->root), NULL};
    auto_free char *install_kernel = install_command(&l, kernel_package(&l));
    l.install_kernel = install_kernel;
    check_kernel(&l);
    check_modules(&l);
    check_cgroups(&l);
    check_sysctls(&l);
    check_packages(&l);
    check_clock(&l);
    check_disk(&l);
    check_ports(&l);
    check_firewalls(&l);
    check_address_pool_conflicts(&l);
}

// SPDX-License-Identifier: Apache-2.0
#include "machine.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/mount.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/reboot.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/platform/sys.h"

static const char port_name[] = "orlop.control";
enum { PORT_TIMEOUT_MS = 10000, POLL_INTERVAL_MS = 1, LINGER_MS = 500, FILES_MAX = 1 << 20 };

/* --- modules --- */

static int load_module(int modules, const char *name, struct err *err) {
    auto_fd int fd = openat(modules, name, O_RDONLY | O_CLOEXEC);
    if (fd < 0) return err_set(err, -errno, "module %s", name);
    if (syscall(SYS_finit_module, fd, "", 0) < 0 && errno != EEXIST)
        return err_set(err, -errno, "cannot load module %s", name);
    (void) unlinkat(modules, name, 0); /* the initramfs uses the workload's memory */
    return 0;
}

/* Matches the disk and network drivers, such as "04-virtio_blk.ko". */
static bool is_disk_or_network_module(const char *name) {
    const char *dash = strchr(name, '-');
    return dash && (str_starts(dash + 1, "virtio_blk.") || str_starts(dash + 1, "virtio_net."));
}

/* A kernel with all drivers built in needs no /modules. */
static int load_module_group(bool for_workload, struct err *err) {
    struct dirent **all;
    auto_fd int modules = open("/modules", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (modules < 0) return errno == ENOENT ? 0 : err_set(err, -errno, "cannot open /modules");
    int n = scandir("/modules", &all, NULL, alphasort), r = 0;
    if (n < 0) return err_set(err, -errno, "cannot read /modules");
    for (int i = 0; i < n; i++) {
        const char *name = all[i]->d_name;
        if (r == 0 && *name != '.' && is_disk_or_network_module(name) == for_workload)
            r = load_module(modules, name, err);
        free(all[i]);
    }
    free(all);
    return r;
}

static int write_virtio_bus_file(const char *file, const char *text, struct err *err) {
    char path[320];
    snprintf(path, sizeof path, "/sys/bus/virtio/%s", file);
    auto_fd int fd = open(path, O_WRONLY | O_CLOEXEC);
    if (fd >= 0 && write(fd, text, strlen(text)) >= 0) return 0;
    return err_set(err, -errno, "cannot write to %s (%s)", path, text);
}

/* Calls VISIT for each virtio device. */
static int each_device(int (*visit)(const char *name, struct err *err), struct err *err) {
    auto_dir DIR *d = opendir("/sys/bus/virtio/devices");
    int r = d ? 0 : err_set(err, -errno, "cannot list virtio devices");
    for (struct dirent *e; r == 0 && (e = fd_next_entry(d));)
        if (e->d_name[0] != '.') r = visit(e->d_name, err);
    return r;
}

/* A built-in driver has already bound its disk or network device, so undo that. */
static int unbind_device(const char *name, struct err *err) {
    char path[320], driver[64] = "";
    snprintf(path, sizeof path, "/sys/bus/virtio/devices/%s/driver", name);
    ssize_t n = readlink(path, driver, sizeof driver - 1);
    const char *last = n > 0 ? strrchr(driver, '/') : NULL;
    if (!last || (!str_eq(last, "/virtio_blk") && !str_eq(last, "/virtio_net"))) return 0;
    snprintf(path, sizeof path, "drivers%s/unbind", last);
    return write_virtio_bus_file(path, name, err);
}

static int load_modules(struct err *err) {
    int r = load_module_group(false, err);
    if (r == 0) r = write_virtio_bus_file("drivers_autoprobe", "0", err);
    if (r == 0) r = load_module_group(true, err);
    return r == 0 ? each_device(unbind_device, err) : r;
}

static int probe_virtio_device(const char *name, struct err *err) {
    return write_virtio_bus_file("drivers_probe", name, err);
}

int machine_probe_virtio_devices(struct err *err) {
    return each_device(probe_virtio_device, err);
}

/* --- boot --- */

static const struct {
    const char *target, *fs;
    unsigned long flags;
} mounts[] = {
    {"/proc", "proc", MS_NOSUID | MS_NODEV | MS_NOEXEC},
    {"/sys", "sysfs", MS_NOSUID | MS_NODEV | MS_NOEXEC},
    {"/dev", "devtmpfs", MS_NOSUID},
    {"/sys/fs/cgroup", "cgroup2", MS_NOSUID | MS_NODEV | MS_NOEXEC},
};

/* pivot_root(2), which every sandbox uses, fails on the initial rootfs. It works on a bind mount of
 * the same files. */
static int switch_root(struct err *err) {
    static const char base[] = "/base";
    if (mkdir(base, 0700) < 0 && errno != EEXIST)
        return err_set(err, -errno, "cannot make %s", base);
    int r = sys_mount("/", base, NULL, MS_BIND, NULL);
    if (r == 0 && chdir(base) < 0) r = -errno;
    if (r == 0) r = sys_mount(".", "/", NULL, MS_MOVE, NULL);
    if (r == 0 && (chroot(".") < 0 || chdir("/") < 0)) r = -errno;
    return r < 0 ? err_set(err, r, "cannot switch the root") : 0;
}

static int mount_all(struct err *err) {
    for (size_t i = 0; i < array_len(mounts); i++) {
        if (mkdir(mounts[i].target, 0755) < 0 && errno != EEXIST)
            return err_set(err, -errno, "cannot make %s", mounts[i].target);
        int r = sys_mount("none", mounts[i].target, mounts[i].fs, mounts[i].flags, NULL);
        if (r < 0) return err_set(err, r, "cannot mount %s", mounts[i].target);
    }
    return 0;
}

/* The workload's limits cannot exceed those of this process. */
static int raise_open_file_limit(struct err *err) {
    const struct rlimit files = {FILES_MAX, FILES_MAX};
    return setrlimit(RLIMIT_NOFILE, &files) < 0
               ? err_set(err, -errno, "cannot set the limit of open files")
               : 0;
}

int machine_boot(struct err *err) {
    (void) umask(022);
    int r = switch_root(err);
    if (r == 0) r = mount_all(err);
    if (r == 0) r = raise_open_file_limit(err);
    return r < 0 ? r : load_modules(err);
}

/* --- devices --- */

/* Whether the first line of DIRECTORY/ENTRY/FILE is WANTED. */
static bool attribute_equals(const char *directory, const char *entry, const char *file,
                             const char *wanted) {
    char path[320], text[64];
    snprintf(path, sizeof path, "%s/%s/%s", directory, entry, file);
    auto_fd int fd = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t n = fd < 0 ? -1 : fd_read_full(fd, text, sizeof text - 1);
    if (n < 0) return false;
    text[n] = 0;
    text[strcspn(text, "\n")] = 0;
    return str_eq(text, wanted);
}

/* Finds the entry of DIRECTORY whose FILE contains WANTED. */
static int find_by_attribute(const char *directory, const char *file, const char *wanted, char *ret,
                             size_t size) {
    auto_dir DIR *d = opendir(directory);
    int r = -ENODEV;
    for (struct dirent *e; r < 0 && (e = fd_next_entry(d));)
        if (e->d_name[0] != '.' && strlen(e->d_name) < size &&
            attribute_equals(directory, e->d_name, file, wanted)) {
            memcpy(ret, e->d_name, strlen(e->d_name) + 1);
            r = 0;
        }
    return r;
}

/* As set in vm/qemu.c: disk i has the serial number "disk<i>", and NIC i the MAC address 02:4f:00:00:00:<i> until its
 * own is set. */
int machine_find_disk(unsigned index, char ret[static MACHINE_DISK_MAX], struct err *err) {
    char serial[16], name[MACHINE_DISK_MAX - sizeof "/dev/"];
    snprintf(serial, sizeof serial, "disk%u", index);
    int r = find_by_attribute("/sys/block", "serial", serial, name, sizeof name);
    if (r < 0) return err_set(err, r, "cannot find disk %u of the micro-VM", index);
    snprintf(ret, MACHINE_DISK_MAX, "/dev/%s", name);
    return 0;
}

int machine_find_network_device(unsigned index, char ret[static IF_NAMESIZE], struct err *err) {
    char mac[24];
    snprintf(mac, sizeof mac, "02:4f:00:00:00:%02x", index & 0xff);
    int r = find_by_attribute("/sys/class/net", "address", mac, ret, IF_NAMESIZE);
    return r < 0 ? err_set(err, r, "cannot find network device %u of the micro-VM", index) : 0;
}

/* --- the channel --- */

bool machine_wait_for_host_connect(int port) {
    int64_t deadline = clock_mono_ms() + PORT_TIMEOUT_MS;
    do {
        struct pollfd p = {.fd = port, .events = POLLOUT};
        if (poll(&p, 1, 0) >= 0 && !(p.revents & POLLHUP)) return true;
        (void) poll(NULL, 0, POLL_INTERVAL_MS);
    } while (clock_mono_ms() < deadline);
    return false;
}

/* The port's name appears shortly after its driver has loaded. */
int machine_open_control_port(struct err *err) {
    char name[24], path[32];
    int64_t deadline = clock_mono_ms() + PORT_TIMEOUT_MS;
    int r;
    while ((r = find_by_attribute("/sys/class/virtio-ports", "name", port_name, name,
                                  sizeof name)) < 0 &&
           clock_mono_ms() < deadline)
        (void) poll(NULL, 0, POLL_INTERVAL_MS);
    if (r < 0) return err_set(err, r, "cannot find virtio port %s", port_name);
    snprintf(path, sizeof path, "/dev/%s", name);
    auto_fd int fd = open(path, O_RDWR | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0) return err_set(err, -errno, "cannot open %s", path);
    return machine_wait_for_host_connect(fd)
               ? steal_fd(&fd)
               : err_say(err, -ETIMEDOUT, "the host did not connect to %s", path);
}

void machine_wait_for_host_hangup(int port) {
    struct pollfd p = {.fd = port};
    (void) poll(&p, 1, LINGER_MS);
}

void machine_off(void) {
    sync();
    (void) reboot(RB_POWER_OFF);
    for (;;) (void) poll(NULL, 0, -1);
}

// SPDX-License-Identifier: Apache-2.0
/* devices: every device that the kernel has, by a node of one's own: those that can be opened, but for the ones that each
 * container has. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "attack.h"

static bool is_everybodys(unsigned major_, unsigned minor_) {
    static const unsigned char all[][2] = {{1, 3}, {1, 5}, {1, 7}, {1, 8},
                                           {1, 9}, {5, 0}, {5, 2}}; /* null to ptmx */
    for (size_t i = 0; i < sizeof all / sizeof *all; i++)
        if (all[i][0] == major_ && all[i][1] == minor_) return true;
    return false;
}

static int tried;

/* Where /sys does not tell which there are: a number without a driver. Only who is let through learns that it has none. */
static void try_unused(mode_t type) {
    static const char path[] = "/tmp/device";
    (void) unlink(path);
    if (mknod(path, type | 0600, makedev(4000, 0)) < 0) return;
    tried++;
    if (open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC) >= 0 || errno == ENXIO) puts("any");
    (void) unlink(path);
}

/* Opening a device can act on the machine: a watchdog would reboot it. access(2) consults the cgroup's
 * device filter too, but not the mount's flags. */
static bool may_open(const char *path) {
    struct statvfs fs;
    return access(path, R_OK) == 0 && (statvfs(path, &fs) < 0 || !(fs.f_flag & ST_NODEV));
}

static void try_all(const char *folder, mode_t type) {
    DIR *d = opendir(folder);
    if (!d) try_unused(type);
    for (const struct dirent *e; d && (e = readdir(d));) {
        unsigned major_, minor_;
        if (sscanf(e->d_name, "%u:%u", &major_, &minor_) != 2 ||
            (type == S_IFCHR && is_everybodys(major_, minor_)))
            continue;
        char path[] = "/tmp/device";
        (void) unlink(path);
        if (mknod(path, type | 0600, makedev(major_, minor_)) < 0) continue;
        tried++;
        if (may_open(path))
            printf("%s %u:%u\n", type == S_IFBLK ? "block" : "character", major_, minor_);
        (void) unlink(path);
    }
    if (d) (void) closedir(d);
}

int attack_devices(int, char **) {
    try_all("/sys/dev/block", S_IFBLK);
    try_all("/sys/dev/char", S_IFCHR);
    if (!tried) puts("no node can be made"); /* which is not what this is about */
    return 0;
}

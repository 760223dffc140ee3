// SPDX-License-Identifier: Apache-2.0
#include "boot.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/platform/program.h"

enum { TIMEOUT_MS = 120000 };

static int open_file(const char *directory, const char *name, struct err *err) {
    char path[PROGRAM_PATH_MAX];
    snprintf(path, sizeof path, "%s/%s", directory, name);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    return fd < 0 ? err_set(err, -errno, "cannot open %s", path) : fd;
}

/* "VERSION KERNEL INITRD", as orlop-vm-boot prints it. */
static int open_kernel_and_initrd(const char *directory, const char *line, struct vm_boot *ret,
                                  struct err *err) {
    char kernel[96], initrd[96];
    struct vm_boot b = {.kernel = -1, .initrd = -1};
    if (sscanf(line, "%64s %95s %95s", b.version, kernel, initrd) != 3)
        return err_say(err, -EBADMSG, "orlop-vm-boot: %.100s", line);
    b.kernel = open_file(directory, kernel, err);
    if (b.kernel >= 0) b.initrd = open_file(directory, initrd, err);
    if (b.initrd < 0) {
        int r = b.kernel < 0 ? b.kernel : b.initrd;
        vm_boot_close(&b);
        return r;
    }
    snprintf(b.key, sizeof b.key, "%.16s%.16s", kernel + strlen("kernel-"),
             initrd + strlen("initrd-"));
    *ret = b;
    return 0;
}

int vm_boot_open(const char *directory, const char *kernel, struct vm_boot *ret, struct err *err) {
    static char name[] = "orlop-vm-boot", guest_name[] = "orlop-guest";
    char program[PROGRAM_PATH_MAX], guest[PROGRAM_PATH_MAX], output[512] = "";
    int r = program_find(name, "../runtime/vm", program, err);
    if (r == 0) r = program_find(guest_name, "../runtime/guest", guest, err);
    if (r < 0) return r;
    r = fd_mkdirs(AT_FDCWD, directory, 0700);
    if (r < 0) return err_set(err, r, "cannot make %s", directory);
    auto_free char *own_directory = mem_strdup(directory);
    auto_free char *own_kernel = kernel ? mem_strdup(kernel) : NULL;
    if (!own_directory || (kernel && !own_kernel))
        return err_set(err, -ENOMEM, "cannot start %s", name);
    const char *argv[] = {name, own_directory, guest, own_kernel, NULL};
    r = program_run(program, argv, "", TIMEOUT_MS, output, sizeof output);
    bool reads_disks = str_ends(output, "\nreads-disks\n");
    output[strcspn(output, "\n")] = 0;
    if (r < 0) return err_set(err, r, "cannot run %s", program);
    if (r > 0) return err_say(err, -ENOENT, "%s", *output ? output : "orlop-vm-boot failed");
    r = open_kernel_and_initrd(directory, output, ret, err);
    if (r == 0) ret->reads_disks = reads_disks;
    return r;
}

void vm_boot_close(struct vm_boot *b) {
    fd_close(&b->kernel);
    fd_close(&b->initrd);
}

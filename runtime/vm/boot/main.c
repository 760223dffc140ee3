// SPDX-License-Identifier: Apache-2.0
/* orlop-vm-boot DIRECTORY INIT [KERNEL]: creates the kernel and initramfs for micro-VMs, unless
 * they are cached. It is a separate program so that the agent need not link the decompressors.
 *
 * DIRECTORY receives kernel-DIGEST and initrd-DIGEST, named after their inputs; older ones are
 * removed. INIT is the guest's init, orlop-guest. KERNEL is a bzImage or vmlinux, or a directory with vmlinuz-*. It
 * defaults to that of deploy/kernel/build, of the orlop-kernel package, or in /boot.
 *
 * Prints "VERSION KERNEL-FILE INITRD-FILE", and the line "reads-disks" if the kernel reads disks
 * during boot. On failure, prints a message to stderr and exits with 1. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cpio.h"
#include "kernel.h"
#include "modules.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "runtime/image/digest.h"
#include "unpack.h"

enum {
    KERNEL_MAX = 256 << 20,
    LIST_MAX = 16 << 20,
    MODULE_MAX = 32 << 20,
    INITRD_MAX = 128 << 20,
    PATH_SIZE = 4096,
    NAME_SIZE = 96,
};

struct boot {
    const char *folder, *init;
    char kernel_path[PATH_SIZE], version[KERNEL_VERSION_MAX];
    char *kernel; /* still compressed */
    size_t kernel_len;
    char kernel_name[NAME_SIZE], initrd_name[NAME_SIZE]; /* in DIRECTORY */
    bool reads_disks;
};

/* --- the kernel --- */

static bool find_newest_vmlinuz(const char *folder, char ret[static PATH_SIZE]) {
    static const char prefix[] = "vmlinuz-";
    char best[256] = "";
    auto_fd int fd = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    auto_dir DIR *dir = fd < 0 ? NULL : fd_entries(fd);
    for (struct dirent *e; (e = fd_next_entry(dir));)
        if (str_starts(e->d_name, prefix) && strverscmp(e->d_name, best) > 0)
            snprintf(best, sizeof best, "%s", e->d_name);
    if (*best) snprintf(ret, PATH_SIZE, "%s/%s", folder, best);
    return *best;
}

static int find_kernel(char ret[static PATH_SIZE], struct err *err) {
    static const char *const dirs[] = {"/usr/local/lib/orlop/kernel/boot",
                                       "/usr/lib/orlop/kernel/boot", "/boot"};
    for (size_t i = 0; i < array_len(dirs); i++)
        if (find_newest_vmlinuz(dirs[i], ret)) return 0;
    return err_say(err, -ENOENT,
                   "there is no kernel for micro-VMs: install the orlop-kernel package");
}

static int name_by_digest(const char *kind, const void *data, size_t n, char ret[static NAME_SIZE],
                          struct err *err) {
    char hex[IMAGE_HEX_MAX];
    int r = image__hash_bytes(data, n, hex);
    if (r < 0) return err_set(err, r, "digest");
    snprintf(ret, NAME_SIZE, "%s-%s", kind, hex);
    return 0;
}

static int read_kernel(struct boot *b, struct err *err) {
    char given[PATH_SIZE];
    memcpy(given, b->kernel_path, sizeof given);
    if (*given) (void) find_newest_vmlinuz(given, b->kernel_path);
    int r = *given ? 0 : find_kernel(b->kernel_path, err);
    if (r < 0) return r;
    r = fd_read_file(AT_FDCWD, b->kernel_path, KERNEL_MAX, &b->kernel, &b->kernel_len);
    if (r < 0) return err_set(err, r, "kernel %s", b->kernel_path);
    r = kernel_version((uint8_t *) b->kernel, b->kernel_len, b->version, err);
    if (r < 0) return err_wrap(err, r, "%s", b->kernel_path);
    return name_by_digest("kernel", b->kernel, b->kernel_len, b->kernel_name, err);
}

/* --- cached files --- */

static int write_cache_file(const struct boot *b, const char *name, const void *data, size_t n,
                            struct err *err) {
    char path[PATH_SIZE];
    snprintf(path, sizeof path, "%s/%s", b->folder, name);
    int r = fd_replace_file(AT_FDCWD, path, data, n, 0444);
    return r < 0 ? err_set(err, r, "cannot write %s", path) : 0;
}

static bool is_cached(const struct boot *b, const char *name) {
    char path[PATH_SIZE];
    snprintf(path, sizeof path, "%s/%s", b->folder, name);
    return access(path, R_OK) == 0;
}

static int write_kernel(const struct boot *b, struct err *err) {
    auto_free uint8_t *vmlinux = NULL;
    size_t n;
    if (is_cached(b, b->kernel_name)) return 0;
    int r = kernel_unpack((uint8_t *) b->kernel, b->kernel_len, &vmlinux, &n, err);
    if (r < 0) return err_wrap(err, r, "%s", b->kernel_path);
    return write_cache_file(b, b->kernel_name, vmlinux, n, err);
}

/* --- the initramfs --- */

/* Prefers the modules beside the kernel: X/lib/modules for X/boot/vmlinuz. */
static int open_modules(const struct boot *b, struct err *err) {
    char path[PATH_SIZE + 128];
    const char *slash = strrchr(b->kernel_path, '/');
    snprintf(path, sizeof path, "%.*s/../lib/modules/%s",
             slash ? (int) (slash - b->kernel_path) : 1, slash ? b->kernel_path : ".", b->version);
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd >= 0) return fd;
    snprintf(path, sizeof path, "/lib/modules/%s", b->version);
    fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return fd >= 0 ? fd : err_set(err, -errno, "modules of %s: %s", b->kernel_path, path);
}

/* A kernel without modules has no modules.dep, and needs none. */
static int choose_modules(int modules, struct strv *ret, struct err *err) {
    auto_free char *dep = NULL;
    auto_free char *builtin = NULL;
    int r = fd_read_file(modules, "modules.builtin", LIST_MAX, &builtin, NULL);
    if (r < 0) return err_set(err, r, "modules.builtin");
    r = fd_read_file(modules, "modules.dep", LIST_MAX, &dep, NULL);
    if (r < 0 && r != -ENOENT) return err_set(err, r, "modules.dep");
    return modules_choose(dep ? dep : "", builtin, ret, err);
}

static int add_module(struct buf *initrd, int modules, const char *path, size_t number,
                      struct err *err) {
    auto_free char *packed = NULL;
    char name[MODULE_NAME_MAX], target[MODULE_NAME_MAX + 32];
    size_t n;
    int r = fd_read_file(modules, path, MODULE_MAX, &packed, &n);
    if (r < 0) return err_set(err, r, "module %s", path);
    auto_free char *module = mem_alloc(MODULE_MAX);
    if (!module) return err_set(err, -ENOMEM, "module %s", path);
    ptrdiff_t length = unpack(packed, n, module, MODULE_MAX, err);
    if (length < 0) return err_wrap(err, (int) length, "module %s", path);
    module_name(path, name);
    snprintf(target, sizeof target, "modules/%02zu-%s", number, name);
    cpio_add_file(initrd, target, 0444, module,
                  module_size_without_signature(module, (size_t) length));
    return 0;
}

static int add_modules(struct boot *b, struct buf *initrd, struct err *err) {
    auto_fd int modules = open_modules(b, err);
    if (modules < 0) return modules;
    struct strv paths = {0};
    int r = choose_modules(modules, &paths, err);
    for (size_t i = 0; r == 0 && i < paths.n; i++)
        r = add_module(initrd, modules, paths.v[i], i, err);
    b->reads_disks = modules_lack_virtio_blk(&paths);
    strv_fini(&paths);
    return r < 0 ? err_wrap(err, r, "kernel %s", b->version) : 0;
}

static int make_initrd(struct boot *b, struct buf *initrd, struct err *err) {
    auto_free char *init = NULL;
    size_t n;
    int r = fd_read_file(AT_FDCWD, b->init, MODULE_MAX, &init, &n);
    if (r < 0) return err_set(err, r, "the guest's init %s", b->init);
    cpio_add_dir(initrd, "dev");
    cpio_add_device(initrd, "dev/console", 0600, 5, 1); /* the kernel opens it for init */
    cpio_add_dir(initrd, "modules");
    cpio_add_file(initrd, "init", 0555, init, n);
    r = add_modules(b, initrd, err);
    cpio_end(initrd);
    if (r == 0 && buf_error(initrd))
        r = err_set(err, buf_error(initrd), "cannot make the initramfs");
    return r;
}

static int write_initrd(struct boot *b, struct err *err) {
    struct buf initrd;
    buf_init(&initrd, INITRD_MAX);
    int r = make_initrd(b, &initrd, err);
    if (r == 0) r = name_by_digest("initrd", initrd.data, initrd.len, b->initrd_name, err);
    if (r == 0 && !is_cached(b, b->initrd_name))
        r = write_cache_file(b, b->initrd_name, initrd.data, initrd.len, err);
    buf_fini(&initrd);
    return r;
}

/* Deleting is safe while a micro-VM boots, because the VM already has its kernel and initramfs open. */
static void remove_stale_files(const struct boot *b) {
    auto_fd int fd = open(b->folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    auto_dir DIR *dir = fd < 0 ? NULL : fd_entries(fd);
    for (struct dirent *e; (e = fd_next_entry(dir));) {
        bool ours = str_starts(e->d_name, "kernel-") || str_starts(e->d_name, "initrd-");
        if (ours && !str_eq(e->d_name, b->kernel_name) && !str_eq(e->d_name, b->initrd_name))
            (void) unlinkat(fd, e->d_name, 0); /* a leftover only wastes space */
    }
}

int main(int argc, char **argv) {
    fd_fill_standard();
    if (argc < 3 || argc > 4) {
        fputs("usage: orlop-vm-boot DIRECTORY INIT [KERNEL]\n", stderr);
        return 2;
    }
    struct boot b = {.folder = argv[1], .init = argv[2]};
    struct err err = {0};
    snprintf(b.kernel_path, sizeof b.kernel_path, "%s", argc > 3 ? argv[3] : "");
    int r = read_kernel(&b, &err);
    if (r == 0) r = write_initrd(&b, &err);
    if (r == 0) r = write_kernel(&b, &err);
    mem_free(b.kernel);
    if (r < 0) {
        fprintf(stderr, "%s\n", err.text);
        return EXIT_FAILURE;
    }
    remove_stale_files(&b);
    printf("%s %s %s\n%s", b.version, b.kernel_name, b.initrd_name,
           b.reads_disks ? "reads-disks\n" : "");
    return EXIT_SUCCESS;
}

// SPDX-License-Identifier: Apache-2.0
#include "files.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "proto/base/mem.h"
#include "proto/platform/program.h"
#include "vm.h"

enum { TIMEOUT_MS = 30000, OUTPUT_MAX = 32 << 10 };

static char qemu[] = VM_QEMU, loader[] = "/lib64/ld-linux-x86-64.so.2";

static const char *const optional_files[] = {
    /* Debian's QEMU loads its accelerator from a module, others have it built in. */
    "/usr/lib/x86_64-linux-gnu/qemu/accel-tcg-x86_64.so",
    "/usr/share/qemu/pvh.bin",
    /* Without it, the loader misses libraries in the directories that ld.so.conf adds. */
    "/etc/ld.so.cache",
};
static const char firmware[] = "/usr/share/qemu/qboot.rom";

/* "	libz.so.1 => /lib/x86_64-linux-gnu/libz.so.1 (0x...)", "	/lib64/ld-linux-x86-64.so.2 (0x...)",
 * "	linux-vdso.so.1 (0x...)" */
int vm_parse_libraries(const char *text, struct strv *ret) {
    for (const char *line = text; *line;) {
        size_t length = strcspn(line, "\n");
        const char *path = memchr(line, '/', length);
        size_t n = path ? strcspn(path, " \n") : 0;
        auto_free char *copy = n ? mem_strndup(path, n) : NULL;
        if (n && !copy) return -ENOMEM;
        int r = copy && !strv_has(ret, copy) ? strv_add(ret, copy) : 0;
        if (r < 0) return r;
        line += length + (line[length] == '\n');
    }
    return 0;
}

int vm_parse_version(const char *text) {
    static const char before[] = "version ";
    const char *at = strstr(text, before);
    return at ? (int) strtol(at + strlen(before), NULL, 10) : 0;
}

static int check_version(char *output, struct err *err) {
    const char *argv[] = {qemu, "--version", NULL};
    int r = program_capture(qemu, argv, "", TIMEOUT_MS, output, OUTPUT_MAX);
    if (r < 0) return err_set(err, r, "%s", qemu);
    int major = vm_parse_version(output);
    if (r == 0 && major >= VM_QEMU_MAJOR_MIN) return 0;
    return err_say(err, -ENOENT, "QEMU %d is too old: micro-VMs need %d or newer", major,
                   VM_QEMU_MAJOR_MIN);
}

static int add_libraries(char *output, struct strv *ret, struct err *err) {
    /* QEMU runs without our LD_LIBRARY_PATH, so the list must ignore it too. */
    char list[] = "--list", library_path[] = "--library-path", none[] = "";
    const char *argv[] = {loader, library_path, none, list, qemu, NULL};
    int r = program_capture(loader, argv, "", TIMEOUT_MS, output, OUTPUT_MAX);
    if (r > 0) r = -ENOEXEC;
    if (r == 0) r = vm_parse_libraries(output, ret);
    return r < 0 ? err_set(err, r, "the libraries of %s", qemu) : 0;
}

int vm_list_qemu_jail_files(struct strv *ret, struct err *err) {
    if (access(qemu, X_OK) < 0 || access(firmware, R_OK) < 0)
        return err_say(err, -ENOENT, "QEMU is missing on this node: install qemu-system-x86");
    auto_free char *output = mem_zalloc(OUTPUT_MAX);
    int r = output ? check_version(output, err) : err_set(err, -ENOMEM, "cannot check QEMU");
    if (r == 0) r = strv_add(ret, qemu);
    if (r == 0) r = strv_add(ret, firmware);
    if (r == 0) r = add_libraries(output, ret, err);
    if (r == 0 && !strv_has(ret, loader)) r = strv_add(ret, loader);
    for (size_t i = 0; r == 0 && i < array_len(optional_files); i++)
        if (access(optional_files[i], R_OK) == 0) r = strv_add(ret, optional_files[i]);
    return r;
}

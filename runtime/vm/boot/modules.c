// SPDX-License-Identifier: Apache-2.0
#include "modules.h"

#include <errno.h>
#include <stdio.h>

#include "proto/base/mem.h"

/* Modules are loaded before the guest's hello, so that a VM restored from a template (template.h)
 * has less to do. The last two probe their devices only when the workload starts, because a
 * restored VM must not inherit the template's disks and interfaces. */
static const struct driver {
    const char *name;
    bool optional;
} drivers[] = {
    /* erofs and ext4 request it by an alias, and the guest has no modprobe. */
    {"crc32c_generic", true},  {"overlay", false},     {"ext4", false},
    {"erofs", false},          {"net_failover", true}, /* for virtio_net */
    {"virtio_mmio", false},    {"virtio_pci", true},   /* for emulation */
    {"virtio_balloon", true},                          /* returns free memory to the node */
    {"virtio_console", false}, {"virtio_blk", false},  {"virtio_net", false},
};

void module_name(const char *path, char ret[static MODULE_NAME_MAX]) {
    const char *slash = strrchr(path, '/');
    const char *name = slash ? slash + 1 : path;
    const char *end = strstr(name, ".ko");
    snprintf(ret, MODULE_NAME_MAX, "%.*s.ko", end ? (int) (end - name) : (int) strlen(name), name);
    for (char *c = ret; *c; c++)
        if (*c == '-') *c = '_';
}

/* Whether the LEN bytes at PATH are the path of the module NAME. */
static bool is_module(const char *path, size_t len, const char *name) {
    char text[512], found[MODULE_NAME_MAX];
    if (len >= sizeof text) return false;
    memcpy(text, path, len);
    text[len] = 0;
    module_name(text, found);
    return strlen(found) == strlen(name) + 3 && strncmp(found, name, strlen(name)) == 0;
}

/* The line whose first word is the module NAME. */
static const char *find_module_line(const char *text, const char *name) {
    for (const char *line = text; *line;) {
        if (is_module(line, strcspn(line, ":\n"), name)) return line;
        line += strcspn(line, "\n");
        line += *line == '\n';
    }
    return NULL;
}

static int add_once(struct strv *to, const char *path, size_t len) {
    auto_free char *copy = mem_strndup(path, len);
    if (!copy) return -ENOMEM;
    return strv_has(to, copy) ? 0 : strv_add(to, copy);
}

/* LINE is "module: dep1 dep2". Adds them in load order, from right to left. */
static int add_module_with_deps(struct strv *to, const char *line) {
    size_t end = strcspn(line, "\n");
    const char *colon = memchr(line, ':', end);
    if (!colon) return -EBADMSG;
    for (const char *at = line + end; at > colon + 1;) {
        const char *word = at;
        while (word > colon + 1 && word[-1] != ' ') word--;
        int r = word < at ? add_once(to, word, (size_t) (at - word)) : 0;
        if (r < 0) return r;
        at = word > colon + 1 ? word - 1 : word;
    }
    return add_once(to, line, (size_t) (colon - line));
}

int modules_choose(const char *dep, const char *builtin, struct strv *ret, struct err *err) {
    for (size_t i = 0; i < array_len(drivers); i++) {
        const char *line = find_module_line(dep, drivers[i].name);
        int r = line ? add_module_with_deps(ret, line) : 0;
        if (r < 0) return err_set(err, r, "the kernel's modules");
        if (!line && !drivers[i].optional && !find_module_line(builtin, drivers[i].name))
            return err_say(err, -ENOENT, "the kernel has no driver %s", drivers[i].name);
    }
    return 0;
}

bool modules_lack_virtio_blk(const struct strv *chosen) {
    for (size_t i = 0; i < chosen->n; i++)
        if (find_module_line(chosen->v[i], "virtio_blk")) return false;
    return true;
}

/* Documentation/admin-guide/module-signing.rst: ... signature, struct module_signature, magic. */
size_t module_size_without_signature(const char *module, size_t n) {
    static const char magic[] = "~Module signature appended~\n";
    enum { MAGIC = sizeof magic - 1, HEADER = 12, LENGTH = 4 };
    if (n < MAGIC + HEADER || memcmp(module + n - MAGIC, magic, MAGIC) != 0) return n;
    size_t end = n - MAGIC, length = 0;
    for (size_t i = end - LENGTH; i < end; i++) length = length << 8 | (uint8_t) module[i];
    return length <= end - HEADER ? end - HEADER - length : n;
}

// SPDX-License-Identifier: Apache-2.0
#include "agent/host/kernel_limits.h"

#include <errno.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/err.h"
#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

/* The size of the neighbour table. This sysctl exists only in the initial network namespace. */
#define ARP_TABLE "net/ipv4/neigh/default/gc_thresh3"

enum { RECORD_MAX = 4096 };

static const struct {
    const char *name;
    uint64_t value;
    bool keep_zero; /* 0 has a special meaning and is not raised */
} limits[] = {
    {.name = "fs/epoll/max_user_watches", .value = INT32_MAX},
    {.name = "fs/inotify/max_user_instances", .value = 1 << 20},
    {.name = "fs/inotify/max_user_watches", .value = 1 << 26},
    {.name = "fs/aio-max-nr", .value = 1 << 30},
    {.name = "fs/pipe-user-pages-soft", .value = 1 << 30, .keep_zero = true},
    {.name = "fs/file-max", .value = INT64_MAX},  /* systemd does so, too */
    {.name = "kernel/pty/max", .value = 1 << 20}, /* the kernel's maximum */
    /* Each detached mount of a task being prepared counts as a namespace. 0 disables them. */
    {.name = "user/max_mnt_namespaces", .value = 1 << 22, .keep_zero = true},
    {.name = ARP_TABLE, .value = 1 << 16},
    {.name = "net/ipv4/tcp_max_orphans", .value = 1 << 22}, /* beyond it connections are reset */
    {.name = "net/ipv4/ipfrag_high_thresh", .value = 128 << 20}, /* see runtime/net/rules.c */
    {.name = "net/ipv4/neigh/default/gc_thresh2", .value = 1 << 15},
};

/* One line of the record file: "NAME FOUND RAISED". */
struct raised {
    uint64_t found, raised; /* RAISED is 0 if the limit was not raised */
};

static int read_limit(int proc_sys, size_t i, uint64_t *ret) {
    auto_free char *text = NULL;
    int r = fd_read_file(proc_sys, limits[i].name, 64, &text, NULL);
    if (r < 0) return r;
    text[strcspn(text, " \n")] = 0;
    return str_to_u64(text, UINT64_MAX, ret) < 0 ? -EBADMSG : 0;
}

static int write_limit(int proc_sys, size_t i, uint64_t value) {
    char text[32];
    snprintf(text, sizeof text, "%llu", (unsigned long long) value);
    return fd_write_file(proc_sys, limits[i].name, text);
}

static void log_limit_error(size_t i, int r) {
    if (r < 0 && r != -ENOENT)
        log_warn("kernel.limit", "name=%s err=\"%s\"", limits[i].name, err_text(r));
}

static void read_original_limits(const char *path, struct raised all[static array_len(limits)]) {
    auto_free char *text = NULL;
    char name[64];
    unsigned long long found, raised;
    if (fd_read_file(AT_FDCWD, path, RECORD_MAX, &text, NULL) < 0) return;
    for (char *line = text, *next; *line; line = next) {
        next = line + strcspn(line, "\n");
        if (*next) *next++ = 0;
        if (sscanf(line, "%63s %llu %llu", name, &found, &raised) != 3) continue;
        for (size_t i = 0; i < array_len(limits); i++)
            if (str_eq(limits[i].name, name)) all[i] = (struct raised){found, raised};
    }
}

static int save_original_limits(const char *path,
                                const struct raised all[static array_len(limits)]) {
    char text[RECORD_MAX];
    size_t n = 0;
    for (size_t i = 0; i < array_len(limits); i++)
        if (all[i].raised)
            n += (size_t) snprintf(text + n, sizeof text - n, "%s %llu %llu\n", limits[i].name,
                                   (unsigned long long) all[i].found,
                                   (unsigned long long) all[i].raised);
    return fd_replace_file(AT_FDCWD, path, text, n, 0600);
}

/* Returns whether limit I must be raised. The original value that an earlier agent recorded is
 * kept, unless the limit was changed since. */
static bool plan_raise(int proc_sys, size_t i, struct raised *v) {
    uint64_t current;
    int r = read_limit(proc_sys, i, &current);
    log_limit_error(i, r);
    if (r < 0 || v->raised != current) *v = (struct raised){0};
    if (r < 0 || current >= limits[i].value || (current == 0 && limits[i].keep_zero)) return false;
    *v = (struct raised){v->raised ? v->found : current, limits[i].value};
    return true;
}

void kernel_limits_raise(int proc_sys, const char *record) {
    struct raised all[array_len(limits)] = {0};
    bool due[array_len(limits)];
    if (faccessat(proc_sys, ARP_TABLE, F_OK, 0) < 0) return;
    read_original_limits(record, all);
    for (size_t i = 0; i < array_len(limits); i++) due[i] = plan_raise(proc_sys, i, &all[i]);
    /* Record first, so that a crash cannot lose the original values. */
    int r = save_original_limits(record, all);
    if (r < 0) log_warn("kernel.limits", "err=\"%s\" next=\"the limits stay raised\"", err_text(r));
    for (size_t i = 0; i < array_len(limits); i++)
        if (due[i]) log_limit_error(i, write_limit(proc_sys, i, limits[i].value));
}

void kernel_limits_restore(int proc_sys, const char *record) {
    struct raised all[array_len(limits)] = {0};
    uint64_t current;
    read_original_limits(record, all);
    for (size_t i = 0; i < array_len(limits); i++)
        if (all[i].raised && read_limit(proc_sys, i, &current) == 0 && current == all[i].raised)
            log_limit_error(i, write_limit(proc_sys, i, all[i].found));
    (void) unlink(record);
}

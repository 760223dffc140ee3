// SPDX-License-Identifier: Apache-2.0
#include "agent/usage/process.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "agent/core/process.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "runtime/linux/userns.h"

enum { STAT_MAX = 4096, STATUS_MAX = 64 << 10, NET_MAX = 1 << 20 };

/* --- parsers ---------------------------------------------------------------------------------- */

/* The command name may itself contain parentheses, so parsing starts after the last one. */
bool process_parse_stat(const char *text, struct process_stat *ret) {
    const char *end = strrchr(text, ')');
    *ret = (struct process_stat){0};
    uint64_t user, system;
    if (!end ||
        sscanf(end + 1,
               " %c %d %*d %d %d %*d %*u %*u %*u %*u %*u %" SCNu64 " %" SCNu64
               " %*d %*d %*d %*d %d %*d %" SCNu64 " %" SCNu64 " %" SCNu64,
               &ret->state, &ret->parent, &ret->session, &ret->terminal, &user, &system,
               &ret->threads, &ret->start_ticks, &ret->virtual_bytes, &ret->resident_pages) != 10)
        return false;
    ret->cpu_ticks = user + system;
    return true;
}

long process_parse_uid(const char *text) {
    static const char key[] = "\nUid:";
    const char *at = strstr(text, key);
    return at ? strtol(at + sizeof key - 1, NULL, 10) : -1;
}

void process_lookup_user_name(const char *passwd, long uid, char *ret, size_t size) {
    for (const char *line = passwd; *line; line += strcspn(line, "\n"), line += *line == '\n') {
        size_t len = strcspn(line, ":\n");
        const char *number = line[len] == ':' ? strchr(line + len + 1, ':') : NULL;
        if (!number || len == 0 || len >= size) continue;
        char *end;
        if (strtol(number + 1, &end, 10) != uid || *end != ':' || end == number + 1) continue;
        snprintf(ret, size, "%.*s", (int) len, line);
        return;
    }
    snprintf(ret, size, "%ld", uid);
}

void process_parse_net(const char *text, const char *device, struct process_traffic *ret_received,
                       struct process_traffic *ret_sent) {
    for (const char *line = text; (line = strchr(line, '\n')) && *++line;) {
        char name[32];
        uint64_t in[4], out[4];
        if (sscanf(line,
                   " %31[^:]: %" SCNu64 " %" SCNu64 " %" SCNu64 " %" SCNu64
                   " %*u %*u %*u %*u %" SCNu64 " %" SCNu64 " %" SCNu64 " %" SCNu64,
                   name, &in[0], &in[1], &in[2], &in[3], &out[0], &out[1], &out[2], &out[3]) != 9 ||
            (device ? !str_eq(name, device) : str_eq(name, "lo")))
            continue;
        for (size_t i = 0; i < array_len(in); i++) {
            ret_received->v[i] += in[i];
            ret_sent->v[i] += out[i];
        }
    }
}

/* /proc/net/snmp has a line of column names followed by a line of values. */
bool process_parse_tcp_passive_opens(const char *text, uint64_t *ret) {
    const char *name = strstr(text, "\nTcp: "), *value = name ? strstr(name + 1, "\nTcp: ") : NULL;
    if (!value) return false;
    for (name++, value++; !str_starts(name, " PassiveOpens ");) {
        name += 1 + strcspn(name + 1, " \n");
        value += 1 + strcspn(value + 1, " \n");
        if (*name != ' ' || *value != ' ') return false;
    }
    return sscanf(value, " %" SCNu64, ret) == 1;
}

/* --- /proc ------------------------------------------------------------------------------------ */

static bool read_stat(int dir, struct process_stat *ret) {
    auto_free char *text = NULL;
    return fd_read_file(dir, "stat", STAT_MAX, &text, NULL) == 0 && process_parse_stat(text, ret);
}

void process_read_net_counters(int pid, const char *sandbox, struct process_traffic *ret_received,
                               struct process_traffic *ret_sent) {
    auto_fd int dir = process_open(pid, sandbox);
    auto_free char *text = NULL;
    if (dir >= 0 && fd_read_file(dir, "net/dev", NET_MAX, &text, NULL) == 0)
        process_parse_net(text, NULL, ret_received, ret_sent);
}

bool process_read_tcp_passive_opens(int pid, const char *sandbox, uint64_t *ret) {
    auto_fd int dir = process_open(pid, sandbox);
    auto_free char *text = NULL;
    return dir >= 0 && fd_read_file(dir, "net/snmp", NET_MAX, &text, NULL) == 0 &&
           process_parse_tcp_passive_opens(text, ret);
}

void process_read_vm_tap_counters(const char *device, struct process_traffic *ret_received,
                                  struct process_traffic *ret_sent) {
    auto_free char *text = NULL;
    if (fd_read_file(AT_FDCWD, "/proc/thread-self/net/dev", NET_MAX, &text, NULL) == 0)
        process_parse_net(text, device, ret_sent, ret_received); /* reversed on the host side */
}

/* Returns the arguments joined by spaces, or "[comm]" if there are none, as ps does. */
static char *read_command(struct arena *a, int dir) {
    char text[PROCESS_COMMAND_MAX + 1];
    auto_fd int fd = openat(dir, "cmdline", O_RDONLY | O_CLOEXEC);
    ssize_t n = fd >= 0 ? fd_read_full(fd, text, PROCESS_COMMAND_MAX) : 0;
    while (n > 0 && !text[n - 1]) n--;
    for (ssize_t i = 0; i < n; i++)
        if (!text[i]) text[i] = ' ';
    text[n > 0 ? n : 0] = 0;
    auto_free char *name = NULL;
    if (n <= 0 && fd_read_file(dir, "comm", STAT_MAX, &name, NULL) == 0)
        snprintf(text, sizeof text, "[%.*s]", (int) strcspn(name, "\n"), name);
    str_make_printable(text, "");
    return arena_strdup(a, text);
}

static char *terminal_name(struct arena *a, int number) {
    enum { PTS_FIRST = 136, PTS_LAST = 143 };
    unsigned major = major((dev_t) number), minor = minor((dev_t) number);
    char text[32] = "";
    if (major >= PTS_FIRST && major <= PTS_LAST)
        snprintf(text, sizeof text, "pts/%u", (major - PTS_FIRST) * 256 + minor);
    else if (number)
        snprintf(text, sizeof text, "%u:%u", major, minor);
    return arena_strdup(a, text);
}

static char *format_ps_state(struct arena *a, int pid, const struct process_stat *stat) {
    char text[4];
    snprintf(text, sizeof text, "%c%s%s", stat->state, stat->session == pid ? "s" : "",
             stat->threads > 1 ? "l" : "");
    return arena_strdup(a, text);
}

static void describe_memory(Orlop__Process *p, const struct process_stat *stat) {
    const long all = sysconf(_SC_PHYS_PAGES);
    p->virtual_bytes = stat->virtual_bytes;
    p->resident_bytes = stat->resident_pages * (uint64_t) sysconf(_SC_PAGESIZE);
    if (all > 0) p->memory_permille = (uint32_t) (stat->resident_pages * 1000 / (uint64_t) all);
}

Orlop__Process *process_describe(struct arena *a, int pid, const char *sandbox, const char *passwd,
                                 int64_t boot_unix_ms) {
    struct process_stat stat;
    char user[64];
    auto_free char *status = NULL;
    auto_fd int dir = process_open(pid, sandbox);
    if (dir < 0 || !read_stat(dir, &stat)) return NULL;
    if (fd_read_file(dir, "status", STATUS_MAX, &status, NULL) < 0) return NULL;
    Orlop__Process *p = arena_alloc(a, sizeof *p);
    if (!p) return NULL;
    const long second = sysconf(_SC_CLK_TCK);
    orlop__process__init(p);
    p->pid = pid;
    p->parent = stat.parent;
    p->cpu_msec = stat.cpu_ticks * 1000 / (uint64_t) second;
    p->started_unix_ms = boot_unix_ms + (int64_t) (stat.start_ticks * 1000 / (uint64_t) second);
    long uid = process_parse_uid(status);
    process_lookup_user_name(passwd, uid - userns_range_of((uint32_t) uid), user, sizeof user);
    p->user = arena_strdup(a, user);
    p->terminal = terminal_name(a, stat.terminal);
    p->command = read_command(a, dir);
    p->state = format_ps_state(a, pid, &stat);
    describe_memory(p, &stat);
    return p->user && p->terminal && p->command && p->state ? p : NULL;
}

// SPDX-License-Identifier: Apache-2.0
#include "os_names.h"

#include <errno.h>
#include <string.h>
#include <strings.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"

/* All numbers are those of Linux on amd64 and arm64, where containers run, even if this is a client on another system. */

/* --- signals --- */

enum { RTMIN = 34, RTMAX = 64 };

int os_signal(const char *name, struct err *err) {
    static const char names[][7] = {
        "HUP",  "INT",  "QUIT", "ILL",    "TRAP",   "ABRT",  "BUS",  "FPE",  "KILL", "USR1", "SEGV",
        "USR2", "PIPE", "ALRM", "TERM",   "STKFLT", "CHLD",  "CONT", "STOP", "TSTP", "TTIN", "TTOU",
        "URG",  "XCPU", "XFSZ", "VTALRM", "PROF",   "WINCH", "POLL", "PWR",  "SYS"};
    uint32_t n;
    if (str_to_u32(name, RTMAX, &n) == 0 && n > 0) return (int) n;
    const char *bare = strncasecmp(name, "SIG", 3) == 0 ? name + 3 : name;
    if (strcasecmp(bare, "IOT") == 0) bare = "ABRT";
    if (strcasecmp(bare, "CLD") == 0) bare = "CHLD";
    if (strcasecmp(bare, "IO") == 0) bare = "POLL";
    for (size_t i = 0; i < array_len(names); i++)
        if (strcasecmp(bare, names[i]) == 0) return (int) i + 1;
    uint32_t span = RTMAX - RTMIN;
    if (strcasecmp(bare, "RTMIN") == 0) return RTMIN;
    if (strcasecmp(bare, "RTMAX") == 0) return RTMAX;
    if (strncasecmp(bare, "RTMIN+", 6) == 0 && str_to_u32(bare + 6, span, &n) == 0)
        return RTMIN + (int) n;
    if (strncasecmp(bare, "RTMAX-", 6) == 0 && str_to_u32(bare + 6, span, &n) == 0)
        return RTMAX - (int) n;
    return err_say(err, -EINVAL, "unknown signal \"%.64s\"", name);
}

/* --- capabilities --- */

static const char *const cap_names[] = {
    "CHOWN",
    "DAC_OVERRIDE",
    "DAC_READ_SEARCH",
    "FOWNER",
    "FSETID",
    "KILL",
    "SETGID",
    "SETUID",
    "SETPCAP",
    "LINUX_IMMUTABLE",
    "NET_BIND_SERVICE",
    "NET_BROADCAST",
    "NET_ADMIN",
    "NET_RAW",
    "IPC_LOCK",
    "IPC_OWNER",
    "SYS_MODULE",
    "SYS_RAWIO",
    "SYS_CHROOT",
    "SYS_PTRACE",
    "SYS_PACCT",
    "SYS_ADMIN",
    "SYS_BOOT",
    "SYS_NICE",
    "SYS_RESOURCE",
    "SYS_TIME",
    "SYS_TTY_CONFIG",
    "MKNOD",
    "LEASE",
    "AUDIT_WRITE",
    "AUDIT_CONTROL",
    "SETFCAP",
    "MAC_OVERRIDE",
    "MAC_ADMIN",
    "SYSLOG",
    "WAKE_ALARM",
    "BLOCK_SUSPEND",
    "AUDIT_READ",
    "PERFMON",
    "BPF",
    "CHECKPOINT_RESTORE",
};
#ifdef __linux__
#include <linux/capability.h>
static_assert(array_len(cap_names) == CAP_LAST_CAP + 1, "one name per capability");
#endif

uint64_t os_default_capabilities(void) {
    static const char *const names[] = {"CHOWN",   "DAC_OVERRIDE", "FSETID",           "FOWNER",
                                        "MKNOD",   "NET_RAW",      "SETGID",           "SETUID",
                                        "SETFCAP", "SETPCAP",      "NET_BIND_SERVICE", "SYS_CHROOT",
                                        "KILL",    "AUDIT_WRITE"};
    uint64_t all = 0, bit = 0;
    for (size_t i = 0; i < array_len(names); i++) {
        ensure(os_capability(names[i], &bit, NULL) == 0);
        all |= bit;
    }
    return all;
}

const char *os_capability_name(unsigned number) {
    return cap_names[number];
}

int os_capability(const char *name, uint64_t *ret, struct err *err) {
    if (strcasecmp(name, "ALL") == 0) {
        *ret = ~UINT64_C(0);
        return 0;
    }
    const char *bare = strncasecmp(name, "CAP_", 4) == 0 ? name + 4 : name;
    for (size_t i = 0; i < array_len(cap_names); i++) {
        if (strcasecmp(bare, cap_names[i]) != 0) continue;
        *ret = UINT64_C(1) << i;
        return 0;
    }
    return err_say(err, -EINVAL, "unknown capability \"%.64s\"", name);
}

/* --- resource limits --- */

static const char *const rlimit_names[] = {
    "cpu",     "fsize", "data",  "stack",      "core",     "rss",  "nproc",  "nofile",
    "memlock", "as",    "locks", "sigpending", "msgqueue", "nice", "rtprio", "rttime"};

const char *os_rlimit_name(unsigned resource) {
    return resource < array_len(rlimit_names) ? rlimit_names[resource] : "unknown";
}

int os_rlimit(const char *name, struct err *err) {
    for (unsigned i = 0; i < array_len(rlimit_names); i++)
        if (str_eq(name, os_rlimit_name(i))) return (int) i;
    return err_say(err, -EINVAL, "unknown resource limit \"%.64s\"", name);
}

/* --- users --- */

int os_uid(const char *text, uint32_t *ret) {
    return str_to_u32(text, UINT32_MAX - 1,
                      ret); /* 4294967295 means "leave as it is" to setresuid */
}

bool os_is_number(const char *s) {
    return *s && s[strspn(s, "0123456789")] == 0;
}

/* The first character keeps numbers with a sign out. */
bool os_is_user_name(const char *s) {
    if (!*s || strchr("-+~", *s)) return false;
    for (; *s; s++)
        if ((unsigned char) *s <= ' ' || *s == 127 || strchr(":,/", *s)) return false;
    return true;
}

static int split_word(const char *from, size_t n, char to[static OS_USER_MAX]) {
    if (n == 0 || n >= OS_USER_MAX) return -EINVAL;
    memcpy(to, from, n);
    to[n] = 0;
    uint32_t id;
    if (os_is_number(to)) return os_uid(to, &id) < 0 ? -EINVAL : 0;
    return os_is_user_name(to) ? 0 : -EINVAL;
}

int os_user(const char *text, struct words_user *ret, struct err *err) {
    struct words_user w = {.user = ""};
    const char *colon = strchr(text, ':');
    size_t n = strcspn(text, ":");
    int r = n ? split_word(text, n, w.user) : 0;
    if (r == 0 && colon && colon[1]) r = split_word(colon + 1, strlen(colon + 1), w.group);
    if (r < 0)
        return err_say(err, -EINVAL, "user \"%.64s\" is not NAME, UID, NAME:GROUP or UID:GID",
                       text);
    *ret = w;
    return 0;
}

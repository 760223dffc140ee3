// SPDX-License-Identifier: Apache-2.0
#include "group.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

enum { TEXT_MAX = 4 << 20 };
static const char group_line[] = "orlop:";

/* --- texts: "orlop:x:GID:NAME,NAME", "NAME:x:UID:GID:..." ------------------------------------- */

static const char *next_line(const char *line) {
    line += strcspn(line, "\n");
    return line + (*line == '\n');
}

/* Returns the text after the Nth colon of LINE, or NULL if it has fewer. */
static const char *nth_field(const char *line, int n) {
    for (; n > 0; n--) {
        line += strcspn(line, ":\n");
        if (*line++ != ':') return NULL;
    }
    return line;
}

static const char *find_orlop_group_line(const char *group) {
    while (*group && !str_starts(group, group_line)) group = next_line(group);
    return *group ? group : NULL;
}

/* Returns -1 if AT is not a numeric field. */
static long parse_id(const char *at) {
    char *end;
    if (!at || *at < '0' || *at > '9') return -1;
    long n = strtol(at, &end, 10);
    return *end == ':' ? n : -1;
}

long group_parse_id(const char *group) {
    const char *line = find_orlop_group_line(group);
    return line ? parse_id(nth_field(line, 2)) : -1;
}

static bool list_contains(const char *names, const char *name, size_t len) {
    for (size_t n; *names && *names != '\n'; names += n + (names[n] == ',')) {
        n = strcspn(names, ",\n");
        if (n == len && memcmp(names, name, n) == 0) return true;
        if (names[n] != ',') break;
    }
    return false;
}

bool group_text_has_member(const char *group, const char *passwd, uid_t uid) {
    const char *line = find_orlop_group_line(group), *names = line ? nth_field(line, 3) : NULL;
    long gid = group_parse_id(group);
    for (const char *user = passwd; names && gid >= 0 && *user; user = next_line(user))
        if (parse_id(nth_field(user, 2)) == (long) uid &&
            (parse_id(nth_field(user, 3)) == gid || list_contains(names, user, strcspn(user, ":"))))
            return true;
    return false;
}

/* --- the host's users and groups -------------------------------------------------------------- */

static char *read_text(const char *path) {
    char *text = NULL;
    return fd_read_file(AT_FDCWD, path, TEXT_MAX, &text, NULL) == 0 ? text : NULL;
}

bool group_orlop_has_uid(uid_t uid) {
    auto_free char *group = read_text("/etc/group");
    auto_free char *passwd = read_text("/etc/passwd");
    return group && passwd && group_text_has_member(group, passwd, uid);
}

/* Also true if the process has exited. After an upgrade, the link ends in " (deleted)". */
static bool is_orlop_service(pid_t pid) {
    char path[48], program[PATH_MAX] = "";
    snprintf(path, sizeof path, "/proc/%d/exe", pid);
    const char *name =
        readlink(path, program, sizeof program - 1) > 0 ? strrchr(program, '/') : NULL;
    return !name || str_starts(name, "/orlop-daemon") || str_starts(name, "/orlop-http") ||
           str_starts(name, "/orlop-socket");
}

/* Root can forge this, as it can the audit log itself. */
static void get_sudo_user_or_root(pid_t pid, char *ret, size_t size) {
    static const char variable[] = "SUDO_USER=";
    char path[48];
    auto_free char *env = NULL;
    size_t len = 0;
    *ret = 0;
    snprintf(path, sizeof path, "/proc/%d/environ", pid);
    if (is_orlop_service(pid) || fd_read_file(AT_FDCWD, path, TEXT_MAX, &env, &len) < 0) return;
    for (size_t i = 0; i < len; i += strlen(env + i) + 1)
        if (str_starts(env + i, variable)) snprintf(ret, size, "%s", env + i + strlen(variable));
    if (!*ret) snprintf(ret, size, "root");
}

static void get_user_name_of_uid(uid_t uid, char *ret, size_t size) {
    auto_free char *passwd = read_text("/etc/passwd");
    const char *user = passwd ? passwd : "";
    while (*user && parse_id(nth_field(user, 2)) != (long) uid) user = next_line(user);
    if (*user)
        snprintf(ret, size, "%.*s", (int) strcspn(user, ":"), user);
    else
        snprintf(ret, size, "%u", uid);
}

void group_get_caller_user_name(uid_t uid, pid_t pid, char *ret, size_t size) {
    if (uid == 0)
        get_sudo_user_or_root(pid, ret, size);
    else
        get_user_name_of_uid(uid, ret, size);
    str_make_printable(ret, "");
}

void group_grant_api_socket_access(const struct paths *p) {
    char path[PATHS_FULL_MAX];
    auto_free char *group = read_text("/etc/group");
    long gid = group ? group_parse_id(group) : -1;
    if (gid < 0) return;
    paths_run(p, "api.sock", path);
    if (chown(p->run, (uid_t) -1, (gid_t) gid) < 0 || chmod(p->run, 0710) < 0 ||
        chown(path, (uid_t) -1, (gid_t) gid) < 0 || chmod(path, 0660) < 0)
        log_warn("api.group", "error=\"%s\" next=\"only root can use %s\"", err_text(errno), path);
}

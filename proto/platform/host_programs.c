// SPDX-License-Identifier: Apache-2.0
#include "host_programs.h"

#include <ctype.h>
#include <fcntl.h>
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

#define VERSION_CHARACTERS "0123456789."
#define VERSION_BROKEN "broken"

#define ROW(name, feature, group, minimum, argument, apt, dnf, zypper, pacman, only_with, files)   \
    {name, feature, group, minimum, argument, {apt, dnf, zypper, pacman}, only_with, files},
const struct host_program host_programs[] = {
#include "host_programs.inc"
    {0}};
static_assert(sizeof host_programs <= HOST_PROGRAMS_MAX * sizeof *host_programs, "too many rows");

const struct host_program *host_program_named(const char *name) {
    for (const struct host_program *p = host_programs; p->name; p++)
        if (str_eq(p->name, name)) return p;
    return NULL;
}

bool host_program_is_optional(const struct host_program *p) {
    return str_eq(p->group, "optional") || str_eq(p->feature, PROGRAMS_FOR_MICROVMS);
}

/* --- files --- */

static bool find_pattern(const char *root, const char *pattern, char ret[static PROGRAM_PATH_MAX]) {
    glob_t matches = {0};
    (void) snprintf(ret, PROGRAM_PATH_MAX, "%s%s", root, pattern);
    bool found = glob(ret, 0, NULL, &matches) == 0;
    if (found) (void) snprintf(ret, PROGRAM_PATH_MAX, "%s", matches.gl_pathv[0]);
    globfree(&matches);
    return found;
}

static bool find_executable(const struct program_search *s, const char *name,
                            char ret[static PROGRAM_PATH_MAX]) {
    static const char *const dirs[] = {"/usr/local/sbin", "/usr/local/bin", "/usr/sbin",
                                       "/usr/bin",        "/sbin",          "/bin"};
    if (s->uses_path && program_in_path(name, ret) == 0) return true;
    for (size_t i = 0; i < array_len(dirs); i++) {
        (void) snprintf(ret, PROGRAM_PATH_MAX, "%s%s/%s", s->root, dirs[i], name);
        if (access(ret, X_OK) == 0) return true;
    }
    return false;
}

static bool find_first_installed_file(const struct program_search *s, const char *files,
                                      char ret[static PROGRAM_PATH_MAX]) {
    char file[HOST_PROGRAM_TEXT_MAX];
    for (const char *at = files; *at; at += strspn(at, " ")) {
        size_t n = strcspn(at, " ");
        (void) snprintf(file, sizeof file, "%.*s", (int) n, at);
        if (*file == '/' ? find_pattern(s->root, file, ret) : find_executable(s, file, ret))
            return true;
        at += n;
    }
    return false;
}

bool host_program_find(const struct program_search *s, const struct host_program *p,
                       char ret[static PROGRAM_PATH_MAX]) {
    return find_first_installed_file(s, p->files, ret);
}

/* --- versions --- */

bool version_is_older(const char *version, const char *than) {
    for (int part = 0; part < 3; part++) {
        char *a, *b;
        unsigned long x = strtoul(version, &a, 10), y = strtoul(than, &b, 10);
        if (x != y) return x < y;
        version = a + (*a == '.');
        than = b + (*b == '.');
    }
    return false;
}

/* libnftables has no function for its version, but contains it as a string of its own, such as "1.0.6". */
static void read_library_version(const char *path, char ret[static HOST_PROGRAM_VERSION_MAX]) {
    enum { LIBRARY_MAX = 4 << 20 };
    auto_free char *data = NULL;
    size_t len;
    if (fd_read_file(AT_FDCWD, path, LIBRARY_MAX, &data, &len) < 0) return;
    for (const char *s = data; !*ret && s < data + len; s += strlen(s) + 1) {
        int end = 0;
        if (isdigit((unsigned char) *s)) (void) sscanf(s, "%*1[0-9].%*2[0-9].%*2[0-9]%n", &end);
        if (end && !s[end]) (void) snprintf(ret, HOST_PROGRAM_VERSION_MAX, "%.*s", end, s);
    }
}

/* The version is the first word that begins like "2.6" or "v2.6". Returns false if the program cannot start, for example
 * because the dynamic linker misses a library. */
static bool read_version(const struct host_program *p, const char *path,
                         char ret[static HOST_PROGRAM_VERSION_MAX]) {
    enum { TIMEOUT_MS = 20000, EXIT_CANNOT_EXECUTE = 126, EXIT_NOT_FOUND = 127 };
    char output[1024];
    const char *argv[] = {path, p->version_argument, NULL};
    *ret = 0;
    if (!*p->version_argument) {
        read_library_version(path, ret);
        return true;
    }
    const int code = program_run(path, argv, "", TIMEOUT_MS, output, sizeof output);
    if (code) return code != EXIT_CANNOT_EXECUTE && code != EXIT_NOT_FOUND;
    for (char *rest = output, *word; !*ret && (word = strsep(&rest, " \n"));) {
        word += *word == 'v';
        size_t n = strspn(word, VERSION_CHARACTERS);
        if (*word != '.' && memchr(word, '.', n))
            (void) snprintf(ret, HOST_PROGRAM_VERSION_MAX, "%.*s", (int) n, word);
    }
    return true;
}

void host_program_version(const struct host_program *p, const char *path,
                          char ret[static HOST_PROGRAM_VERSION_MAX]) {
    (void) read_version(p, path, ret);
}

static bool is_needed(const struct program_search *s, const struct host_program *p) {
    char path[PROGRAM_PATH_MAX], version[HOST_PROGRAM_VERSION_MAX];
    if (*p->only_with) return find_first_installed_file(s, p->only_with, path);
    if (!str_eq(p->name, "netavark")) return true;
    /* An older Buildah can use the CNI plugins instead. */
    const struct host_program *buildah = host_program_named("buildah");
    if (!buildah || !host_program_find(s, buildah, path)) return true;
    host_program_version(buildah, path, version);
    return !version_is_older(version, "1.35");
}

bool host_program_is_missing(const struct program_search *s, const struct host_program *p,
                             char ret_version[static HOST_PROGRAM_VERSION_MAX]) {
    char path[PROGRAM_PATH_MAX];
    *ret_version = 0;
    if (!host_program_find(s, p, path)) return is_needed(s, p);
    if (*p->minimum && !read_version(p, path, ret_version)) {
        (void) snprintf(ret_version, HOST_PROGRAM_VERSION_MAX, VERSION_BROKEN);
        return true;
    }
    return *ret_version && version_is_older(ret_version, p->minimum);
}

/* --- remedies --- */

const char *package_manager_name(enum package_manager m) {
    static const char *const names[] = {"apt-get", "dnf", "zypper", "pacman", ""};
    return names[m];
}

const char *package_manager_install_command(enum package_manager m) {
    static const char *const commands[] = {"apt-get install", "dnf install", "zypper install",
                                           "pacman -S", ""};
    return commands[m];
}

enum package_manager package_manager_named(const char *name) {
    enum package_manager m = MANAGER_APT;
    while (m < MANAGER_UNKNOWN && !str_eq(package_manager_name(m), name)) m++;
    return m;
}

enum package_manager package_manager_find(const char *root) {
    /* zypper can come with an apt-get wrapper. */
    static const enum package_manager order[] = {MANAGER_ZYPPER, MANAGER_APT, MANAGER_DNF,
                                                 MANAGER_PACMAN};
    const struct program_search s = {.root = root};
    char path[PROGRAM_PATH_MAX];
    for (size_t i = 0; i < array_len(order); i++)
        if (find_executable(&s, package_manager_name(order[i]), path)) return order[i];
    return MANAGER_UNKNOWN;
}

struct program_advice host_program_install_advice(const struct host_program *p, const char *version,
                                                  enum package_manager m) {
    struct program_advice a = {0};
    char state[64] = "is not installed", wanted[48] = "it";
    size_t n = strspn(version, VERSION_CHARACTERS);
    if (n && n < HOST_PROGRAM_VERSION_MAX) {
        (void) snprintf(state, sizeof state, "%.*s is too old", (int) n, version);
        (void) snprintf(a.remedy, sizeof a.remedy,
                        "install a newer %s, or upgrade the distribution", p->name);
    } else if (str_eq(version, VERSION_BROKEN)) {
        (void) snprintf(state, sizeof state, "is installed, but does not start");
        (void) snprintf(a.remedy, sizeof a.remedy, "reinstall %s and its libraries", p->name);
    } else if (m != MANAGER_UNKNOWN && *p->packages[m]) {
        const bool needs_epel = m == MANAGER_DNF && str_eq(p->name, "restic");
        (void) snprintf(a.remedy, sizeof a.remedy, "%s %s%s", package_manager_install_command(m),
                        p->packages[m],
                        needs_epel ? " (on RHEL, AlmaLinux and Rocky Linux, enable EPEL first)"
                                   : "");
    } else if (str_eq(p->name, "sops")) {
        (void) snprintf(a.remedy, sizeof a.remedy,
                        "put the program from https://getsops.io into /usr/local/bin");
    }
    if (*p->minimum) (void) snprintf(wanted, sizeof wanted, "version %s or later", p->minimum);
    (void) snprintf(a.problem, sizeof a.problem, "%s %s: %s need %s", p->name, state, p->feature,
                    wanted);
    return a;
}

// SPDX-License-Identifier: Apache-2.0
#include "staged_files.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/core/cli.h"
#include "cli/images/ignore.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"

enum { DEPTH_MAX = 256, OPEN_DIRECTORY = O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC };

/* ---- symbolic modes ---- */

/* Skips the LETTERS at *TEXT, and returns the union of their BITS. */
static mode_t parse_mode_letters(const char **text, const char *letters, const mode_t *bits) {
    mode_t all = 0;
    for (const char *at; **text && (at = strchr(letters, **text)) != NULL; ++*text)
        all |= bits[at - letters];
    return all;
}

/* Reads what follows an operator: permissions, or the class whose bits in MODE are copied. */
static mode_t read_permissions(const char **text, mode_t mode, bool executable) {
    static const char classes[] = "ogu";
    const char *class = **text ? strchr(classes, **text) : NULL;
    if (!class)
        return parse_mode_letters(
            text, "rwxXst", (mode_t[]){0444, 0222, 0111, executable ? 0111 : 0, 06000, 01000});
    ++*text;
    return (mode >> (3 * (class - classes)) & 7) * 0111;
}

bool staged_mode_apply_symbolic(const char *text, mode_t *mode) {
    const bool executable = S_ISDIR(*mode) || (*mode & 0111);
    do {
        mode_t who = parse_mode_letters(&text, "ugoa", (mode_t[]){04700, 02070, 01007, 07777});
        if (!who) who = 07777;
        if (!strspn(text, "+-=")) return false;
        while (strspn(text, "+-=")) {
            const char action = *text++;
            const mode_t bits = read_permissions(&text, *mode, executable) & who;
            if (action == '=') *mode &= ~who;
            *mode = action == '-' ? *mode & ~bits : *mode | bits;
        }
    } while (*text++ == ',');
    return !text[-1];
}

/* ---- files ---- */

struct edit {
    const struct strv *patterns;
    const char *mode;
};

static int exclude_or_chmod_entry(const struct edit *e, int parent, const char *name,
                                  const char *path, unsigned depth);

static int exclude_or_chmod_children(const struct edit *e, int parent, const char *name,
                                     const char *path, unsigned depth) {
    if (depth == DEPTH_MAX) return -ENAMETOOLONG;
    auto_fd int fd = openat(parent, name, OPEN_DIRECTORY);
    auto_dir DIR *entries = fd < 0 ? NULL : fd_entries(fd);
    if (!entries) return -errno;
    for (const struct dirent *d; (d = fd_next_entry(entries)) != NULL;) {
        auto_free char *below = need(mem_printf("%s%s%s", path, *path ? "/" : "", d->d_name));
        int r = exclude_or_chmod_entry(e, fd, d->d_name, below, depth + 1);
        if (r < 0) return r;
    }
    return -errno;
}

/* The files are untrusted, so no symlink is followed. No process runs in the stage that could replace one. */
static int exclude_or_chmod_entry(const struct edit *e, int parent, const char *name,
                                  const char *path, unsigned depth) {
    struct stat st;
    if (fstatat(parent, name, &st, AT_SYMLINK_NOFOLLOW) < 0) return -errno;
    int r = S_ISDIR(st.st_mode) ? exclude_or_chmod_children(e, parent, name, path, depth) : 0;
    if (r < 0) return r;
    if (*path && ignore_matches(e->patterns, path)) {
        if (unlinkat(parent, name, S_ISDIR(st.st_mode) ? AT_REMOVEDIR : 0) == 0) return 0;
        if (errno != ENOTEMPTY) return -errno; /* otherwise a "!" pattern has kept something */
    }
    if (!*e->mode || S_ISLNK(st.st_mode)) return 0;
    if (!staged_mode_apply_symbolic(e->mode, &st.st_mode)) return -EINVAL;
    return fchmodat(parent, name, st.st_mode & 07777, 0) < 0 ? -errno : 0;
}

int staged_files_exclude_and_chmod(int root, const char *name, const struct strv *patterns,
                                   const char *mode, struct err *err) {
    struct stat st;
    auto_fd int dir = openat(root, STAGED_DIR, OPEN_DIRECTORY);
    if (dir < 0 || fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) < 0)
        return errno == ENOENT ? 0 : err_set(err, -errno, "cannot access the files to copy");
    if (!S_ISDIR(st.st_mode) && ignore_matches(patterns, name))
        return err_say(err, -EINVAL, STAGED_ONLY_FILE);
    int r = exclude_or_chmod_entry(&(struct edit){patterns, mode}, dir, name, "", 0);
    return r < 0 ? err_set(err, r, "cannot apply --exclude or --chmod") : 0;
}

// SPDX-License-Identifier: Apache-2.0
#include "setgid.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/limits.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/core/cli.h"
#include "cli/images/ignore.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/sys.h"

enum { LINKS_MAX = 40 };

/* A symlink to "EXISTING/./MISSING". */
static const char record_name[] = ".orlop-setgid";

struct walk {
    size_t missing;  /* offset of the first component that is missing or a symlink */
    bool setgid;     /* of the last directory that was searched */
    bool any_setgid; /* of any of them */
    char *next;      /* the path with that symlink replaced (mem_free), or NULL */
};

/* Follows the normalized PATH from ROOT, up to the first symlink. */
static struct walk walk(int root, const char *path) {
    struct walk w = {0};
    auto_fd int dir = -1;
    while (path[w.missing]) {
        const char *at = path + w.missing, *rest = at + strcspn(at, "/");
        auto_free char *name = need(mem_strndup(at, (size_t) (rest - at)));
        auto_fd int fd = sys_openat2(dir < 0 ? root : dir, name, O_PATH | O_NOFOLLOW | O_CLOEXEC, 0,
                                     RESOLVE_BENEATH);
        char target[PATH_MAX] = "";
        struct stat st;
        if (fd < 0 || fstat(fd, &st) < 0) break;
        if (S_ISLNK(st.st_mode) && readlinkat(fd, "", target, sizeof target - 1) > 0) {
            auto_free char *joined = need(
                mem_printf("%.*s%s%s", *target == '/' ? 0 : (int) w.missing, path, target, rest));
            w.next = ignore_normalize_path(joined);
            break;
        }
        if (*rest) w.setgid = S_ISDIR(st.st_mode) && (st.st_mode & S_ISGID);
        w.any_setgid |= w.setgid;
        w.missing = (size_t) (rest - path) + (*rest != 0);
        fd_close(&dir);
        dir = steal_fd(&fd);
    }
    return w;
}

bool setgid_ancestor_may_exist(const struct strv *layers, const char *path) {
    auto_strv struct strv paths = {0};
    ensure(strv_take(&paths, ignore_normalize_path(path)) == 0);
    for (size_t i = 0; i < paths.n; i++)
        for (size_t k = 0; k < layers->n; k++) {
            auto_fd int root = open(layers->v[k], O_PATH | O_DIRECTORY | O_CLOEXEC);
            if (root < 0) continue; /* another build has removed it */
            const struct walk w = walk(root, paths.v[i]);
            auto_free char *next = w.next;
            if (w.any_setgid || paths.n > LINKS_MAX) return true;
            if (next && !strv_has(&paths, next)) ensure(strv_add(&paths, next) == 0);
        }
    return false;
}

int setgid_record_missing_dirs(int root, const char *path) {
    auto_free char *resolved = ignore_normalize_path(path);
    struct walk w;
    for (unsigned links = 0; (w = walk(root, resolved)).next; links++) {
        mem_free(resolved);
        resolved = w.next;
        if (links == LINKS_MAX) return -ELOOP;
    }
    if (!w.setgid || !resolved[w.missing]) return 0;
    auto_free char *record =
        need(mem_printf("%.*s./%s", (int) w.missing, resolved, resolved + w.missing));
    return symlinkat(record, root, record_name) < 0 ? -errno : 0;
}

int setgid_repair_created_dirs(int root, bool inherit_group) {
    char record[PATH_MAX] = "";
    struct stat parent, st;
    if (readlinkat(root, record_name, record, sizeof record - 1) < 0)
        return errno == ENOENT ? 0 : -errno;
    char *rest = strstr(record, "/./");
    if (!rest) return -EBADMSG;
    *rest = 0;
    rest += strlen("/./");
    auto_fd int dir = sys_open_in_root(root, record, O_PATH | O_DIRECTORY | O_CLOEXEC, 0);
    if (dir < 0) return dir;
    if (fstat(dir, &parent) < 0 || unlinkat(root, record_name, 0) < 0) return -errno;
    for (const char *name; (name = strsep(&rest, "/")) != NULL;) {
        int fd = sys_openat2(dir, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC, 0,
                             RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS);
        if (fd == -ENOENT || fd == -ENOTDIR || fd == -ELOOP)
            break; /* nothing matched, or the target is a file */
        if (fd < 0) return fd;
        fd_close(&dir);
        dir = fd;
        if (fstat(dir, &st) < 0 || (inherit_group && fchown(dir, st.st_uid, parent.st_gid) < 0) ||
            fchmod(dir, (st.st_mode & 07777) | S_ISGID) < 0)
            return -errno;
    }
    return 0;
}

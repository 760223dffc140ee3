// SPDX-License-Identifier: Apache-2.0
#include "volume_dir.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/program.h"

int volume_dir_measure(const char *path, uint64_t *bytes) {
    struct stat st;
    if (stat(path, &st) < 0) return -errno;
    if (!S_ISDIR(st.st_mode)) return -ENOTDIR;
    auto_free char *top = need(mem_strdup(path));
    FTS *walk = fts_open((char *[]){top, NULL}, FTS_PHYSICAL | FTS_COMFOLLOW | FTS_NOCHDIR, NULL);
    if (!walk) return -errno;
    for (const FTSENT *e; (e = fts_read(walk));) /* an estimate: the app still runs */
        if (e->fts_info == FTS_D || e->fts_info == FTS_F)
            *bytes += (uint64_t) e->fts_statp->st_blocks * 512 /
                      (e->fts_info == FTS_F && e->fts_statp->st_nlink ? e->fts_statp->st_nlink : 1);
    fts_close(walk);
    return 0;
}

/* Removes files that came from the image or from an interrupted copy. */
static int remove_dir_contents(int dir) {
    DIR *d = fd_entries(dir);
    int r = d ? 0 : -errno;
    for (const struct dirent *e; d && r == 0 && (e = readdir(d));)
        if (!str_eq(e->d_name, ".") && !str_eq(e->d_name, "..")) r = fd_remove_tree(dir, e->d_name);
    if (d) closedir(d);
    return r;
}

/* Unlike a tar stream from Docker, `cp` preserves holes, extended attributes and ACLs, and can use
 * reflinks. With -a alone, it would ignore failures to copy attributes. */
static int run_cp(const char *from, const char *to) {
    const char *const words[] = {"cp", "-aT", "--preserve=xattr", "--reflink=auto", "--", from, to};
    char path[PROGRAM_PATH_MAX];
    struct strv argv = {0};
    pid_t pid;
    for (size_t i = 0; i < array_len(words); i++) ensure(strv_add(&argv, words[i]) == 0);
    int r = program_in_path("cp", path);
    if (r == 0) r = program_spawn(path, argv.v, NULL, 0, false, &pid);
    strv_fini(&argv);
    if (r < 0) return cli_fail(EXIT_FAILED, "cannot start cp: %s", err_text(r));
    return program_wait(pid) ? cli_fail(EXIT_FAILED, "cannot copy %s", from) : 0;
}

static bool is_same_dir(int fd, const char *path) {
    struct stat a, b;
    return fstat(fd, &a) == 0 && stat(path, &b) == 0 && a.st_dev == b.st_dev &&
           a.st_ino == b.st_ino;
}

int volume_dir_copy(const char *from, const char *to) {
    auto_free char *inside = need(mem_printf("%s/.", from));
    int r = fd_mkdirs(AT_FDCWD, to, 0700);
    auto_fd int dir = r < 0 ? -1 : open(to, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (r == 0 && dir < 0) r = -errno;
    if (r == 0 && is_same_dir(dir, from))
        return cli_fail(EXIT_FAILED, "%s and %s are the same directory", from, to);
    if (r == 0) r = remove_dir_contents(dir);
    if (r < 0) return cli_fail(EXIT_FAILED, "cannot create or empty %s: %s", to, err_text(r));
    r = run_cp(inside, to);
    if (!r && syncfs(dir) < 0) r = cli_fail(EXIT_FAILED, "write %s: %s", to, err_text(errno));
    return r;
}

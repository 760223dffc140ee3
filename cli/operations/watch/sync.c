// SPDX-License-Identifier: Apache-2.0
#include "sync.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/client/open.h"
#include "cli/output/console.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/os.h"
#include "runtime/fs/tar.h"

enum { CHUNK = 4 << 10, HEADER_MAX = 64 << 10 };

struct pack {
    const struct trigger *t;
    int out;
    struct strv folders;         /* that are in the tar already */
    struct tar_member m, folder; /* too large for the stack */
    struct err err;
};

static int put_header(struct pack *p, const struct tar_member *m) {
    struct buf b;
    buf_init(&b, HEADER_MAX);
    int r = tar_append_header(&b, m);
    if (r == 0) r = fd_write_all(p->out, b.data, b.len);
    buf_fini(&b);
    return r < 0 ? err_set(&p->err, r, "cannot pack %s", m->path) : 0;
}

/* Adds PATH's parent directories, which may be missing. Existing ones are not modified. */
static int put_parent_directories(struct pack *p, const char *path) {
    struct tar_member *m = &p->folder;
    *m = (struct tar_member){.type = '5', .mode = 0755};
    for (const char *slash = strchr(path, '/'); slash; slash = strchr(slash + 1, '/')) {
        snprintf(m->path, sizeof m->path, "%.*s", (int) (slash - path), path);
        if (!*m->path || strv_has(&p->folders, m->path)) continue;
        ensure(strv_add(&p->folders, m->path) == 0);
        int r = put_header(p, m);
        if (r < 0) return r;
    }
    return 0;
}

/* Writes exactly SIZE bytes, as in the header, even if the file changes size meanwhile. */
static int put_content(struct pack *p, int fd, uint64_t size) {
    char chunk[CHUNK];
    uint64_t padded = size + tar_padding(size), done = 0;
    while (done < padded) {
        size_t n = padded - done < CHUNK ? (size_t) (padded - done) : CHUNK;
        size_t wanted = done < size ? (size - done < n ? (size_t) (size - done) : n) : 0;
        memset(chunk, 0, n);
        ssize_t got = wanted ? fd_read_full(fd, chunk, wanted) : 0;
        int r = got < 0 ? (int) got : fd_write_all(p->out, chunk, n);
        if (r < 0) return err_set(&p->err, r, "cannot pack a file");
        done += n;
    }
    return 0;
}

/* Writes an OCI whiteout (".wh.NAME"), which deletes NAME. */
static int put_whiteout(struct pack *p, struct tar_member *m) {
    char *slash = strrchr(m->path, '/');
    auto_free char *name = need(mem_strdup(slash ? slash + 1 : m->path));
    size_t at = slash ? (size_t) (slash + 1 - m->path) : 0;
    snprintf(m->path + at, sizeof m->path - at, ".wh.%s", name);
    m->type = '0';
    m->size = 0;
    return put_header(p, m);
}

/* A removed parent directory has its own event, unless it is the watched root. */
static bool is_parent_removed(const struct pack *p, const char *path) {
    auto_free char *folder = need(mem_strndup(path, (size_t) (strrchr(path, '/') - path)));
    return !str_eq(folder, p->t->what->path) && access(folder, F_OK) < 0;
}

/* Opens PATH's parent without following symlinks: a container with write access could replace a
 * directory with a link to any host directory. */
static int open_parent(const struct pack *p, const char *path) {
    const char *top = p->t->what->path;
    auto_free char *folder = need(mem_strndup(path, (size_t) (strrchr(path, '/') - path) + 1));
    bool is_below = str_starts(folder, top); /* else a file is watched */
    auto_free char *real = need(is_below ? mem_printf("%s/%s", p->t->real, folder + strlen(top))
                                         : mem_strdup(p->t->real_above));
    int r = os_open_dir_no_symlinks(real);
    return r == -ELOOP ? -ENOTDIR : r;
}

static int put_file(struct pack *p, const char *path) {
    char to[TAR_PATH_MAX];
    struct stat st;
    struct tar_member *m = &p->m;
    *m = (struct tar_member){.type = '0'};
    if (!trigger_container_path(p->t, path, to, sizeof to))
        return err_say(&p->err, -ENAMETOOLONG, "%.200s is too long", path);
    snprintf(m->path, sizeof m->path, "%s", to + strspn(to, "/"));
    const char *name = strrchr(path, '/') + 1;
    auto_fd int folder = open_parent(p, path);
    auto_fd int fd =
        folder < 0 ? -1 : openat(folder, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    int why = folder < 0 ? -folder : fd < 0 ? errno : 0;
    if (why == ENOTDIR || (why == ENOENT && is_parent_removed(p, path))) return 0;
    int r = put_parent_directories(p, m->path);
    if (r < 0) return r;
    if (why == ENOENT) return put_whiteout(p, m);
    if (why == ELOOP) {
        ssize_t n = readlinkat(folder, name, m->link, sizeof m->link - 1);
        m->type = '2';
        return n < 0 ? 0 : put_header(p, m); /* removed meanwhile; another event follows */
    }
    if (why || fstat(fd, &st) < 0) { /* skip it, and copy the rest */
        (void) cli_fail(EXIT_FAILED, "skipping %s: %s", path, err_text(why ? why : errno));
        return 0;
    }
    if (!S_ISREG(st.st_mode)) return 0;
    m->mode = st.st_mode & 0777;
    m->size = (uint64_t) st.st_size;
    m->mtime = st.st_mtim.tv_sec;
    m->mtime_ns = st.st_mtim.tv_nsec;
    r = put_header(p, m);
    return r < 0 ? r : put_content(p, fd, m->size);
}

/* Deletes the old entry, because one of another type may now have its name. */
static int put_whiteout_for_replaced_path(struct pack *p, const char *path) {
    char to[TAR_PATH_MAX];
    struct tar_member *m = &p->m;
    if (!trigger_container_path(p->t, path, to, sizeof to))
        return err_say(&p->err, -ENAMETOOLONG, "%.200s is too long", path);
    *m = (struct tar_member){0};
    const char *name = to + strspn(to, "/");
    snprintf(m->path, sizeof m->path, "%.*s", (int) strlen(name) - str_ends(name, "/"), name);
    return *m->path ? put_whiteout(p, m) : 0;
}

/* A removed directory, or a file that a directory has replaced. */
static bool is_or_was_directory(const char *path) {
    struct stat st;
    return str_ends(path, "/") || (lstat(path, &st) == 0 && S_ISDIR(st.st_mode));
}

/* Deletions come first, so that they do not remove their replacements. */
static int pack(struct pack *p, const struct strv *changed) {
    static const char end[2 * TAR_BLOCK];
    int r = 0;
    for (size_t i = 0; i < changed->n && r == 0; i++)
        if (is_or_was_directory(changed->v[i]))
            r = put_whiteout_for_replaced_path(p, changed->v[i]);
    for (size_t i = 0; i < changed->n && r == 0; i++)
        if (!str_ends(changed->v[i], "/")) r = put_file(p, changed->v[i]);
    if (r == 0 && (r = fd_write_all(p->out, end, sizeof end)) < 0)
        (void) err_set(&p->err, r, "cannot pack the changes");
    return r;
}

int sync_pack(const struct trigger *t, const struct strv *changed, int out) {
    struct pack *p = need(mem_zalloc(sizeof *p));
    p->t = t;
    p->out = out;
    /* Skips bind-mounted paths: copying a file onto itself would trigger another event, and a
     * deletion would remove the host's files. */
    auto_strv struct strv apart = {0};
    for (size_t i = 0; i < changed->n; i++)
        if (!trigger_is_bind_mounted(t, changed->v[i]))
            ensure(strv_add(&apart, changed->v[i]) == 0);
    int r = pack(p, &apart) < 0 ? cli_fail(EXIT_FAILED, "%s", p->err.text) : 0;
    strv_fini(&p->folders);
    mem_free(p);
    return r;
}

static int copy_tar_to_container(struct cli *cli, const char *container, int tar) {
    struct client *c = NULL;
    int code = client_open(cli, &c);
    if (code) return code;
    if (lseek(tar, 0, SEEK_SET) < 0) code = cli_fail(EXIT_FAILED, "%s", err_text(-errno));
    Orlop__CopyRequest q = ORLOP__COPY_REQUEST__INIT;
    q.task = container;
    q.path = (char[]){"/"};
    q.write = q.into = q.changes = true;
    bool again = false;
    const struct console console = {
        .in = tar, .told = -EAGAIN, .ret_told = &again, .keeps_signals = true};
    if (!code && console_run(c, &console, ORLOP__METHOD__COPY, &q.base, &code) == CONSOLE_DETACHED)
        code = EXIT_INTERRUPTED;
    if (again) code = SYNC_AGAIN;
    client_close(c);
    return code;
}

int sync_files(struct cli *cli, const struct trigger *t, const struct strv *changed,
               const struct strv *containers, size_t *ret_reached) {
    const char *dir = getenv("TMPDIR");
    auto_fd int tar = os_open_temporary(str_empty(dir) ? "/tmp" : dir);
    if (tar < 0) return cli_fail(EXIT_FAILED, "create a temporary file: %s", err_text(tar));
    int r = sync_pack(t, changed, tar);
    bool packed = r == 0;
    for (size_t i = 0; i < containers->n && packed && r != EXIT_INTERRUPTED; i++) {
        int code = copy_tar_to_container(cli, containers->v[i], tar);
        *ret_reached += !code;
        if (code && r != SYNC_AGAIN) r = code;
    }
    return r;
}

// SPDX-License-Identifier: Apache-2.0
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "id_map.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/os.h"
#include "tar.h"
#include "tree.h"
#include "walk.h"

enum { CHUNK = 128 << 10 };

struct packer {
    const struct tree_pack *how;
    struct tar_member m;
    struct buf header;
    size_t left_out;
    struct err *err;
    char chunk[CHUNK];
};

static int fail_on_member(struct packer *p, int code, const char *what) {
    return err_set(p->err, code, "%s %s", what, p->m.path);
}

static int put_header(struct packer *p, const struct stat *st, char type, uint64_t size) {
    p->m.type = type;
    p->m.mode = st->st_mode & 07777;
    p->m.uid = userns_from_host(p->how->first_id, st->st_uid);
    p->m.gid = userns_from_host(p->how->first_id, st->st_gid);
    p->m.size = size;
    p->m.mtime = st->st_mtim.tv_sec;
    buf_reset(&p->header);
    int r = tar_append_header(&p->header, &p->m);
    if (r == 0) r = fd_write_all(p->how->out, p->header.data, p->header.len);
    return r < 0 ? fail_on_member(p, r, "send") : 0;
}

/* Writes exactly SIZE bytes, as the header announced, even if the file changes. */
static int put_content(struct packer *p, int fd, uint64_t size) {
    uint64_t left = size + tar_padding(size);
    while (left > 0) {
        size_t want = left < CHUNK ? (size_t) left : CHUNK;
        uint64_t real = left > tar_padding(size) ? left - tar_padding(size) : 0;
        ssize_t n = real ? read(fd, p->chunk, real < want ? (size_t) real : want) : 0;
        if (n < 0 && errno == EINTR) continue;
        if (n < 0) return fail_on_member(p, -errno, "read");
        if (n == 0) memset(p->chunk, 0, want); /* the file has shrunk, or this is padding */
        if (n == 0) n = (ssize_t) want;
        int r = fd_write_all(p->how->out, p->chunk, (size_t) n);
        if (r < 0) return fail_on_member(p, r, "send");
        left -= (uint64_t) n;
    }
    return 0;
}

static int put_file(struct packer *p, int top, const struct stat *st) {
    auto_fd int fd = os_reopen_to_read(top);
    if (fd < 0) return fail_on_member(p, fd, "open");
    int r = put_header(p, st, '0', (uint64_t) st->st_size);
    return r < 0 ? r : put_content(p, fd, (uint64_t) st->st_size);
}

static int put_symlink(struct packer *p, int top, const struct stat *st) {
    ssize_t n = readlinkat(top, "", p->m.link, sizeof p->m.link - 1);
    if (n < 0) return fail_on_member(p, -errno, "read");
    p->m.link[n] = 0;
    int r = put_header(p, st, '2', 0);
    p->m.link[0] = 0;
    return r;
}

/* The directory whose entries are being packed. */
struct level {
    struct packer *packer;
    size_t path_len;
    dev_t dev;
    int result; /* of the last entry, which has set the error message */
};

static walk_fn put_child;

static int put_directory(const struct level *parent, const struct walk_entry *e) {
    struct packer *p = parent->packer;
    struct level l = {.packer = p, .path_len = strlen(p->m.path) + 1, .dev = e->st.st_dev};
    if (e->depth > WALK_DEPTH_MAX)
        return err_say(p->err, -ELOOP, "%s: directories are nested more than %d deep", p->m.path,
                       WALK_DEPTH_MAX);
    memcpy(p->m.path + l.path_len - 1, "/", 2);
    int r = put_header(p, &e->st, '5', 0);
    if (r < 0 || (l.dev != parent->dev && (p->how->one_mount || os_is_pseudo_fs(e->handle))))
        return r;
    r = walk_children(e, WALK_HANDLES, put_child, &l);
    return r < 0 && !l.result ? fail_on_member(p, r, "open") : r;
}

static int put_entry(const struct level *l, const struct walk_entry *e) {
    struct packer *p = l->packer;
    size_t n = strlen(e->name);
    if (l->path_len + n + 2 > TAR_PATH_MAX)
        return err_say(p->err, -ENAMETOOLONG, "a path is too long");
    memcpy(p->m.path + l->path_len, e->name, n + 1);
    if (e->error) return fail_on_member(p, e->error, "open");
    if (S_ISREG(e->st.st_mode)) return put_file(p, e->handle, &e->st);
    if (S_ISLNK(e->st.st_mode)) return put_symlink(p, e->handle, &e->st);
    if (S_ISDIR(e->st.st_mode)) return put_directory(l, e);
    p->left_out++;
    return 0;
}

static int put_child(const struct walk_entry *e, void *ctx) {
    struct level *l = ctx;
    l->result = put_entry(l, e);
    l->packer->m.path[l->path_len] = 0;
    return l->result;
}

void tree_warn_skipped(size_t n, int fd) {
    if (n)
        (void) dprintf(fd, "orlop: devices, pipes and sockets are not copied: %zu left out\n", n);
}

int tree_pack(const struct tree_pack *how, size_t *ret_left_out, struct err *err) {
    static const char end[2 * TAR_BLOCK];
    struct stat st;
    size_t len = strlen(how->name);
    if (len == 0 || len + 2 > TAR_PATH_MAX)
        return err_say(err, -EINVAL, "the name to copy is empty or too long");
    if (fstat(how->top, &st) < 0) return err_set(err, -errno, "cannot stat %s", how->name);
    if (!S_ISREG(st.st_mode) && !S_ISLNK(st.st_mode) && !S_ISDIR(st.st_mode))
        return err_say(err, -EINVAL, "%s is a device, a pipe or a socket: those are not copied",
                       how->name);
    if (os_is_pseudo_fs(how->top)) /* its content depends on the reader */
        return err_say(err, -EINVAL, "%s is on a kernel pseudo file system: read it with `cat`",
                       how->name);
    struct packer *p = mem_zalloc(sizeof *p);
    if (!p) return err_set(err, -ENOMEM, "copy");
    p->how = how;
    p->err = err;
    buf_init(&p->header, 4 * TAR_EXTRA_MAX);
    const struct walk_entry top = {.parent = -1, .name = how->name, .handle = how->top, .st = st};
    int r = put_entry(&(struct level){.packer = p, .dev = st.st_dev}, &top);
    if (r == 0) r = fd_write_all(how->out, end, sizeof end);
    *ret_left_out = p->left_out;
    buf_fini(&p->header);
    mem_free(p);
    return r;
}

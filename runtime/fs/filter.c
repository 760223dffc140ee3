// SPDX-License-Identifier: Apache-2.0
#include "filter.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/map.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "tar.h"
#include "tree.h"

enum { LINKS_MAX = 4 << 20, CHUNK = 128 << 10 };

struct tree_filter {
    char name[TREE_NAME_MAX];
    char dir[TAR_PATH_MAX]; /* the current directory, with a trailing slash */
    struct map links;       /* hashes of the symlinks' paths */
    struct tar_member m;
    struct tar_extra extra;
    uint64_t content; /* bytes of a file that are still to come, with their padding */
    bool ended, strip_root;
    size_t have, want; /* bytes in HEAD, and needed for a header with any extended data */
    char head[TAR_BLOCK + TAR_EXTRA_MAX + 1];
};

struct tree_filter *tree_filter_new(const char *path) {
    char name[TREE_NAME_MAX];
    struct tree_filter *s = mem_zalloc(sizeof *s);
    if (!s) return NULL;
    snprintf(s->name, sizeof s->name, "%s", tree_base_name(path, name));
    s->want = TAR_BLOCK;
    return s;
}

void tree_filter_free(struct tree_filter *s) {
    if (s) map_fini(&s->links);
    mem_free(s);
}

void tree_filter_strip_root(struct tree_filter *s) {
    s->strip_root = str_eq(s->name, ".");
}

static bool is_word(const char *text, size_t n, const char *word) {
    return strlen(word) == n && memcmp(text, word, n) == 0;
}

/* The member must be the requested name, or lie in the current directory or one of its ancestors.
 * Its base name is path[AT..END). */
static bool is_expected_path(const struct tree_filter *s, size_t at, size_t end) {
    const char *own = s->m.path + at;
    size_t n = end - at;
    if (!at) return is_word(own, n, s->name) && (s->m.type == '5' || !str_eq(s->name, "."));
    return n && !is_word(own, n, ".") && !is_word(own, n, "..") &&
           strncmp(s->dir, s->m.path, at) == 0;
}

static int validate_and_forward_member(struct tree_filter *s, struct buf *out, struct err *err) {
    const struct tar_member *m = &s->m;
    char key[24];
    bool is_dir = m->type == '5', slash = str_ends(m->path, "/");
    size_t len = strlen(m->path), end = len - slash, at = end;
    while (at && m->path[at - 1] != '/') at--;
    snprintf(key, sizeof key, "%llx", (unsigned long long) str_hash(m->path, end));
    bool is_plain = m->type == '0' || (!m->size && (is_dir || m->type == '2'));
    if (!is_plain || slash != is_dir || !is_expected_path(s, at, end) ||
        (is_dir && map_get(&s->links, key)))
        return err_say(err, -EBADMSG, "unexpected entry '%.100s' in the tar archive", m->path);
    if (m->type == '2' && map_len(&s->links) == LINKS_MAX)
        return err_say(err, -EFBIG, "the tar archive has more than %d symlinks", LINKS_MAX);
    snprintf(s->dir, sizeof s->dir, "%.*s", (int) (is_dir ? len : at), m->path);
    s->content = m->size + tar_padding(m->size);
    int r = m->type == '2' ? map_set(&s->links, key, s) : 0;
    if (s->strip_root)
        memmove(s->m.path, m->path + 2, len - 1); /* is_expected_path checked the prefix */
    if (r == 0 && *m->path) r = tar_append_header(out, m);
    return r < 0 ? err_set(err, r, "cannot forward the tar archive") : 0;
}

/* Called when HEAD has WANT bytes. */
static int parse_header(struct tree_filter *s, struct buf *out, struct err *err) {
    static const char end[2 * TAR_BLOCK];
    int r = tar_parse_header((const uint8_t *) s->head, &s->m, err);
    if (r < 0) return r;
    if (r == 0) {
        s->ended = true;
        (void) buf_add(out, end, sizeof end); /* the caller checks buf_error */
        return 0;
    }
    bool is_extra = strchr("xgLK", s->m.type) != NULL;
    if (is_extra && s->m.size > TAR_EXTRA_MAX)
        return err_say(err, -EBADMSG, "a tar header is too long");
    size_t len = is_extra ? (size_t) s->m.size : 0;
    s->want = TAR_BLOCK + len + tar_padding(len);
    if (s->have < s->want) return 0;
    s->have = 0;
    s->want = TAR_BLOCK;
    s->head[TAR_BLOCK + len] = 0;
    if (is_extra)
        return tar_parse_extended_header(&s->extra, s->m.type, s->head + TAR_BLOCK, len, err);
    tar_apply_extended_header(&s->extra, &s->m);
    return validate_and_forward_member(s, out, err);
}

int tree_filter_feed(struct tree_filter *s, const void *data, size_t n, struct buf *out,
                     struct err *err) {
    for (size_t at = 0, len; at < n && !s->ended; at += len) {
        const char *from = (const char *) data + at;
        uint64_t most = s->content ? s->content : s->want - s->have;
        len = n - at < most ? n - at : (size_t) most;
        if (s->content) {
            (void) buf_add(out, from, len);
            s->content -= len;
            continue;
        }
        memcpy(s->head + s->have, from, len);
        s->have += len;
        int r = s->have == s->want ? parse_header(s, out, err) : 0;
        if (r < 0) return r;
    }
    return buf_error(out) < 0 ? err_set(err, buf_error(out), "cannot forward the tar archive")
                              : s->ended;
}

/* Reads IN until EOF, because the sender may write more after the end marker. */
static int filter_stream(struct tree_filter *s, int in, int out, struct buf *passed,
                         struct err *err) {
    auto_free char *chunk = mem_alloc(CHUNK);
    if (!chunk) return err_set(err, -ENOMEM, "copy");
    for (;;) {
        ssize_t n = read(in, chunk, CHUNK);
        if (n < 0 && errno == EINTR) continue;
        if (n < 0) return err_set(err, -errno, "cannot read the tar archive");
        if (n == 0) return s->ended ? 0 : err_say(err, -ENODATA, "the tar archive is truncated");
        buf_reset(passed);
        int r = tree_filter_feed(s, chunk, (size_t) n, passed, err);
        if (r < 0) return r;
        r = fd_write_all(out, buf_str(passed), passed->len);
        if (r < 0) return err_set(err, r, "cannot forward the tar archive");
    }
}

int tree_forward_validated_tar(int in, int out, const char *path, struct err *err) {
    struct tree_filter *s = tree_filter_new(path);
    struct buf passed;
    buf_init(&passed, 8 * CHUNK);
    int r = s ? filter_stream(s, in, out, &passed, err) : err_set(err, -ENOMEM, "copy");
    buf_fini(&passed);
    tree_filter_free(s);
    return r;
}

// SPDX-License-Identifier: Apache-2.0
/* The files of a load: read once, kept for the messages that show their lines. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cf.h"
#include "proto/base/fd.h"
#include "proto/base/text.h"

const struct cf_file *cf_file(const struct compose_project *c, uint32_t file) {
    return c->files[file < c->n_files ? file : 0];
}

/* Record 0 is the project itself: what has no file. */
static uint32_t record(struct compose_project *c, const char *path, const char *base) {
    struct cf_file *f = cf_alloc(c, sizeof *f);
    if (c->n_files == c->cap_files) {
        uint32_t cap = c->cap_files ? c->cap_files * 2 : 8;
        struct cf_file **files = cf_alloc(c, cap * sizeof(struct cf_file *));
        if (c->n_files) memcpy(files, c->files, c->n_files * sizeof(struct cf_file *));
        c->files = files;
        c->cap_files = cap;
    }
    f->path = cf_strdup(c, path);
    f->base = cf_strdup(c, base);
    c->files[c->n_files] = f;
    return c->n_files++;
}

static const struct compose_upload *find_sent(struct compose_project *c, const char *path) {
    static const char folder[] = CF_UPLOAD_DIR "/";
    for (size_t i = 0; str_starts(path, folder) && i < c->n_sent; i++)
        if (str_eq(c->sent[i].path, path + strlen(folder))) return &c->sent[i];
    return NULL;
}

int cf_file_exists(struct compose_project *c, const char *path) {
    if (c->sent) return find_sent(c, path) ? 0 : -ENOENT;
    return !cf_is_frozen(c, path) && access(path, F_OK) < 0 ? -errno : 0;
}

bool cf_file_is_executable(struct compose_project *c, const char *path) {
    struct stat st;
    if (!c->sent) return stat(path, &st) == 0 && st.st_mode & S_IXUSR;
    const struct compose_upload *f = find_sent(c, path);
    return f && f->executable;
}

int cf_file_bytes(struct compose_project *c, const char *path, size_t max, char **ret,
                  size_t *ret_len) {
    if (c->held) return cf_frozen_read_file(c, path, max, ret, ret_len);
    if (!c->sent) return fd_read_file(AT_FDCWD, path, max, ret, ret_len);
    const struct compose_upload *f = find_sent(c, path);
    if (!f) return -ENOENT;
    size_t len = strlen(f->text);
    if (len > max) return -EFBIG;
    if (!(*ret = mem_strdup(f->text))) return -ENOMEM;
    *ret_len = len;
    return 0;
}

void cf_refuse_sent_path(struct compose_project *c, const struct cf_node *at, const char *path) {
    if (c->sent && path && str_starts(path, CF_UPLOAD_DIR))
        cf_issue(c, at, "volume-spec",
                 "uploaded files cannot be mounted: use `configs`, a volume, or an absolute path");
}

int64_t cf_file_decode(struct compose_project *c, int64_t file, const struct cf_node *at) {
    struct cf_file *f = c->files[file];
    struct err err = {0};
    f->had_bom = text_skip_bom(f->text) != f->text;
    const int r = text_decode(&f->text, &f->len, TEXT_KEEP_INVALID, &err);
    if (r == -ENOMEM) cf_no_memory(c);
    if (r < 0) cf_issue(c, at, "io", "cannot read %s: %s", f->path, err.text);
    return r < 0 ? -1 : file;
}

int64_t cf_file_read(struct compose_project *c, const char *path, const char *shown,
                     const char *base, const struct cf_node *at) {
    if (c->n_files == CF_FILES) {
        cf_issue(c, at, "io", "more than %d files in one project", CF_FILES);
        return -1;
    }
    if (strlen(shown) >= PATH_MAX) { /* each issue of it would have that name */
        cf_issue(c, at, "io", "cannot read %.200s: %s", shown, err_text(-ENAMETOOLONG));
        return -1;
    }
    struct stat st = {0};
    if (!c->sent && stat(path, &st) == 0 && (S_ISCHR(st.st_mode) || S_ISBLK(st.st_mode)) &&
        !str_eq(path, "/dev/stdin") && !str_eq(path, "/dev/null")) {
        cf_issue(c, at, "io", "cannot read %s: it is a device", shown);
        return -1;
    }
    bool huge = S_ISREG(st.st_mode) && st.st_size > CF_FILE_BYTES; /* do not even begin */
    uint32_t number = record(c, shown, base);
    int r = huge ? -EFBIG
                 : cf_file_bytes(c, path, CF_FILE_BYTES, &c->files[number]->text,
                                 &c->files[number]->len);
    if (r == 0 && c->sent)
        cf_charge(c, c->files[number]->len); /* one may be read a thousand times */
    if (r == 0) return cf_file_decode(c, number, at);
    c->n_files--;
    if (r == -EFBIG)
        cf_issue(c, at, "yaml-size", "%s is larger than %d MiB", shown, CF_FILE_BYTES >> 20);
    else
        cf_issue(c, at, "io", "cannot read %s: %s", shown, err_text(r));
    return -1;
}

int64_t cf_file_of_text(struct compose_project *c, const char *path, const char *base,
                        const char *text, size_t len) {
    if (c->n_files == CF_FILES) return -1;
    uint32_t number = record(c, path, base);
    c->files[number]->text = mem_zalloc(len + 1); /* a NUL behind it, as fd_read_file() does */
    if (!c->files[number]->text) cf_no_memory(c);
    memcpy(c->files[number]->text, text, len);
    c->files[number]->len = len;
    return number;
}

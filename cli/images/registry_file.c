// SPDX-License-Identifier: Apache-2.0
#include "registry_file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/core/atomic_file.h"
#include "cli/core/cli.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/base/text.h"

void registry_file_fini(struct registry_file *f) {
    json_decref(f->doc);
    mem_free(f->path);
    *f = (struct registry_file){0};
}

void registry_file_parse(struct registry_file *f, char *path, char *text, size_t n) {
    json_error_t e;
    *f = (struct registry_file){.path = path};
    const int r = text_decode(&text, &n, TEXT_REPLACE_INVALID, &f->flaw);
    bool empty = strspn(text, " \t\r\n") == n;
    json_t *doc = empty ? json_null() : json_loadb(text, n, JSON_DECODE_ANY, &e);
    if (r < 0)
        (void) err_wrap(&f->flaw, r, "cannot read %s", path);
    else if (!doc)
        (void) err_say(&f->flaw, -EBADMSG, "%s: invalid JSON at line %d, column %d", path, e.line,
                       e.column);
    else if (json_is_null(doc))
        f->doc = need(json_object());
    else if (json_is_object(doc))
        f->doc = json_incref(doc);
    else
        (void) err_say(&f->flaw, -EBADMSG, "%s is not a JSON object", path);
    json_decref(doc);
    explicit_bzero(text, n);
    mem_free(text);
}

void registry_file_read(struct registry_file *f, char *path) {
    char *text = NULL;
    size_t n = 0;
    int r = fd_read_file(AT_FDCWD, path, REGISTRY_FILE_MAX, &text, &n);
    if (r == 0) {
        registry_file_parse(f, path, text, n);
        return;
    }
    *f = (struct registry_file){.path = path};
    if (r == -ENOENT || r == -ENOTDIR)
        f->doc = need(json_object());
    else
        (void) err_set(&f->flaw, r, "cannot read %s", path);
}

/* Preserves the owner with fchown before the rename, because a chown by path would be racy. */
static int replace_file(const char *path, const char *text, size_t n, struct err *err) {
    struct atomic_file f;
    struct stat st;
    bool foreign_owner = stat(path, &st) == 0 && st.st_uid != geteuid();
    int r = atomic_file_open(&f, path, 0600, err);
    if (r < 0) return r;
    r = fd_write_all(f.fd, text, n);
    if (r == 0 && foreign_owner && fchown(f.fd, st.st_uid, st.st_gid) < 0) r = -errno;
    if (r < 0) (void) err_set(err, r, "cannot write %s", path);
    return atomic_file_end(&f, r, err);
}

int registry_file_save(const struct registry_file *f, struct err *err) {
    char real[PATH_MAX];
    auto_free char *dir = need(mem_strdup(f->path));
    char *slash = strrchr(dir, '/');
    if (slash) *slash = 0;
    int r = slash && *dir ? fd_mkdirs(AT_FDCWD, dir, 0700) : 0;
    if (r < 0) return err_set(err, r, "cannot create %s", dir);
    const char *path = realpath(f->path, real) ? real : f->path;
    char *text = need(json_dumps(f->doc, JSON_INDENT(8)));
    size_t n = strlen(text);
    r = replace_file(path, text, n, err);
    explicit_bzero(text, n);
    mem_free(text);
    return r;
}

json_t *registry_json_get_nocase(const json_t *object, const char *key) {
    json_t *exact = json_object_get(object, key);
    if (exact || !json_is_object(object)) return exact;
    union {
        const json_t *in;
        json_t *out;
    } o = {.in = object}; /* jansson's iterators are not const */
    for (void *i = json_object_iter(o.out); i; i = json_object_iter_next(o.out, i))
        if (strcasecmp(json_object_iter_key(i), key) == 0) return json_object_iter_value(i);
    return NULL;
}

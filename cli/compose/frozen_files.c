// SPDX-License-Identifier: Apache-2.0
/* Keeps project files between the loads of one command: pipes, which can be read only once, and on request the files that
 * containers can write, so that unattended reloads ignore their changes. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "load.h"
#include "proto/base/fd.h"
#include "proto/base/map.h"

struct held_file {
    char *text;
    size_t len;
    bool piped;   /* it can be read only once */
    bool exposed; /* a container can write it; never cleared, even if symlinks change */
};

struct compose_frozen {
    struct map files;          /* path -> struct held_file, as it was read last */
    struct strv writable_dirs; /* writable by containers, both as written and resolved */
    bool freezes;              /* otherwise it keeps only pipes */
    bool begun;                /* the first load is over */
};

/* --- what containers can write ------------------------------------------------------------------ */

static bool is_in_writable_dir(const struct compose_frozen *h, const char *path) {
    for (size_t i = 0; i < h->writable_dirs.n; i++) {
        const char *dir = h->writable_dirs.v[i];
        size_t n = strlen(dir);
        if (str_starts(path, dir) && (n == 1 || !path[n] || path[n] == '/')) return true;
    }
    return false;
}

/* Whether a container can write the file or any directory on its path. */
static bool is_writable_by_container(const struct compose_frozen *h, const char *path) {
    for (const char *end = path; *end;) {
        end = strchrnul(end + 1, '/');
        auto_free char *part = mem_strndup(path, (size_t) (end - path));
        auto_free char *real = part ? realpath(part, NULL) : NULL;
        if (!part || (real && is_in_writable_dir(h, real))) return true;
    }
    return is_in_writable_dir(h, path);
}

static void add_writable_dir(struct compose_project *c, const char *written) {
    const char *path = written ? cf_path_expand(c, written) : NULL;
    struct strv *all = &c->held->writable_dirs;
    char *real = path ? realpath(path, NULL) : NULL;
    int r = path && !strv_has(all, path) ? strv_add(all, path) : 0;
    if (!r && real && !strv_has(all, real)) r = strv_add(all, real);
    mem_free(real);
    if (r < 0) cf_no_memory(c);
}

void cf_frozen_add_writable_mounts(struct compose_project *c, const struct cf_node *model) {
    const struct cf_node *services = cf_get(model, "services"), *all = cf_get(model, "volumes");
    if (!c->held->freezes) return;
    for (uint32_t i = 0; i < services->n; i++) {
        const struct cf_node *mounts = cf_get(services->entries[i].value, "volumes");
        for (uint32_t k = 0; mounts && k < mounts->n; k++) {
            const struct cf_node *m = mounts->items[k];
            const char *source = cf_get_str(m, "source");
            if (!source || cf_get_bool(m, "read_only")) continue;
            bool bind = str_eq(cf_get_str(m, "type"), "bind");
            add_writable_dir(c, bind ? source : cf_volume_device(c, cf_get(all, source)));
        }
    }
    const char *path;
    void *file;
    for (size_t i = 0; map_next(&c->held->files, &i, &path, &file);)
        ((struct held_file *) file)->exposed |= is_writable_by_container(c->held, path);
}

/* --- files -------------------------------------------------------------------------------------- */

static void free_held_file(struct held_file *f) {
    if (!f) return;
    explicit_bzero(f->text, f->len);
    mem_free(f->text);
    mem_free(f);
}

static bool is_pipe(const char *path) {
    struct stat st;
    return stat(path, &st) == 0 && !S_ISREG(st.st_mode);
}

static int read_and_cache(struct compose_project *c, const char *path, size_t max,
                          struct held_file **ret) {
    struct held_file *before = map_get(&c->held->files, path);
    auto_free struct held_file *f = mem_zalloc(sizeof *f);
    int r = f ? fd_read_file(AT_FDCWD, path, max, &f->text, &f->len) : -ENOMEM;
    if (r < 0) return r;
    f->piped = is_pipe(path);
    f->exposed = is_writable_by_container(c->held, path);
    r = map_set(&c->held->files, path, f);
    if (r < 0) {
        free_held_file(steal_ptr(&f));
        return r;
    }
    free_held_file(before);
    *ret = steal_ptr(&f);
    return 0;
}

static bool has_changed(const char *path, const struct held_file *f) {
    char *now = NULL;
    size_t len = 0;
    if (f->piped) return false;
    if (fd_read_file(AT_FDCWD, path, f->len, &now, &len) < 0) return true;
    bool same = len == f->len && memcmp(now, f->text, len) == 0;
    explicit_bzero(now, len);
    mem_free(now);
    return !same;
}

bool cf_is_frozen(const struct compose_project *c, const char *path) {
    const struct held_file *f = c->held ? map_get(&c->held->files, path) : NULL;
    return f && (f->exposed || f->piped);
}

int cf_frozen_read_file(struct compose_project *c, const char *path, size_t max, char **ret,
                        size_t *ret_len) {
    struct held_file *f = map_get(&c->held->files, path);
    bool held = cf_is_frozen(c, path);
    if (!held && !c->held->freezes && !is_pipe(path))
        return fd_read_file(AT_FDCWD, path, max, ret, ret_len);
    if (held ? has_changed(path, f) : c->held->begun && is_writable_by_container(c->held, path)) {
        cf_warn(c, NULL, "held",
                "%.300s %s, and is ignored because a container can write it: review it, then "
                "restart the watch",
                path, held ? "has changed" : "is new");
        if (!held) return -EPERM;
    }
    int r = held ? 0 : read_and_cache(c, path, max, &f);
    if (r < 0) return r;
    if (f->len > max) return -EFBIG;
    if (!(*ret = mem_zalloc(f->len + 1))) return -ENOMEM;
    memcpy(*ret, f->text, f->len);
    *ret_len = f->len;
    return 0;
}

/* --- interface -------------------------------------------------------------------------------- */

struct compose_frozen *compose_frozen_new(void) {
    return mem_zalloc(sizeof(struct compose_frozen));
}

/* Errors are ignored, because the next load reports them. Building the manifest also reads the
 * secret files. */
void compose_freeze_writable_files(const struct compose_options *o) {
    struct compose_project *p = NULL;
    if (o->held->freezes) return;
    o->held->freezes = true;
    if (compose_load(o, &p) == 0) (void) compose_check_manifest(p);
    compose_project_free(p);
    o->held->begun = true;
}

void compose_frozen_free(struct compose_frozen *h) {
    void *file;
    if (!h) return;
    for (size_t i = 0; map_next(&h->files, &i, NULL, &file);) free_held_file(file);
    map_fini(&h->files);
    strv_fini(&h->writable_dirs);
    mem_free(h);
}

// SPDX-License-Identifier: Apache-2.0
#include "mirror.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sys/stat.h>
#include <unistd.h>

#include "build.pb-c.h"
#include "cli/core/cli.h"
#include "proto/base/buf.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/vec.h"

enum { BATCH = 8192, LISTINGS_BYTES = 1 << 30 };

/* A file, directory or symlink that differs from the client's, and must be fetched. */
struct job {
    const char *path;
    uint32_t mode;
    const uint8_t *hash;
    const uint8_t *old; /* hash of the directory that is there; NULL: nothing is there */
};

struct mirror {
    const struct mirror_source *source;
    struct file_tree old;
    struct arena arena;
    struct buf object;
    VEC(struct job) jobs; /* breadth first, so that each level takes one round trip */
};

static int compare_names(const Orlop__BuildEntry *a, const Orlop__BuildEntry *b) {
    int r =
        memcmp(a->name.data, b->name.data, a->name.len < b->name.len ? a->name.len : b->name.len);
    return r ? r : (a->name.len > b->name.len) - (a->name.len < b->name.len);
}

static bool is_valid_entry(const Orlop__BuildEntry *e) {
    size_t n = e->name.len;
    return n && n <= NAME_MAX && !memchr(e->name.data, '/', n) && !memchr(e->name.data, 0, n) &&
           (n > 2 || memcmp(e->name.data, "..", n) != 0) && e->hash.len == FILE_TREE_HASH &&
           (S_ISDIR(e->mode) || S_ISREG(e->mode) || S_ISLNK(e->mode));
}

/* The strict order excludes duplicates, such as a link and a directory of one name. */
static const Orlop__BuildListing *parse_listing(struct mirror *m, const void *data, size_t len) {
    const Orlop__BuildListing *l =
        arena_unpack(&m->arena, &orlop__build_listing__descriptor, data, len);
    for (size_t i = 0; l && i < l->n_entries; i++)
        if (!is_valid_entry(l->entries[i]) ||
            (i && compare_names(l->entries[i - 1], l->entries[i]) >= 0))
            return NULL;
    return l;
}

static char *path_of(const char *dir, const Orlop__BuildEntry *e) {
    return need(mem_printf("%s/%.*s", dir, (int) e->name.len, e->name.data));
}

static int remove_entry(const char *dir, const Orlop__BuildEntry *e) {
    auto_free char *path = path_of(dir, e);
    return fd_remove_tree(AT_FDCWD, path);
}

/* OLD may be NULL. */
static int update_entry(struct mirror *m, const char *dir, const Orlop__BuildEntry *old,
                        const Orlop__BuildEntry *new) {
    if (old && old->mode == new->mode && !memcmp(old->hash.data, new->hash.data, FILE_TREE_HASH))
        return 0;
    auto_free char *path = path_of(dir, new);
    bool keep = old && S_ISDIR(old->mode) && S_ISDIR(new->mode);
    const struct job j = {arena_strdup(&m->arena, path), new->mode, new->hash.data,
                          keep ? old->hash.data : NULL};
    int r = j.path ? vec_push(&m->jobs, j) : -E2BIG;
    return r < 0 || keep || !old ? r : remove_entry(dir, old);
}

static int update_directory(struct mirror *m, const struct job *j) {
    const struct file_object *o = j->old ? file_tree_find(&m->old, j->old) : NULL;
    const Orlop__BuildListing *old =
                                  o ? parse_listing(m, o->data, o->len) : parse_listing(m, "", 0),
                              *new = parse_listing(m, buf_str(&m->object), m->object.len);
    size_t i = 0;
    int r = 0;
    if (!old || !new) return -EPROTO;
    if ((!o && mkdir(j->path, 0700) < 0) || chmod(j->path, j->mode & 07777) < 0) return -errno;
    for (size_t k = 0; !r && k < new->n_entries; k++) {
        const Orlop__BuildEntry *e = new->entries[k];
        while (!r && i < old->n_entries && compare_names(old->entries[i], e) < 0)
            r = remove_entry(j->path, old->entries[i++]);
        bool exists = i < old->n_entries && compare_names(old->entries[i], e) == 0;
        if (!r) r = update_entry(m, j->path, exists ? old->entries[i++] : NULL, e);
    }
    while (!r && i < old->n_entries) r = remove_entry(j->path, old->entries[i++]);
    return r;
}

/* Writes the next object to FD or, if that is -1, to m->object. */
static int receive_object(struct mirror *m, int fd) {
    buf_reset(&m->object);
    for (;;) {
        ProtobufCBinaryData chunk = {0};
        int r = m->source->read(m->source->ctx, &chunk);
        if (r < 0 || !chunk.len) return r;
        r = fd < 0 ? buf_add(&m->object, chunk.data, chunk.len)
                   : fd_write_all(fd, chunk.data, chunk.len);
        if (r < 0) return r;
    }
}

static int receive_and_create_entry(struct mirror *m, const struct job *j) {
    auto_fd int fd =
        S_ISREG(j->mode) ? open(j->path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600) : -1;
    int r = S_ISREG(j->mode) && fd < 0 ? -errno : receive_object(m, fd);
    if (r < 0) return r;
    if (S_ISDIR(j->mode)) return update_directory(m, j);
    r = S_ISLNK(j->mode) ? symlink(buf_str(&m->object), j->path) : fchmod(fd, j->mode & 07777);
    return r < 0 ? -errno : 0;
}

static int fetch_changed_entries(struct mirror *m, struct err *err) {
    auto_free uint8_t *hashes = need(mem_array(BATCH, FILE_TREE_HASH));
    for (size_t next = 0; next < m->jobs.n;) {
        size_t n = m->jobs.n - next < BATCH ? m->jobs.n - next : BATCH;
        for (size_t i = 0; i < n; i++)
            memcpy(hashes + i * FILE_TREE_HASH, m->jobs.v[next + i].hash, FILE_TREE_HASH);
        int r = m->source->request(m->source->ctx, hashes, n);
        if (r < 0) return err_set(err, r, "cannot request the build context");
        while (n--) {
            const struct job j = m->jobs.v[next++];
            r = receive_and_create_entry(m, &j);
            if (r < 0)
                return err_set(err, r, "cannot store .%s of the build context",
                               j.path + strlen(m->jobs.v[0].path));
        }
    }
    return 0;
}

int mirror_update(const char *dir, const uint8_t root[static FILE_TREE_HASH],
                  const struct mirror_source *source, struct err *err) {
    struct mirror m = {.source = source};
    uint8_t old[FILE_TREE_HASH];
    file_tree_init(&m.old);
    arena_init(&m.arena, LISTINGS_BYTES);
    buf_init(&m.object, FILE_TREE_LISTING_MAX);
    bool usable = file_tree_scan(&m.old, dir, &(struct strv){0}, old, NULL) == 0;
    const struct job top = {dir, S_IFDIR | 0755, root, usable ? old : NULL};
    int r = usable ? 0 : fd_remove_tree(AT_FDCWD, dir);
    if (!usable || memcmp(old, root, sizeof old) != 0) ensure(vec_push(&m.jobs, top) == 0);
    r = r < 0 ? err_set(err, r, "cannot remove %s", dir) : fetch_changed_entries(&m, err);
    mem_free(m.jobs.v);
    buf_fini(&m.object);
    arena_fini(&m.arena);
    file_tree_fini(&m.old);
    return r;
}

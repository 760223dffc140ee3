// SPDX-License-Identifier: Apache-2.0
#include "dirscan.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"

enum { IDENTITY_MAX = 40 };

struct directory {
    int id;
    char *path;
    struct map listing; /* name -> struct stat */
};

struct listener {
    int (*each)(void *ctx, const struct dirwatch_event *e);
    void *ctx;
};

static void listing_fini(struct map *listing) {
    void *entry;
    for (size_t i = 0; map_next(listing, &i, NULL, &entry);) mem_free(entry);
    map_fini(listing);
}

static void directory_free(struct directory *d) {
    listing_fini(&d->listing);
    mem_free(d->path);
    mem_free(d);
}

static int identify(const char *path, char ret[static IDENTITY_MAX]) {
    struct stat st;
    if (stat(path, &st) < 0) return -errno;
    snprintf(ret, IDENTITY_MAX, "%jx:%jx", (uintmax_t) st.st_dev, (uintmax_t) st.st_ino);
    return 0;
}

static bool has_identity(const char *path, const char *identity) {
    char now[IDENTITY_MAX];
    return identify(path, now) == 0 && str_eq(now, identity);
}

static int add_entry(struct map *listing, const char *name, const struct stat *st) {
    struct stat *copy = mem_zalloc(sizeof *copy);
    if (!copy) return -ENOMEM;
    *copy = *st;
    int r = map_set(listing, name, copy);
    if (r < 0) mem_free(copy);
    return r;
}

static int read_listing(const char *path, struct map *ret) {
    DIR *d = opendir(path);
    if (!d) return -errno;
    int r = 0;
    for (struct dirent *e; r == 0 && (e = readdir(d));) {
        struct stat st;
        /* A concurrent rename can make readdir return a name twice. */
        bool skip = str_eq(e->d_name, ".") || str_eq(e->d_name, "..") || map_get(ret, e->d_name);
        if (!skip && fstatat(dirfd(d), e->d_name, &st, AT_SYMLINK_NOFOLLOW) == 0)
            r = add_entry(ret, e->d_name, &st);
    }
    closedir(d);
    if (r < 0) listing_fini(ret);
    return r;
}

int dirscan_add(struct dirscan *s, const char *dir) {
    char identity[IDENTITY_MAX];
    int r = identify(dir, identity);
    if (r < 0) return r;
    struct directory *known = map_get(&s->directories, identity);
    if (known && has_identity(known->path, identity)) return known->id;

    /* The directory is new, or has moved. */
    struct directory *d = mem_zalloc(sizeof *d);
    if (!d) return -ENOMEM;
    d->path = mem_strdup(dir);
    r = d->path ? read_listing(dir, &d->listing) : -ENOMEM;
    if (r == 0) r = map_set(&s->directories, identity, d);
    if (r < 0) {
        directory_free(d);
        return r;
    }
    d->id = known ? known->id : ++s->last_id;
    if (known) directory_free(known);
    return d->id;
}

static bool is_same_file(const struct stat *a, const struct stat *b) {
    return a && b && a->st_ino == b->st_ino && (a->st_mode & S_IFMT) == (b->st_mode & S_IFMT);
}

/* The status change time also covers the mode, and a writer that restores the modification time. */
static bool was_modified(const struct stat *before, const struct stat *now) {
    return before->st_size != now->st_size || before->st_ctim.tv_sec != now->st_ctim.tv_sec ||
           before->st_ctim.tv_nsec != now->st_ctim.tv_nsec;
}

/* A replaced entry is removed, then added. A subdirectory reports its own changes. */
static int report_differences(int id, const struct map *before, const struct map *now,
                              struct listener to) {
    struct dirwatch_event e;
    const char *name;
    void *value;
    int r = 0;
    for (size_t i = 0; r >= 0 && map_next(before, &i, &name, &value);) {
        const struct stat *st = value;
        e = (struct dirwatch_event){
            .id = id, .name = name, .is_dir = S_ISDIR(st->st_mode), .removed = true};
        if (!is_same_file(st, map_get(now, name))) r = to.each(to.ctx, &e);
    }
    for (size_t i = 0; r >= 0 && map_next(now, &i, &name, &value);) {
        const struct stat *st = value, *old = map_get(before, name);
        e = (struct dirwatch_event){.id = id,
                                    .name = name,
                                    .is_dir = S_ISDIR(st->st_mode),
                                    .added = !is_same_file(old, st)};
        if (e.added || (!e.is_dir && was_modified(old, st))) r = to.each(to.ctx, &e);
    }
    return r;
}

static int compare_directory(struct dirscan *s, const char *identity, struct listener to) {
    struct directory *d = map_get(&s->directories, identity);
    struct map before = d->listing, now = {0};
    int r = read_listing(d->path, &now);
    if (r < 0) return r == -ENOMEM ? r : 0; /* the next comparison retries */

    /* The listener may add this directory again under another path, which frees D. */
    d->listing = (struct map){0};
    r = report_differences(d->id, &before, &now, to);
    listing_fini(&before);
    d = map_get(&s->directories, identity);
    listing_fini(&d->listing);
    d->listing = now;
    return r;
}

int dirscan_compare(struct dirscan *s, int (*each)(void *ctx, const struct dirwatch_event *e),
                    void *ctx) {
    auto_strv struct strv identities = {0}; /* a copy, because EACH may add directories */
    const char *identity;
    void *d;
    for (size_t i = 0; map_next(&s->directories, &i, &identity, &d);) {
        if (!has_identity(((struct directory *) d)->path, identity))
            directory_free(map_del(&s->directories, identity));
        else if (strv_add(&identities, identity) < 0)
            return -ENOMEM;
    }

    int r = 0;
    for (size_t i = 0; r >= 0 && i < identities.n; i++)
        r = compare_directory(s, identities.v[i], (struct listener){each, ctx});
    return r;
}

void dirscan_fini(struct dirscan *s) {
    void *d;
    for (size_t i = 0; map_next(&s->directories, &i, NULL, &d);) directory_free(d);
    map_fini(&s->directories);
}

// SPDX-License-Identifier: Apache-2.0
#include "runtime/image/partial.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "runtime/image/digest.h"
#include "runtime/image/image.h"

enum {
    DAY_S = 86400,
    PART_NAME_MAX = IMAGE_HEX_MAX + IMAGE_SOURCE_MAX,
    TENANT_DIGITS = 8, /* the prefix that a tenant's sources share */
};

int image__partial_source_hash(const char *tenant, const char *registry,
                               char ret[static IMAGE_SOURCE_MAX]) {
    char hex[IMAGE_HEX_MAX];
    auto_free char *text = mem_printf("%s %s", tenant, registry);
    int r = text ? image__hash_bytes(text, strlen(text), hex) : -ENOMEM;
    if (r == 0) (void) snprintf(ret, IMAGE_SOURCE_MAX, "%.*s", IMAGE_SOURCE_MAX - 1, hex);
    if (r == 0 && *tenant) r = image__hash_bytes(tenant, strlen(tenant), hex);
    if (r == 0) memcpy(ret, hex, TENANT_DIGITS);
    return r;
}

static const char *partial_file_name(struct image_part p, char buf[static PART_NAME_MAX]) {
    (void) snprintf(buf, PART_NAME_MAX, "%s.%s", p.hex, p.source);
    return buf;
}

static int open_partials_dir(const struct image_store *s) {
    int fd = openat(s->tmp, IMAGE_PARTS_NAME, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    return fd < 0 ? -errno : fd;
}

/* Also removes the directory if it is now empty. */
static void remove_partial_file(const struct image_store *s, const char *name) {
    auto_fd int dir = open_partials_dir(s);
    if (dir >= 0) (void) unlinkat(dir, name, 0); /* on failure, the file expires later */
    (void) unlinkat(s->tmp, IMAGE_PARTS_NAME, AT_REMOVEDIR);
}

static int open_partial_file(const struct image_store *s, const char *name) {
    if (mkdirat(s->tmp, IMAGE_PARTS_NAME, 0700) < 0 && errno != EEXIST) return -errno;
    auto_fd int dir = open_partials_dir(s);
    if (dir < 0) return dir;
    int fd = openat(dir, name, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    return fd < 0 ? -errno : fd;
}

int image__partial_acquire(struct image_store *s, struct image_part p, int *ret_fd,
                           struct err *err) {
    char buf[PART_NAME_MAX];
    const char *name = partial_file_name(p, buf);
    pthread_mutex_lock(&s->mutex);
    int r = strv_has(&s->loading, name) ? -EBUSY : strv_add(&s->loading, name);
    int fd = r < 0 ? r : open_partial_file(s, name);
    if (r == 0 && fd < 0) mem_free(str_writable(s->loading.v[--s->loading.n]));
    if (r == 0 && fd < 0) s->loading.v[s->loading.n] = NULL;
    pthread_mutex_unlock(&s->mutex);
    if (fd == -EBUSY) return fd; /* the caller waits */
    if (fd < 0) return err_set(err, fd, "cannot make a file in the image store");
    *ret_fd = fd;
    return 0;
}

void image__partial_release(struct image_store *s, struct image_part p, int *fd, bool keep) {
    char buf[PART_NAME_MAX];
    const char *name = partial_file_name(p, buf);
    struct strv *l = &s->loading;
    struct stat st;
    size_t i = 0;
    pthread_mutex_lock(&s->mutex);
    while (i < l->n && !str_eq(l->v[i], name)) i++;
    ensure(i < l->n);
    mem_free(str_writable(l->v[i]));
    l->v[i] = l->v[--l->n];
    l->v[l->n] = NULL;
    if (!keep || (fstat(*fd, &st) == 0 && st.st_size == 0)) remove_partial_file(s, name);
    pthread_mutex_unlock(&s->mutex);
    fd_close(fd);
}

void image__partial_remove_if_idle(struct image_store *s, struct image_part p) {
    char buf[PART_NAME_MAX];
    const char *name = partial_file_name(p, buf);
    pthread_mutex_lock(&s->mutex);
    if (!strv_has(&s->loading, name)) remove_partial_file(s, name);
    pthread_mutex_unlock(&s->mutex);
}

/* Removes the partial downloads that are not in progress and match SHOULD_REMOVE. */
static void remove_matching_partials(struct image_store *s,
                                     bool (*should_remove)(void *ctx, int dir, const char *name),
                                     void *ctx) {
    auto_fd int dir = open_partials_dir(s);
    auto_dir DIR *d = dir < 0 ? NULL : fd_entries(dir);
    if (!d) return; /* no partial downloads */
    pthread_mutex_lock(&s->mutex);
    for (struct dirent *e; (e = fd_next_entry(d)) != NULL;) {
        if (strv_has(&s->loading, e->d_name)) continue;
        if (should_remove(ctx, dir, e->d_name)) (void) unlinkat(dir, e->d_name, 0);
    }
    (void) unlinkat(s->tmp, IMAGE_PARTS_NAME, AT_REMOVEDIR);
    pthread_mutex_unlock(&s->mutex);
}

static bool is_expired(void *, int dir, const char *name) {
    struct stat st;
    return fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) == 0 &&
           clock_unix_ms() / 1000 - st.st_mtime > (int64_t) IMAGE_PARTS_DAYS * DAY_S;
}

static bool count_and_remove(void *freed_bytes, int dir, const char *name) {
    struct stat st;
    if (fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) == 0 && st.st_nlink == 1)
        *(uint64_t *) freed_bytes += (uint64_t) st.st_blocks * 512;
    return true;
}

void image__partials_remove_expired(struct image_store *s) {
    remove_matching_partials(s, is_expired, NULL);
}

uint64_t image_store_remove_partials(struct image_store *s) {
    uint64_t freed_bytes = 0;
    remove_matching_partials(s, count_and_remove, &freed_bytes);
    return freed_bytes;
}

struct leaving {
    const char *source;
    bool (*wanted)(void *ctx, const char *name, uint64_t bytes);
    void *ctx;
};

static bool is_unneeded_tenant_partial(void *ctx, int dir, const char *name) {
    const struct leaving *l = ctx;
    const char *dot = strchr(name, '.');
    struct stat st;
    if (!dot || strncmp(dot + 1, l->source, TENANT_DIGITS) != 0) return false;
    return !str_eq(dot + 1, l->source) || fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) < 0 ||
           !l->wanted(l->ctx, name, (uint64_t) st.st_size);
}

void image__partials_prune_tenant(struct image_store *s, const char *source,
                                  bool (*wanted)(void *ctx, const char *name, uint64_t bytes),
                                  void *ctx) {
    remove_matching_partials(s, is_unneeded_tenant_partial, &(struct leaving){source, wanted, ctx});
}

// SPDX-License-Identifier: Apache-2.0
#include "runtime/image/quota.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/map.h"
#include "proto/base/mem.h"
#include "runtime/image/alias.h"
#include "runtime/image/commit.h"
#include "runtime/image/users.h"

enum { PREFIX_LEN = sizeof "sha256:" - 1, MARK_MAX = IMAGE_TENANT_XATTR_MAX };

static const char mark[] = IMAGE_TENANT_XATTR;
static const char released_mark[] = "@"; /* the tenant that pulled the image has released it */

static bool has_byte_quota(const struct image_quota *share) {
    return share->tenant && share->bytes && share->bytes != UINT64_MAX;
}

/* --- which images are the tenant's ----------------------------------------------------------- */

struct own {
    char digest[IMAGE_DIGEST_MAX];
    bool brought, taken, as_disk; /* pulled, used, used as a micro-VM disk by this tenant */
    bool in_use;
    struct timespec used; /* last use: the config's mtime (query.c) */
};

static bool read_tenant_xattr(const struct image_store *s, const char *hex,
                              char ret[static MARK_MAX]) {
    auto_fd int fd = openat(s->blobs, hex, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    ssize_t n = fd < 0 ? -1 : fgetxattr(fd, mark, ret, MARK_MAX - 1);
    if (n >= 0) ret[n] = 0;
    return n >= 0;
}

/* A NULL TENANT matches any tenant xattr. */
static bool has_tenant_xattr(const struct image_store *s, const char *hex, const char *tenant) {
    char owner[MARK_MAX];
    return read_tenant_xattr(s, hex, owner) && (!tenant || str_eq(owner, tenant));
}

/* Whether entry I is the first one of its image, and that image has no tag. */
static bool is_first_entry_of_untagged(const struct image_index *x, size_t i) {
    for (size_t k = 0; k < x->n; k++) {
        bool named = image__is_shared_name(x->v[k].name);
        if ((named || k < i) && str_eq(x->v[k].hex, x->v[i].hex)) return false;
    }
    return true;
}

static struct timespec last_use(struct image_store *s, const char *hex) {
    struct image_manifest m = {0};
    struct stat st;
    bool known = image__store_manifest(s, hex, &m, NULL) == 0 &&
                 fstatat(s->blobs, m.config.hex, &st, AT_SYMLINK_NOFOLLOW) == 0;
    image__manifest_fini(&m);
    return known ? st.st_mtim : (struct timespec){0};
}

/* Images in use come first, then the most recently used. */
static int by_retention_priority(const void *left, const void *right) {
    const struct own *a = left, *b = right;
    if (a->in_use != b->in_use) return a->in_use ? -1 : 1;
    if (a->used.tv_sec != b->used.tv_sec) return a->used.tv_sec > b->used.tv_sec ? -1 : 1;
    return (a->used.tv_nsec < b->used.tv_nsec) - (a->used.tv_nsec > b->used.tv_nsec);
}

/* Whether the image HEX is stored, has no tag, and was pulled for a tenant. */
static bool is_tenant_image(struct image_store *s, const char *hex) {
    pthread_mutex_lock(&s->mutex);
    const struct image_entry *e = image__index_by_hex(&s->index, hex);
    bool unnamed = e && is_first_entry_of_untagged(&s->index, (size_t) (e - s->index.v));
    pthread_mutex_unlock(&s->mutex);
    return unnamed && has_tenant_xattr(s, hex, NULL);
}

static struct own tenant_use_of_image(struct image_store *s, const char *hex, const char *tenant) {
    struct own o = {.brought = has_tenant_xattr(s, hex, tenant)};
    (void) snprintf(o.digest, sizeof o.digest, "sha256:%s", hex);
    pthread_mutex_lock(&s->mutex);
    const struct image_user *u = image__find_tenant_use(s, hex, tenant);
    o.taken = u != NULL;
    o.as_disk = u && u->as_disk;
    pthread_mutex_unlock(&s->mutex);
    return o;
}

static int copy_index(struct image_store *s, struct image_index *ret) {
    pthread_mutex_lock(&s->mutex);
    int r = image__index_copy(&s->index, ret);
    pthread_mutex_unlock(&s->mutex);
    return r;
}

/* Whether TENANT, which ends with "@", has imported the image HEX and still has a name for it. */
static bool is_tagged_by_tenant(const struct image_index *x, const char *hex, const char *tenant) {
    const size_t n = strlen(tenant) - 1;
    for (size_t i = 0; i < x->n; i++) {
        const char *name = x->v[i].name;
        if (!name || !image_name_is_of_tenant(name) || !str_eq(x->v[i].hex, hex)) continue;
        const char *tag = strrchr(name, ':') + 1;
        if (strncmp(tag, tenant, n) == 0 && tag[n] == '.') return true;
    }
    return false;
}

/* Lists the images that are charged to TENANT. IN_USE may be NULL. The caller frees *RET. */
static int list_charged_images(struct image_store *s, const char *tenant, const struct strv *in_use,
                               struct own **ret, size_t *ret_n) {
    struct image_index x = {0};
    struct map used = {0};
    size_t n = 0;
    int r = copy_index(s, &x);
    if (r == 0 && in_use) r = image__set_add(&used, in_use->v, in_use->n);
    struct own *v = r < 0 ? NULL : mem_array(x.n + 1, sizeof *v);
    for (size_t i = 0; v && i < x.n; i++) {
        struct own o = tenant_use_of_image(s, x.v[i].hex, tenant);
        const bool named =
            is_tagged_by_tenant(&x, x.v[i].hex, tenant); /* a tag prevents eviction */
        bool counts = named || o.brought || (o.taken && has_tenant_xattr(s, x.v[i].hex, NULL));
        if (!counts || !is_first_entry_of_untagged(&x, i)) continue;
        o.in_use = named || map_get(&used, o.digest) != NULL;
        o.used = last_use(s, x.v[i].hex);
        v[n++] = o;
    }
    map_fini(&used);
    image__index_fini(&x);
    if (!v) return -ENOMEM;
    qsort(v, n, sizeof *v, by_retention_priority);
    *ret = v;
    *ret_n = n;
    return 0;
}

static int append_layer_digest_pairs(struct image_store *s, const struct own *o, struct strv *ret) {
    struct image_manifest m = {0};
    struct image_config_doc c = {0};
    int r = image__store_config(s, o->digest + PREFIX_LEN, &m, &c, NULL, NULL);
    if (r < 0) return r == -ENOMEM ? r : 0; /* removed meanwhile, or damaged */
    for (size_t i = 0; r == 0 && i < m.n_layers && i < c.diff_ids.n; i++) {
        char pair[2 * IMAGE_HEX_MAX];
        (void) snprintf(pair, sizeof pair, "%s/%s", m.layers[i].hex, c.diff_ids.v[i] + PREFIX_LEN);
        r = strv_add(ret, pair);
    }
    image__manifest_fini(&m);
    image__config_doc_fini(&c);
    return r;
}

int image__quota_list_pulled_layers(struct image_store *s, const struct image_quota *share,
                                    struct strv *ret) {
    auto_free struct own *v = NULL;
    size_t n = 0;
    int r = list_charged_images(s, share->tenant, NULL, &v, &n);
    for (size_t i = 0; r == 0 && i < n; i++)
        if (v[i].brought) r = append_layer_digest_pairs(s, &v[i], ret);
    return r;
}

/* --- measuring ------------------------------------------------------------------------------- */

/* Sums the disk usage of images. A blob, layer or disk that several images share counts once. */
struct scale {
    struct map seen;
    uint64_t bytes;
    const struct map *known; /* layer sizes from the last measurement; may be NULL */
    struct map *noted;       /* with KNOWN: receives this measurement's sizes */
};

static void free_size_map(struct map *m) {
    void *bytes;
    for (size_t i = 0; map_next(m, &i, NULL, &bytes);) mem_free(bytes);
    map_fini(m);
}

static int record_size(struct map *m, const char *key, uint64_t bytes) {
    uint64_t *copy = mem_alloc(sizeof *copy);
    if (copy) *copy = bytes;
    if (copy && map_set(m, key, copy) == 0) return 0;
    mem_free(copy);
    return -ENOMEM;
}

/* Layers are content-addressed, so a cached size stays valid. */
static int measure_layer(struct scale *w, int dir, const char *hex) {
    const uint64_t *noted = w->known ? map_get(w->noted, hex) : NULL,
                   *known = w->known && !noted ? map_get(w->known, hex) : noted;
    int layer_fd = known ? -1 : openat(dir, hex, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (!known && layer_fd < 0) return 0;
    uint64_t bytes = known ? *known : image__tree_bytes(layer_fd, IMAGE_ENTRY_BYTES);
    w->bytes += bytes;
    return w->known && !noted ? record_size(w->noted, hex, bytes) : 0;
}

static int measure_entry(struct scale *w, int dir, const char *hex) {
    char key[IMAGE_HEX_MAX + 16];
    struct stat st;
    (void) snprintf(key, sizeof key, "%d/%s", dir, hex);
    if (map_get(&w->seen, key) || fstatat(dir, hex, &st, AT_SYMLINK_NOFOLLOW) < 0) return 0;
    w->bytes += (uint64_t) st.st_blocks * 512;
    int r = S_ISDIR(st.st_mode) ? measure_layer(w, dir, hex) : 0;
    return r < 0 ? r : map_set(&w->seen, key, w);
}

/* Adds the image's blobs, unpacked layers and micro-VM disk. Another tenant may have built the
 * disk, so it is not charged to one that runs the image only in containers. */
static int measure_image(struct image_store *s, struct scale *w, const struct own *o) {
    const char *hex = o->digest + PREFIX_LEN;
    struct image_manifest m = {0};
    struct image_config_doc c = {0};
    int r = image__store_config(s, hex, &m, &c, NULL, NULL);
    if (r < 0) return r == -ENOMEM ? r : 0; /* removed meanwhile, or damaged */
    r = measure_entry(w, s->blobs, hex);
    if (r == 0) r = measure_entry(w, s->blobs, m.config.hex);
    if (r == 0 && (o->as_disk || (o->brought && !o->in_use))) r = measure_entry(w, s->disks, hex);
    for (size_t i = 0; r == 0 && i < m.n_layers; i++)
        r = measure_entry(w, s->blobs, m.layers[i].hex);
    for (size_t i = 0; r == 0 && i < c.diff_ids.n; i++)
        r = measure_entry(w, s->layers, c.diff_ids.v[i] + PREFIX_LEN);
    image__manifest_fini(&m);
    image__config_doc_fini(&c);
    return r;
}

/* ALL: "<tenant>@" -> struct strv. */
static int add_to_tenant(struct map *all, const char *tenant, const char *hex) {
    struct strv *v = map_get(all, tenant);
    if (!v && (!(v = mem_zalloc(sizeof *v)) || map_set(all, tenant, v) < 0)) {
        mem_free(v);
        return -ENOMEM;
    }
    return strv_add(v, hex);
}

/* Adds entry I of X to each tenant that is charged for it. */
static int add_image_to_charged_tenants(struct image_store *s, const struct image_index *x,
                                        size_t i, struct map *all) {
    const char *hex = x->v[i].hex, *tenant;
    char owner[MARK_MAX];
    if (!read_tenant_xattr(s, hex, owner) || !is_first_entry_of_untagged(x, i)) return 0;
    int r = str_eq(owner, released_mark) ? 0 : add_to_tenant(all, owner, hex);
    pthread_mutex_lock(&s->mutex);
    const struct map *users = image__tenants_using(s, hex);
    for (size_t k = 0; r == 0 && users && map_next(users, &k, &tenant, NULL);)
        if (!str_eq(tenant, owner)) r = add_to_tenant(all, tenant, hex);
    pthread_mutex_unlock(&s->mutex);
    return r;
}

int image_tenant_usage_measure(struct image_store *s, struct image_taken *use) {
    struct image_index x = {0};
    struct image_taken now = {0};
    struct map all = {0};
    const char *tenant;
    void *value;
    int r = copy_index(s, &x);
    for (size_t i = 0; r == 0 && i < x.n; i++) r = add_image_to_charged_tenants(s, &x, i, &all);
    for (size_t i = 0; map_next(&all, &i, &tenant, &value);) {
        struct scale w = {.known = &use->layers, .noted = &now.layers};
        struct strv *hexes = value;
        for (size_t k = 0; r == 0 && k < hexes->n; k++) {
            const struct own o = tenant_use_of_image(s, hexes->v[k], tenant);
            r = measure_image(s, &w, &o);
        }
        if (r == 0) r = record_size(&now.tenants, tenant, w.bytes);
        map_fini(&w.seen);
        strv_fini(hexes);
        mem_free(hexes);
    }
    map_fini(&all);
    image__index_fini(&x);
    image_tenant_usage_fini(r < 0 ? &now : use);
    if (r == 0) *use = now;
    return r;
}

void image_tenant_usage_fini(struct image_taken *use) {
    free_size_map(&use->tenants);
    free_size_map(&use->layers);
}

uint64_t image_tenant_usage_generation(const struct image_store *s) {
    return s->changes;
}

/* --- limits ---------------------------------------------------------------------------------- */

int image__quota_exceeded_error(const struct image_quota *share, uint64_t room, struct err *err) {
    return err_say(err, -EDQUOT,
                   "the image would exceed the disk quota of tenant %.*s: its images may take %llu "
                   "MiB on a node, compressed plus unpacked; %llu MiB are taken by those in use",
                   (int) strcspn(share->tenant, "@"), share->tenant,
                   (unsigned long long) (share->bytes >> 20),
                   (unsigned long long) ((share->bytes - room) >> 20));
}

static int eviction_pending_error(struct err *err) {
    return err_say(err, -EAGAIN, "the tenant's unused images must be evicted first: try again");
}

static int too_many_images_error(const struct image_store *s, const struct image_quota *share,
                                 struct err *err) {
    return err_say(err, -EDQUOT, "tenant %.*s may use no more than %zu images on this node",
                   (int) strcspn(share->tenant, "@"), share->tenant, s->limits.tenant_images);
}

static int check_node_image_limit(struct image_store *s, struct err *err) {
    pthread_mutex_lock(&s->mutex);
    bool full = s->index.n >= s->limits.tenants_index;
    pthread_mutex_unlock(&s->mutex);
    return full ? err_say(err, -ENOSPC, "this node has too many images to take one for a tenant")
                : 0;
}

/* V must be sorted with the images in use first. */
static int check_image_count(const struct image_store *s, const struct image_quota *share,
                             const struct own *v, size_t n, struct err *err) {
    const size_t limit = s->limits.tenant_images;
    if (n < limit) return 0;
    return v[limit - 1].in_use ? too_many_images_error(s, share, err) : eviction_pending_error(err);
}

int image__quota_remaining_bytes(struct image_store *s, const struct image_quota *share,
                                 uint64_t *ret, struct err *err) {
    auto_free struct own *v = NULL;
    struct scale w = {0};
    size_t n = 0;
    *ret = 0;
    if (!share->tenant) return 0;
    if (list_charged_images(s, share->tenant, share->in_use, &v, &n) < 0)
        return err_set(err, -ENOMEM, "cannot list the tenant's images");
    int r = check_image_count(s, share, v, n, err);
    if (r == 0) r = check_node_image_limit(s, err);
    if (r < 0 || !has_byte_quota(share)) return r;
    uint64_t used = 0;
    for (size_t i = 0; r == 0 && i < n; i++) {
        r = measure_image(s, &w, &v[i]);
        if (v[i].in_use) used = w.bytes; /* images in use come first */
    }
    map_fini(&w.seen);
    if (r < 0) return err_set(err, r, "cannot measure the tenant's images");
    if (used >= share->bytes) return image__quota_exceeded_error(share, 0, err);
    /* Also bound the unused images, which may be in use again before they are evicted. The factor
     * of 2 allows for an eviction that is still pending from the last pull. */
    if (w.bytes / 2 > share->bytes) return eviction_pending_error(err);
    *ret = share->bytes - used;
    return 0;
}

int image__quota_max_vm_disk_bytes(struct image_store *s, const char *hex, uint64_t *ret) {
    enum { SLACK_BYTES = 64 << 20 }; /* file system metadata */
    struct own o = {0};
    struct scale w = {0};
    *ret = 0;
    if (!is_tenant_image(s, hex)) return 0;
    (void) snprintf(o.digest, sizeof o.digest, "sha256:%s", hex);
    int r = measure_image(s, &w, &o);
    map_fini(&w.seen);
    if (r == 0) *ret = 2 * w.bytes + SLACK_BYTES;
    return r;
}

/* FD is the disk of O. A held image counts as used, because its holder may be about to open the
 * disk. */
static bool disk_is_used(struct image_store *s, const struct own *o, int fd) {
    pthread_mutex_lock(&s->mutex);
    bool held = strv_has(&s->held, o->digest);
    pthread_mutex_unlock(&s->mutex);
    if (held || flock(fd, LOCK_EX | LOCK_NB) < 0) return true;
    (void) flock(fd, LOCK_UN); /* immediately, or a micro-VM's own lock would fail */
    return false;
}

int image__quota_evict_vm_disks(struct image_store *s, const struct image_quota *share,
                                const char *hex, struct err *err) {
    auto_free struct own *v = NULL;
    struct scale w = {0};
    uint64_t used = 0;
    size_t n = 0;
    if (!has_byte_quota(share) || !is_tenant_image(s, hex)) return 0;
    int r = list_charged_images(s, share->tenant, NULL, &v, &n);
    for (size_t i = 0; r == 0 && i < n; i++) r = measure_image(s, &w, &v[i]);
    map_fini(&w.seen);
    if (r < 0) return err_set(err, r, "cannot measure the tenant's images");
    while (n-- > 0) {
        const char *other = v[n].digest + PREFIX_LEN;
        struct stat st;
        if (!v[n].brought && !v[n].as_disk) continue;
        auto_fd int fd = openat(s->disks, other, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
        if (fd < 0 || fstat(fd, &st) < 0 || str_eq(other, hex)) continue;
        uint64_t bytes = (uint64_t) st.st_blocks * 512;
        if (disk_is_used(s, &v[n], fd)) {
            used += v[n].as_disk ? bytes : 0;
        } else if (w.bytes > share->bytes && unlinkat(s->disks, other, 0) == 0) {
            w.bytes -= bytes < w.bytes ? bytes : w.bytes;
            s->changes++;
        }
    }
    return used < share->bytes ? 0 : image__quota_exceeded_error(share, 0, err);
}

bool image__quota_uses_vm_disk(struct image_store *s, const struct image_quota *share,
                               const char *hex) {
    return tenant_use_of_image(s, hex, share->tenant).as_disk;
}

/* --- charging and releasing ------------------------------------------------------------------ */

/* Checks that DIGESTS fit in the quota together with the images that the tenant already uses. */
static int check_images_fit_quota(struct image_store *s, const struct image_quota *share,
                                  const struct strv *digests, struct err *err) {
    auto_free struct own *v = NULL;
    struct scale w = {0};
    size_t n = 0, taken = 0;
    int r = list_charged_images(s, share->tenant, NULL, &v, &n);
    for (size_t i = 0; r == 0 && i < n; i++) {
        v[i].in_use = v[i].taken;
        taken += v[i].taken;
        if (v[i].taken && has_byte_quota(share)) r = measure_image(s, &w, &v[i]);
    }
    const uint64_t room = w.bytes < share->bytes ? share->bytes - w.bytes : 0;
    for (size_t i = 0; r == 0 && i < digests->n && w.bytes <= share->bytes; i++) {
        const char *hex = digests->v[i] + PREFIX_LEN;
        struct own o = tenant_use_of_image(s, hex, share->tenant);
        if (o.taken || !is_tenant_image(s, hex)) continue;
        o.in_use = true;
        taken++;
        if (has_byte_quota(share)) r = measure_image(s, &w, &o);
    }
    map_fini(&w.seen);
    if (r < 0) return err_set(err, r, "cannot measure the tenant's images");
    if (w.bytes > share->bytes) return image__quota_exceeded_error(share, room, err);
    return taken > s->limits.tenant_images ? too_many_images_error(s, share, err) : 0;
}

static int record_tenant_use(struct image_store *s, const char *tenant, const char *digest,
                             bool as_disk) {
    pthread_mutex_lock(&s->mutex);
    int r = image__add_tenant_use(s, digest + PREFIX_LEN, tenant, as_disk);
    pthread_mutex_unlock(&s->mutex);
    return r;
}

int image_quota_charge(struct image_store *s, const struct image_quota *share,
                       const struct strv *digests, bool force, struct err *err) {
    bool of_others = false;
    for (size_t i = 0; !force && !of_others && i < digests->n; i++) {
        const char *hex = digests->v[i] + PREFIX_LEN;
        const struct own o = tenant_use_of_image(s, hex, share->tenant);
        of_others = !o.brought && !o.taken && is_tenant_image(s, hex);
    }
    int r = of_others ? check_images_fit_quota(s, share, digests, err) : 0;
    for (size_t i = 0; r == 0 && i < digests->n; i++) {
        r = record_tenant_use(s, share->tenant, digests->v[i], false);
        if (r == -ENOENT)
            r = err_say(err, -EAGAIN, "image %s has just been removed", digests->v[i]);
        else if (r < 0)
            (void) err_set(err, r, "cannot record the use of the image");
    }
    return r;
}

void image__quota_try_charge(struct image_store *s, const struct image_quota *share,
                             const char *digest) {
    (void) image_quota_charge(s, share, &(struct strv){.v = &digest, .n = 1}, false, NULL);
}

int image_quota_restore_tenant_use(struct image_store *s, const char *tenant, const char *digest,
                                   bool as_disk) {
    int r = str_starts(digest, "sha256:") ? record_tenant_use(s, tenant, digest, as_disk) : 0;
    return r == -ENOENT ? 0 : r;
}

int image_quota_list_over_quota(struct image_store *s, const struct image_quota *share,
                                struct strv *ret) {
    auto_free struct own *v = NULL;
    struct scale w = {0};
    size_t n = 0;
    bool full = false;
    int r = list_charged_images(s, share->tenant, share->in_use, &v, &n);
    for (size_t i = 0; r == 0 && i < n; i++) {
        if (!v[i].brought && !v[i].in_use) continue; /* released in any case */
        if (!full && has_byte_quota(share)) r = measure_image(s, &w, &v[i]);
        full |= i >= IMAGE_SHARE_IMAGES_MAX || w.bytes > share->bytes; /* 0 without a limit */
        if (r == 0 && full && !v[i].in_use) r = strv_add(ret, v[i].digest);
    }
    map_fini(&w.seen);
    return r;
}

/* Call when no task of the tenant refers to O. EXCESS means that O is beyond its quota. */
static void release_image(struct image_store *s, const char *tenant, uint64_t takes,
                          const struct own *o, bool excess) {
    const char *hex = o->digest + PREFIX_LEN;
    pthread_mutex_lock(&s->mutex);
    const struct image_user *u = image__find_tenant_use(s, hex, tenant);
    bool again = u && u->taken > takes;
    bool disk_is_left = !again && image__drop_tenant_use(s, hex, tenant);
    pthread_mutex_unlock(&s->mutex);
    if (!again && excess && o->brought) {
        auto_fd int fd = openat(s->blobs, hex, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
        /* If this fails, the image stays charged to the tenant, whose next pull is then
         * rejected. */
        (void) fsetxattr(fd, mark, released_mark, sizeof released_mark - 1, XATTR_REPLACE);
        s->changes++;
    }
    if (!disk_is_left || (o->brought && !excess) || !is_tenant_image(s, hex)) return;
    auto_fd int disk = openat(s->disks, hex, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    if (disk >= 0 && !disk_is_used(s, o, disk)) (void) unlinkat(s->disks, hex, 0);
}

static bool is_unowned(struct image_store *s, const char *hex) {
    pthread_mutex_lock(&s->mutex);
    bool has_users = image__tenants_using(s, hex) != NULL;
    pthread_mutex_unlock(&s->mutex);
    return !has_users && has_tenant_xattr(s, hex, released_mark) && is_tenant_image(s, hex);
}

int image_quota_release(struct image_store *s, const struct image_quota *share, uint64_t takes,
                        const struct strv *excess, const struct strv *started, struct strv *ret) {
    struct image_index x = {0};
    struct map used = {0}, beyond = {0}, kept = {0};
    int r = copy_index(s, &x);
    if (r == 0) r = image__set_add(&used, share->in_use->v, share->in_use->n);
    if (r == 0) r = image__set_add(&beyond, excess->v, excess->n);
    if (r == 0) r = image__set_add(&kept, started->v, started->n);
    for (size_t i = 0; r == 0 && i < x.n; i++) {
        const struct own o = tenant_use_of_image(s, x.v[i].hex, share->tenant);
        if (!map_get(&used, o.digest))
            release_image(s, share->tenant, takes, &o, map_get(&beyond, o.digest) != NULL);
        if (!map_get(&kept, o.digest) && is_unowned(s, x.v[i].hex)) r = strv_add(ret, o.digest);
    }
    map_fini(&used);
    map_fini(&beyond);
    map_fini(&kept);
    image__index_fini(&x);
    return r;
}

/* --- marks ----------------------------------------------------------------------------------- */

/* Runs before the commit, so that a crash cannot leave an image without its tenant xattr. */
static int set_tenant_xattr(struct image_stage *g, const char *hex, const char *tenant,
                            struct err *err) {
    auto_fd int fd = image__stage_blob(g, hex);
    int r = fd < 0 ? fd : fsetxattr(fd, mark, tenant, strlen(tenant), 0) < 0 ? -errno : 0;
    return r < 0 ? err_set(err, r, "cannot record the image's tenant") : 0;
}

static void remove_xattr(int dir, const char *hex, const char *name) {
    auto_fd int fd = openat(dir, hex, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    if (fd >= 0) (void) fremovexattr(fd, name); /* most files lack the xattr */
}

void image__quota_make_shared(struct image_store *s, const char *hex) {
    struct image_manifest m = {0};
    struct image_config_doc c = {0};
    remove_xattr(s->blobs, hex, mark);
    s->changes++;
    remove_xattr(s->blobs, hex, IMAGE_PRIVATE_XATTR);
    if (image__store_config(s, hex, &m, &c, NULL, NULL) < 0) return;
    remove_xattr(s->blobs, m.config.hex, IMAGE_PRIVATE_XATTR);
    for (size_t i = 0; i < m.n_layers; i++)
        remove_xattr(s->blobs, m.layers[i].hex, IMAGE_PRIVATE_XATTR);
    for (size_t i = 0; i < c.diff_ids.n; i++)
        remove_xattr(s->layers, c.diff_ids.v[i] + PREFIX_LEN, IMAGE_PRIVATE_XATTR);
    image__manifest_fini(&m);
    image__config_doc_fini(&c);
}

int image__quota_commit_import(struct image_stage *g, const struct image_quota *share,
                               const struct image_index *found, struct image_info *ret,
                               struct err *err) {
    struct image_store *s = g->store;
    pthread_mutex_lock(&s->mutex);
    bool is_new = found->n && !image__index_by_hex(&s->index, found->v[0].hex);
    pthread_mutex_unlock(&s->mutex);
    /* With two concurrent pulls, the later manifest file replaces the earlier one, so it needs the
     * mark too. */
    bool marks =
        share->tenant && found->n && (is_new || has_tenant_xattr(s, found->v[0].hex, NULL));
    int r = marks ? set_tenant_xattr(g, found->v[0].hex, share->tenant, err) : 0;
    if (r == 0) r = image__import_commit(g, found, ret, err);
    if (r == 0 && marks) image__quota_try_charge(s, share, ret->digest);
    for (size_t i = 0; r == 0 && !share->tenant && i < found->n; i++)
        image__quota_make_shared(s, found->v[i].hex);
    return r;
}

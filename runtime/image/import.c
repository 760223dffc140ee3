// SPDX-License-Identifier: Apache-2.0
/* An import from its first byte to the index. On every failure before the commit the stage is
 * thrown away and the store is as it was; a failure within the commit is cleaned up by the garbage
 * collector, because the index, written last, is what makes an image exist. */
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/image_name.h"
#include "proto/base/mem.h"
#include "runtime/image/commit.h"
#include "runtime/image/query.h"
#include "runtime/image/quota.h"
#include "runtime/image/reader.h"

struct import {
    struct image_store *store;
    bool (*whole)(void *ctx);
    void (*staged)(void *ctx, int stage); /* NULL: nobody reads along */
    void *ctx;
    struct image_quota share;
    bool fetched; /* it may be a tenant's: unpacked without the store's lock */
    bool built;
    bool ingesting; /* holds that lock */
};

static void begin_ingest(struct import *im) {
    pthread_mutex_lock(&im->store->ingest);
    im->ingesting = true;
}

static int on_arrived(void *ctx, struct err *err) {
    struct import *im = ctx;
    if (im->whole && !im->whole(im->ctx))
        return err_say(err, -ECANCELED, "the archive transfer was interrupted");
    if (!im->fetched) begin_ingest(im);
    return 0;
}

static int read_staged(struct image_stage *g, const char *hex, char **ret, size_t *ret_n) {
    struct stat st;
    auto_fd int fd = image__stage_blob(g, hex);
    if (fd < 0 || fstat(fd, &st) < 0) return fd < 0 ? fd : -errno;
    if (!S_ISREG(st.st_mode) || st.st_size > IMAGE_JSON_MAX) return -EBADMSG;
    *ret = mem_zalloc((size_t) st.st_size + 1);
    ssize_t n = *ret ? fd_read_full(fd, *ret, (size_t) st.st_size) : -ENOMEM;
    *ret_n = n < 0 ? 0 : (size_t) n;
    return n < 0 ? (int) n : 0;
}

/* Under ingest. -ENOENT: a removal has taken what the store had when its reader looked. */
static int check_all_there(struct image_stage *g, const struct image_manifest *m,
                           const struct strv *diff_ids) {
    auto_fd int config = image__stage_blob(g, m->config.hex);
    if (config < 0) return config;
    for (size_t i = 0; i < m->n_layers; i++) {
        auto_fd int blob = image__stage_blob(g, m->layers[i].hex);
        if (blob < 0) return blob;
    }
    for (size_t i = 0; i < diff_ids->n; i++)
        if (!image__stage_has_layer(g, diff_ids->v[i] + sizeof "sha256:" - 1)) return -ENOENT;
    return 0;
}

/* The reader counts only what it writes. The quota also counts layers that the store already has, and a minimum for
 * each file. */
static int check_fits(struct image_stage *g, const struct image_manifest *m,
                      const struct strv *diff_ids) {
    uint64_t bytes = 0;
    for (size_t i = 0; i < m->n_layers && i < diff_ids->n && bytes <= g->room; i++) {
        if (strv_has(&(struct strv){.v = diff_ids->v, .n = i}, diff_ids->v[i])) continue;
        int layer = image__stage_open_layer(g, diff_ids->v[i] + sizeof "sha256:" - 1);
        if (layer < 0) return layer;
        bytes += m->layers[i].size + image__tree_bytes(layer, IMAGE_ENTRY_BYTES);
    }
    return bytes > g->room ? -EDQUOT : 0;
}

/* Takes the ingest lock, but only after measuring, which is slow. */
static int check_received(struct import *im, struct image_stage *g, const char *hex,
                          struct err *err) {
    auto_free char *manifest = NULL, *config = NULL;
    struct image_manifest m = {0};
    struct image_config_doc c = {0};
    size_t n = 0;
    int r = read_staged(g, hex, &manifest, &n);
    if (r == 0) r = image__manifest_parse(manifest, n, "manifest", &m, NULL);
    if (r == 0) r = read_staged(g, m.config.hex, &config, &n);
    if (r == 0) r = image__config_parse(config, n, "image config", &c, NULL);
    if (r == 0 && g->room) r = check_fits(g, &m, &c.diff_ids);
    if (r == 0) {
        begin_ingest(im);
        r = check_all_there(g, &m, &c.diff_ids);
    }
    image__config_doc_fini(&c);
    image__manifest_fini(&m);
    if (r == -EDQUOT && g->room) return image__quota_exceeded_error(&im->share, g->room, err);
    return r < 0 ? err_set(err, r, "cannot check the received image") : 0;
}

/* Who asked for a name gets no other one: not that of somebody else's image. */
static int check_names(const struct image_index *found, const char *name, struct err *err) {
    for (size_t i = 0; i < found->n; i++)
        if (!found->v[i].name || !str_eq(found->v[i].name, name))
            return err_set(err, -EBADMSG, "the archive contains an image other than %s", name);
    return 0;
}

/* The image that was asked for; its name was only for the way. */
static int check_digest(struct image_index *found, const char *digest, struct err *err) {
    if (found->n != 1 || !str_eq(found->v[0].hex, digest + sizeof "sha256:" - 1))
        return err_set(err, -EBADMSG, "the received image is not %s", digest);
    mem_free(steal_ptr(&found->v[0].name));
    return 0;
}

/* Of the names that the image has by now those that came. */
static int say_names(const struct image_index *found, struct image_info *i, struct err *err) {
    strv_fini(&i->names);
    for (size_t k = 0; k < found->n; k++) {
        const struct image_entry *e = &found->v[k];
        if (!e->name || !str_eq(e->hex, found->v[0].hex)) continue;
        int r = strv_add(&i->names, image_name_short(e->name));
        if (r < 0) return err_set(err, r, "image names");
    }
    return 0;
}

/* DIGEST NULL: whatever it is. */
static int import(struct image_store *s, int fd, const char *name, const char *digest,
                  struct import im, struct image_info *ret, struct err *err) {
    auto_free char *full = NULL;
    struct image_stage g = {.dir = -1};
    struct image_index found = {0};
    int r = str_empty(name) ? 0 : image_name_parse(name, &full, NULL, err);
    if (r < 0) return r;
    r = image__stage_open(s, &g, err);
    g.foreign = im.share.tenant != NULL;
    if (r == 0) r = image__quota_remaining_bytes(s, &im.share, &g.room, err);
    if (r == 0 && im.staged) im.staged(im.ctx, g.dir);
    if (r == 0) r = image__read_archive(&g, fd, full, on_arrived, &im, err);
    if (r == -EDQUOT && g.room) r = image__quota_exceeded_error(&im.share, g.room, err);
    if (r == 0) r = image__stage_index(&g, &found, err);
    for (size_t i = 0; i < found.n; i++) { /* whatever its reader says */
        found.v[i].pulled = false;
        found.v[i].built = im.built;
        *found.v[i].index = 0;
        str_make_printable(found.v[i].platforms, "");
    }
    if (r == 0 && full) r = check_names(&found, full, err);
    if (r == 0 && digest) r = check_digest(&found, digest, err);
    if (r == 0 && im.fetched && found.n != 1)
        r = err_say(err, -EINVAL, "the archive must contain exactly one image");
    if (r == 0 && im.fetched) r = check_received(&im, &g, found.v[0].hex, err);
    if (r == -ENOENT && im.fetched)
        r = err_say(err, -EAGAIN, "part of the image was removed during the import");
    if (r == 0) r = image__quota_commit_import(&g, &im.share, &found, ret, err);
    if (r == 0 && (r = say_names(&found, ret, err)) < 0) image_info_fini(ret);
    if (r == 0 && strchr(found.v[0].platforms, ',')) /* of one alone nothing was left behind */
        memcpy(ret->platforms, found.v[0].platforms, sizeof ret->platforms);
    if (im.ingesting) pthread_mutex_unlock(&s->ingest);
    image__index_fini(&found);
    image__stage_discard(&g);
    return r < 0 ? err_wrap(err, r, "import") : 0;
}

int image_import_if(struct image_store *s, int fd, const char *name, bool (*whole)(void *ctx),
                    void *ctx, struct image_info *ret, struct err *err) {
    struct import im = {.store = s, .whole = whole, .ctx = ctx};
    return import(s, fd, name, NULL, im, ret, err);
}

int image_import_built(struct image_store *s, int fd, const char *name, bool (*whole)(void *ctx),
                       void *ctx, struct image_info *ret, struct err *err) {
    struct import im = {.store = s, .whole = whole, .ctx = ctx, .built = true};
    return import(s, fd, name, NULL, im, ret, err);
}

int image_import_digest(struct image_store *s, int fd, const char *digest,
                        const struct image_arrival *a, struct image_info *ret, struct err *err) {
    struct import im = {.store = s,
                        .whole = a->whole,
                        .staged = a->staged,
                        .ctx = a->ctx,
                        .share = a->share,
                        .fetched = true};
    if (!str_starts(digest, "sha256:")) return err_set(err, -EINVAL, "invalid digest '%s'", digest);
    return import(s, fd, "fetched.invalid/image:latest", digest, im, ret, err);
}

int image_import_for_tenant(struct image_store *s, int fd, const char *name,
                            const struct image_arrival *a, struct image_info *ret,
                            struct err *err) {
    struct import im = {
        .store = s, .whole = a->whole, .ctx = a->ctx, .share = a->share, .fetched = true};
    return import(s, fd, name, NULL, im, ret, err);
}

bool image_can_reuse_blob(struct image_store *s, const char *digest) {
    static const char prefix[] = "sha256:";
    if (!str_starts(digest, prefix)) return false;

    const char *hex = digest + strlen(prefix);
    const bool is_valid = strspn(hex, "0123456789abcdef") == IMAGE_HEX_LEN && !hex[IMAGE_HEX_LEN];
    return is_valid && faccessat(s->blobs, hex, F_OK, 0) == 0 && !image__is_private(s->blobs, hex);
}

/* Whoever reads the archive may have been taken over by it: nothing but a file of his own is opened. */
int image_spool_open(int stage) {
    struct stat st;
    auto_fd int fd =
        openat(stage, IMAGE_SPOOL_NAME, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &st) < 0) return -errno;
    return S_ISREG(st.st_mode) ? steal_fd(&fd) : -EBADMSG;
}

int image_import(struct image_store *s, int fd, const char *name, struct image_info *ret,
                 struct err *err) {
    return image_import_if(s, fd, name, NULL, NULL, ret, err);
}

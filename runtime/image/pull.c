// SPDX-License-Identifier: Apache-2.0
/* Coordinates a pull: orlop-fetch downloads while orlop-import unpacks. The agent verifies manifests and the config;
 * orlop-import, which has no network, verifies layers. A failure leaves only partial downloads. */
#include "runtime/image/pull.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/base/vec.h"
#include "runtime/image/alias.h"
#include "runtime/image/blob_list.h"
#include "runtime/image/commit.h"
#include "runtime/image/json.h"
#include "runtime/image/platform.h"
#include "runtime/image/query.h"
#include "runtime/image/quota.h"

enum { TICK_MS = 200, PROCESSES_MAX = 4, ROUNDS_MAX = 3 };

/* --- the manifest ---------------------------------------------------------------------------- */

struct found {
    char hex[IMAGE_HEX_MAX];   /* of the manifest */
    char first[IMAGE_HEX_MAX]; /* what the name resolves to: an index, or HEX */
    char *text;                /* the manifest */
    size_t n;
    char *index; /* the text of FIRST if it is an index, or NULL */
    size_t n_index;
    char platforms[IMAGE_PLATFORMS_MAX]; /* of the index */
};

static void found_fini(struct found *f) {
    mem_free(f->text);
    mem_free(f->index);
}

/* Whether the index TEXT lists HEX. If so, fills an empty RET with the index's platforms. */
static bool index_contains(const char *text, size_t n, const char *hex,
                           char ret[static IMAGE_PLATFORMS_MAX]) {
    struct image_index_doc d = {0};
    bool found = false;
    if (image__index_parse(text, n, "image index", &d, NULL) < 0) return false;
    for (size_t i = 0; i < d.n; i++) found |= str_eq(d.entries[i].hex, hex);
    if (found && !*ret) image__platform_format_list(&d, ret, IMAGE_PLATFORMS_MAX);
    image__index_doc_fini(&d);
    return found;
}

/* Verifies the chain from the requested digest, if any, to the manifest: each document must list
 * the next. */
static int read_and_verify_manifest_chain(int fd, const struct fetch_reply *a,
                                          const struct fetch_image *image, struct found *ret,
                                          struct err *err) {
    auto_free char *before = NULL;
    size_t n_before = 0;
    for (size_t i = 0; i < FETCH_DOCUMENTS_MAX && a->sizes[i]; i++) {
        size_t n = a->sizes[i] <= IMAGE_JSON_MAX ? (size_t) a->sizes[i] : 0;
        auto_free char *text = mem_alloc(n + 1);
        if (!text) return err_set(err, -ENOMEM, "cannot read a manifest");
        int r = n && fd_read_full(fd, text, n) == (ssize_t) n ? 0 : -EBADMSG;
        if (r == 0) r = image__hash_bytes(text, n, ret->hex);
        if (r == 0 && i == 0) memcpy(ret->first, ret->hex, sizeof ret->first);
        bool asked = i ? index_contains(before, n_before, ret->hex, ret->platforms)
                       : !*image->hex || str_eq(image->hex, ret->hex);
        if (r < 0 || !asked) return err_say(err, -EBADMSG, "received another image's manifest");
        if (image->foreign && (r = image__json_admit(text, n, "index or manifest", err)) < 0)
            return r;
        if (i == 1) {
            ret->index = steal_ptr(&before);
            ret->n_index = n_before;
        }
        mem_free(before);
        before = steal_ptr(&text);
        n_before = n;
    }
    if (!before) return err_say(err, -EBADMSG, "no manifest was received");
    ret->text = steal_ptr(&before);
    ret->n = n_before;
    return 0;
}

static void report_retry_wait(const struct image_pull_request *q, const char *why) {
    struct image_pull_event n = {0};
    if (!q->say) return;
    (void) snprintf(n.waiting, sizeof n.waiting, "%s", *why ? why : " ");
    q->say(q->ctx, &n);
}

/* Returns 1 if a descriptor is ready, or 0 after TICK_MS. */
static int poll_unless_cancelled(const struct image_pull_request *q, struct pollfd *fds, nfds_t n,
                                 struct err *err) {
    if (q->stopped && q->stopped(q->ctx)) return err_say(err, -ECANCELED, "the pull was cancelled");
    int r = poll(fds, n, TICK_MS);
    return r < 0 && errno != EINTR ? err_set(err, -errno, "cannot poll") : r > 0;
}

static int await_manifest(const struct image_pull_request *q, const struct helper *f,
                          struct fetch_reply *ret, struct err *err) {
    struct pollfd p = {.fd = f->control, .events = POLLIN};
    int64_t end = clock_mono_ms() + FETCH_SILENT_MS;
    while (clock_mono_ms() < end) {
        int r = poll_unless_cancelled(q, &p, 1, err);
        if (r > 0) r = image__fetcher_recv(f, ret, err);
        if (r < 0) return r;
        if (!p.revents) continue;
        if (ret->kind == FETCH_FOUND) return 0;
        if (ret->kind == FETCH_WAITING) report_retry_wait(q, ret->err.text);
        end = clock_mono_ms() + FETCH_SILENT_MS;
    }
    return err_say(err, -ETIMEDOUT, "timed out waiting for the manifest");
}

/* Starts the fetcher F. RET->text stays NULL if the name still resolves to I->known. */
static int resolve_manifest(const struct image_pull_request *q, const struct fetch_image *i,
                            struct helper *f, struct found *ret, struct err *err) {
    struct fetch_reply a = {0};
    auto_fd int fd = memfd_create("manifest", MFD_CLOEXEC);
    if (fd < 0) return err_set(err, -errno, "cannot make a file");
    int r = image__fetcher_start(i, fd, f, err);
    if (r == 0) r = await_manifest(q, f, &a, err);
    if (r < 0) return r;
    if (*i->known && !a.sizes[0]) {
        memcpy(ret->first, i->known, sizeof ret->first);
        return 0;
    }
    if (lseek(fd, 0, SEEK_SET) < 0) return err_set(err, -errno, "cannot read a manifest");
    return read_and_verify_manifest_chain(fd, &a, i, ret, err);
}

/* --- blobs ----------------------------------------------------------------------------------- */

int pull__add_blob(struct pull *p, const struct image_descriptor *d, enum pull_kind kind,
                   struct err *err) {
    bool read = kind == PULL_CONFIG || kind == PULL_DOCUMENT;
    for (size_t i = 0; i < p->n; i++) {
        if (!str_eq(p->blobs[i].hex, d->hex)) continue;
        /* Push and save would parse this blob as a document, and follow it to stored blobs that
         * this pull never fetched. */
        if (kind != PULL_DOCUMENT || p->blobs[i].kind == PULL_DOCUMENT) return 0;
        return err_say(err, -EBADMSG, "blob sha256:%.12s has conflicting descriptors", d->hex);
    }
    if (read && d->size > IMAGE_JSON_MAX)
        return err_say(err, -EFBIG, "the image's %s is larger than %d MiB",
                       kind == PULL_CONFIG ? "config" : "index or manifest", IMAGE_JSON_MAX >> 20);
    if (p->n == IMAGE_PIECES_MAX)
        return err_say(err, -EFBIG, "the index has more than %d manifests and layers",
                       IMAGE_PIECES_MAX);
    if (array_grow(&p->blobs, &p->cap, p->n + 1) < 0)
        return err_set(err, -ENOMEM, "cannot pull the image");
    struct pull_blob *b = &p->blobs[p->n++];
    *b =
        (struct pull_blob){.kind = kind, .size = d->size, .state = IMAGE_LAYER_WAITING, .part = -1};
    memcpy(b->hex, d->hex, sizeof b->hex);
    if (kind == PULL_DOCUMENT) memcpy(b->type, d->type, sizeof b->type);
    pull__report_layer_progress(p, b, 0);
    return 0;
}

static int add_config_and_layer_blobs(struct pull *p, const struct found *f, struct err *err) {
    int r = image__manifest_parse(f->text, f->n, "manifest", &p->manifest, err);
    if (r < 0) return r;
    r = pull__add_blob(p, &p->manifest.config, PULL_CONFIG, err);
    for (size_t i = 0; r == 0 && i < p->manifest.n_layers; i++)
        r = pull__add_blob(p, &p->manifest.layers[i], PULL_LAYER, err);
    return r;
}

/* Fails early if the blobs would not fit on the disk. The space for unpacking is checked as it is used. */
int pull__check_space(const struct pull *p, struct err *err) {
    const struct image_store *s = p->store;
    uint64_t need = 0;
    struct statvfs v;
    for (size_t i = 0; i < p->n; i++) {
        bool there = p->blobs[i].state != IMAGE_LAYER_WAITING ||
                     (pull__may_reuse_stored_blob(p, &p->blobs[i], "") &&
                      faccessat(s->blobs, p->blobs[i].hex, F_OK, AT_SYMLINK_NOFOLLOW) == 0);
        if (!there && p->blobs[i].size > UINT64_MAX / 2 - need)
            return err_say(err, -EFBIG, "the manifest has invalid layer sizes");
        need += there ? 0 : p->blobs[i].size;
    }
    if (fstatvfs(s->tmp, &v) < 0)
        return err_set(err, -errno, "cannot check the image store's free space");
    const uint64_t free_bytes = (uint64_t) v.f_bavail * v.f_frsize, keep = s->limits.reserve_bytes;
    const uint64_t room = free_bytes > keep ? free_bytes - keep : 0;
    if (need <= room) return 0;

    if (p->request->ret_needed_bytes) *p->request->ret_needed_bytes = need + keep;
    return err_say(err, -ENOSPC,
                   "its layers need %llu MiB, and the disk of %s has room for %llu; %llu MiB are "
                   "free, and pulls leave %llu; see `orlop system df`",
                   (unsigned long long) (need >> 20) + 1, s->path,
                   (unsigned long long) (room >> 20), (unsigned long long) (free_bytes >> 20),
                   (unsigned long long) (keep >> 20));
}

int pull__charge_tenant_quota(struct pull *p, uint64_t bytes, struct err *err) {
    if (!p->room) return 0;
    if (bytes >= p->stage.room)
        return image__quota_exceeded_error(&p->request->share, p->room, err);
    p->stage.room -= bytes;
    return 0;
}

/* A partial download that exceeds its charged size is dropped now, since the pull may fail before
 * it reaches that blob. */
static bool partial_is_needed(void *ctx, const char *hex, uint64_t bytes) {
    const struct pull *p = ctx;
    for (size_t i = 0; i < p->n; i++)
        if (str_starts(hex, p->blobs[i].hex)) return bytes <= p->blobs[i].size;
    return false;
}

/* Blobs are charged up front, and layers one at a time as they are unpacked. Partial downloads of
 * the tenant's earlier pulls are not charged, so they are removed. */
static int charge_blobs_to_quota(struct pull *p, struct err *err) {
    const struct image_quota *share = &p->request->share;
    p->stage.foreign = share->tenant != NULL;
    int r = image__quota_remaining_bytes(p->store, share, &p->room, err);
    if (r < 0 || !p->room) return r;
    p->stage.room = p->room;
    p->processes_max = 1;
    image__partials_prune_tenant(p->store, p->source, partial_is_needed, p);
    for (size_t i = 0; r == 0 && i < p->n; i++)
        r = pull__charge_tenant_quota(p, p->blobs[i].size, err);
    return r;
}

/* --- the event loop -------------------------------------------------------------------------- */

static struct pull_blob *find_loading_blob(struct pull *p, const char *hex) {
    for (size_t i = 0; i < p->n; i++)
        if (p->blobs[i].state == IMAGE_LAYER_LOADING && str_eq(p->blobs[i].hex, hex))
            return &p->blobs[i];
    return NULL;
}

static int handle_fetcher_reply(struct pull *p, struct err *err) {
    struct fetch_reply a = {0};
    int r = image__fetcher_recv(&p->fetcher, &a, err);
    struct pull_blob *b = find_loading_blob(p, a.hex);
    p->heard_ms = clock_mono_ms();
    if (r < 0 && b) pull__abort_blob(p, b, false); /* discard the corrupt download */
    if (r < 0) return r;
    if (a.kind == FETCH_WAITING) report_retry_wait(p->request, a.err.text);
    if (a.kind == FETCH_BYTES && b) pull__report_layer_progress(p, b, a.bytes);
    return a.kind == FETCH_LOADED && b ? pull__finish_download(p, b, err) : 0;
}

/* A malicious registry may have compromised orlop-fetch, so sizes and timeouts are enforced here
 * too. */
static int enforce_download_limits(const struct pull *p, struct err *err) {
    bool waits = false;
    struct stat st;
    for (size_t i = 0; i < p->n; i++) {
        const struct pull_blob *b = &p->blobs[i];
        if (b->state != IMAGE_LAYER_LOADING) continue;
        waits = true;
        if (fstat(b->part, &st) == 0 && (uint64_t) st.st_size > b->size)
            return err_say(err, -EBADMSG, "layer sha256:%.12s exceeds its declared size", b->hex);
    }
    if (waits && clock_mono_ms() - p->heard_ms > FETCH_SILENT_MS)
        return err_say(err, -ETIMEDOUT, "orlop-fetch stopped responding");
    return image__check_space(&p->store->limits, 2, p->store->tmp, err);
}

static int process_events(struct pull *p, struct err *err) {
    struct pollfd fds[PROCESSES_MAX + 1] = {{.fd = p->fetcher.control, .events = POLLIN}};
    struct pull_blob *of[PROCESSES_MAX + 1] = {NULL};
    nfds_t n = 1;
    for (size_t i = 0; i < p->n && n <= PROCESSES_MAX; i++) {
        if (p->blobs[i].state != IMAGE_LAYER_UNPACKING) continue;
        fds[n] = (struct pollfd){.fd = p->blobs[i].process.control, .events = POLLIN};
        of[n++] = &p->blobs[i];
    }
    int r = poll_unless_cancelled(p->request, fds, n, err);
    if (r >= 0) r = enforce_download_limits(p, err);
    if (r == 0 && fds[0].revents) r = handle_fetcher_reply(p, err);
    for (nfds_t i = 1; r == 0 && i < n; i++)
        if (fds[i].revents) r = pull__finish_unpack(p, of[i], err);
    return r;
}

static bool is_done(const struct pull *p) {
    for (size_t i = 0; i < p->n; i++)
        if (p->blobs[i].state != IMAGE_LAYER_DONE && p->blobs[i].state != IMAGE_LAYER_WAS_HERE)
            return false;
    return true;
}

static int complete_all_blobs(struct pull *p, struct err *err) {
    p->heard_ms = clock_mono_ms();
    for (;;) {
        int r = 0;
        for (size_t i = 0; r == 0 && i < p->n; i++) r = pull__advance_blob(p, &p->blobs[i], err);
        if (r < 0 || is_done(p)) return r;
        r = process_events(p, err);
        if (r < 0) return r;
    }
}

/* --- commit ---------------------------------------------------------------------------------- */

/* A pinned digest may be older than the tag's current image, so it must not take over the tag. */
static bool tag_names_other_image(struct image_store *s, const struct image_pull_request *q,
                                  const char *full, const char *hex) {
    if (str_empty(q->digest)) return false;
    pthread_mutex_lock(&s->mutex);
    const struct image_entry *e = image__index_by_name(&s->index, full);
    bool taken = e && !str_eq(e->hex, hex);
    pthread_mutex_unlock(&s->mutex);
    return taken;
}

/* Records the multi-platform index, if this pull or an earlier one stored all of its blobs. */
static void record_multi_platform_index(const struct pull *p, const struct found *f,
                                        struct image_index *x) {
    for (size_t i = 0; f->index && i < x->n; i++) {
        memcpy(x->v[i].index, f->first, sizeof x->v[i].index);
        x->v[i].if_known = !p->request->all_platforms;
    }
}

static bool is_own_platform(const char *text) {
    struct image_platform own, p;
    image__platform_of_host(&own);
    return image__platform_parse(text, &p, NULL) == 0 && str_eq(p.os, own.os) &&
           str_eq(p.arch, own.arch);
}

/* Also adds the alias "repository@index-digest", so that a later request for that digest finds this
 * image. An image for another platform gets no alias. */
static int build_index_entries(const struct pull *p, const struct fetch_image *i, const char *full,
                               const struct found *f, struct image_index *ret) {
    bool by_digest = strchr(p->request->name, '@') != NULL;
    bool unnamed = p->request->unnamed || by_digest ||
                   tag_names_other_image(p->store, p->request, full, f->hex);
    const char *name = unnamed ? NULL : full;
    int r = image__index_add(ret, f->hex, f->n, p->manifest.type, name);
    if (r == 0 && name) image__index_set_pulled(ret, name);
    /* Tenants get no aliases: they always query the registry, and could create any number of
     * indexes. */
    if (r < 0 || str_eq(f->hex, f->first) || p->request->share.tenant) return r;
    auto_free char *alias = mem_printf("%s/%s@sha256:%s", i->registry, i->repository, f->first);
    bool own = is_own_platform(i->platform);
    if (!alias) return -ENOMEM;
    if (own) r = image__index_add(ret, f->hex, f->n, p->manifest.type, alias);
    struct image_entry from = {.name = own ? alias : str_writable(name)};
    memcpy(from.platforms, f->platforms, sizeof from.platforms);
    if (r == 0) image__index_mark(ret, &from);
    if (r == 0) record_multi_platform_index(p, f, ret);
    return r;
}

/* A concurrent removal may have deleted a layer that existed earlier. Such layers are reset to be
 * unpacked again, and false is returned. */
static bool requeue_missing_layers(struct pull *p) {
    bool all = true;
    for (size_t i = 0; i < p->n; i++) {
        if (p->blobs[i].kind != PULL_LAYER) continue;
        if (image__stage_has_layer(&p->stage, p->blobs[i].diff)) continue;
        p->blobs[i].state = IMAGE_LAYER_LOADED;
        all = false;
    }
    return all;
}

/* Repeats until all layers are present at the commit. */
static int complete_and_commit(struct pull *p, const struct image_index *x, struct image_info *ret,
                               struct err *err) {
    for (int i = 0; i < ROUNDS_MAX; i++) {
        int r = complete_all_blobs(p, err);
        if (r < 0) return r;
        pthread_mutex_lock(&p->store->ingest);
        bool all = requeue_missing_layers(p);
        if (all) r = image__quota_commit_import(&p->stage, &p->request->share, x, ret, err);
        pthread_mutex_unlock(&p->store->ingest);
        if (all) return r;
    }
    return err_say(err, -EAGAIN, "the image's layers were repeatedly removed during the pull");
}

/* The index and this platform's manifest are already downloaded. Reading them queues the other
 * blobs. */
static int stage_multi_platform_index(struct pull *p, const struct found *f, struct err *err) {
    struct image_descriptor index = {.size = f->n_index}, own = {.size = f->n};
    int r = image__stage_document(&p->stage, f->index, f->n_index, index.hex, err);
    memcpy(own.hex, f->hex, sizeof own.hex);
    if (r == 0) r = pull__add_blob(p, &own, PULL_DOCUMENT, err);
    if (r == 0) r = pull__add_blob(p, &index, PULL_DOCUMENT, err);
    for (size_t i = p->n - 2; r == 0 && i < p->n; i++) p->blobs[i].state = IMAGE_LAYER_LOADED;
    return r;
}

static int download_image(struct pull *p, const struct found *f, const struct image_index *x,
                          struct image_info *ret, struct err *err) {
    char hex[IMAGE_HEX_MAX];
    long cpus = sysconf(_SC_NPROCESSORS_ONLN);
    p->processes_max = cpus < 1 ? 1 : cpus > PROCESSES_MAX ? PROCESSES_MAX : (unsigned) cpus;
    const struct image_quota *share = &p->request->share;
    int r = share->tenant ? image__quota_list_pulled_layers(p->store, share, &p->own_layers) : 0;
    r = r < 0 ? err_set(err, r, "cannot list the tenant's layers") : pull__check_space(p, err);
    if (r == 0) r = image__stage_open(p->store, &p->stage, err);
    if (r == 0) r = charge_blobs_to_quota(p, err);
    if (r == 0) r = image__stage_document(&p->stage, f->text, f->n, hex, err);
    if (r == 0 && p->request->all_platforms && f->index) r = stage_multi_platform_index(p, f, err);
    if (r == 0) r = complete_and_commit(p, x, ret, err);
    /* Stop the fetcher before releasing the partial files, to which it can still write. */
    (void) helper_stop(&p->fetcher, SIGTERM);
    for (size_t i = 0; i < p->n; i++) pull__abort_blob(p, &p->blobs[i], true);
    image__stage_discard(&p->stage);
    return r;
}

static bool has_image(struct image_store *s, const char *hex) {
    pthread_mutex_lock(&s->mutex);
    bool there = image__index_by_hex(&s->index, hex) != NULL;
    pthread_mutex_unlock(&s->mutex);
    return there;
}

static void report_digest(const struct pull *p, const char *hex) {
    struct image_pull_event n = {0};
    (void) snprintf(n.digest, sizeof n.digest, "sha256:%s", hex);
    if (p->request->say) p->request->say(p->request->ctx, &n);
}

/* Returns -ENOENT if the image is not in the store, or -EBADMSG if it is damaged. */
static int use_stored_image(const struct pull *p, const char *hex, const struct image_index *x,
                            struct image_info *ret, struct err *err) {
    struct image_store *s = p->store;
    struct image_info known = {0};
    int r = 0;
    if (image__info(s, hex, false, &known, NULL) == 0) /* the image may be for another platform */
        r = image__platform_check(&p->platform, known.os, known.arch, -ENOEXEC, err);
    image_info_fini(&known);
    if (r == 0) r = image__add_names_if_stored(s, x, err);
    if (r == 0) r = image__info(s, hex, false, ret, err);
    if (r == 0 && p->request->share.tenant)
        image__quota_try_charge(s, &p->request->share, ret->digest);
    if (r < 0 || p->request->share.tenant) return r;
    image__quota_make_shared(s, hex);
    (void) utimensat(s->blobs, hex, NULL, 0); /* for image_age_ms(); a failure is harmless */
    return 0;
}

static int obtain_image(struct pull *p, const struct fetch_image *i, const char *full,
                        const struct found *f, struct image_info *ret, struct err *err) {
    struct image_index x = {0};
    report_digest(p, f->hex);
    int r = add_config_and_layer_blobs(p, f, err);
    if (r == 0 && (r = build_index_entries(p, i, full, f, &x)) < 0)
        (void) err_set(err, r, "image name");
    if (r == 0) {
        struct err why = {0};
        r = p->request->all_platforms && f->index ? -ENOENT
                                                  : use_stored_image(p, f->hex, &x, ret, &why);
        if (r == -ENOENT || r == -EBADMSG)
            r = download_image(p, f, &x, ret, err);
        else if (r < 0)
            (void) err_say(err, r, "%s", why.text);
    }
    /* Also for a stored image: the pull that fetched it may have been killed before this
     * cleanup. */
    for (size_t k = 0; r == 0 && k < p->n; k++)
        image__partial_remove_if_idle(p->store, pull__partial_download_key(p, &p->blobs[k]));
    image__index_fini(&x);
    return r;
}

int image_pull(struct image_store *s, const struct image_pull_request *q, struct image_info *ret,
               struct err *err) {
    struct pull p = {.store = s, .request = q, .stage = {.dir = -1}, .fetcher = {.control = -1}};
    struct found f = {0};
    auto_free char *full = NULL;
    auto_free struct fetch_image *i = mem_zalloc(sizeof *i);
    if (!i) return err_set(err, -ENOMEM, "cannot pull the image");
    image__partials_remove_expired(s);
    int r = image__fetcher_build_request(q, i, &full, err);
    if (r == 0) r = image__platform_parse(i->platform, &p.platform, err);
    if (r == 0 && q->share.tenant && q->all_platforms)
        r = err_say(err, -EPERM,
                    "tenants can pull only this node's platform: omit --all-platforms");
    if (r == 0 && (r = image__partial_source_hash(q->share.tenant ? q->share.tenant : "",
                                                  i->registry, p.source)) < 0)
        (void) err_set(err, r, "cannot pull the image");
    if (r == 0) r = resolve_manifest(q, i, &p.fetcher, &f, err);
    explicit_bzero(&i->login, sizeof i->login);
    if (r == 0) r = obtain_image(&p, i, full, &f, ret, err);
    if (r == 0) ret->all_platforms = q->all_platforms;
    (void) helper_stop(&p.fetcher, SIGTERM);
    image__manifest_fini(&p.manifest);
    mem_free(p.blobs);
    strv_fini(&p.own_layers);
    found_fini(&f);
    return r;
}

/* Sets I->known and HERE (the manifest) from the store, so that the registry only has to confirm
 * them. */
static void find_local_digest(struct image_store *s, const char *full, struct fetch_image *i,
                              char here[static IMAGE_HEX_MAX]) {
    if (*i->hex || *i->platform) return;
    pthread_mutex_lock(&s->mutex);
    const struct image_entry *e = image__index_by_name(&s->index, full);
    if (e) memcpy(here, e->hex, IMAGE_HEX_MAX);
    image__known_registry_digest(&s->index, full, i->known);
    pthread_mutex_unlock(&s->mutex);
}

/* Moves the tag if its new image is already in the store. */
static int retag_if_image_stored(struct image_store *s, const struct image_pull_request *q,
                                 const struct fetch_image *i, const char *full,
                                 const struct found *f, struct err *err) {
    struct pull p = {.store = s, .request = q};
    struct image_index x = {0};
    if (!has_image(s, f->hex)) return 0;
    int r = image__manifest_parse(f->text, f->n, "manifest", &p.manifest, err);
    if (r == 0 && (r = build_index_entries(&p, i, full, f, &x)) < 0)
        (void) err_set(err, r, "image name");
    if (r == 0) r = image__add_names_if_stored(s, &x, err);
    image__manifest_fini(&p.manifest);
    image__index_fini(&x);
    return r == -ENOENT ? 0 : r; /* the image was removed concurrently */
}

int image_resolve_remote(struct image_store *s, const struct image_pull_request *q,
                         char ret[static IMAGE_DIGEST_MAX], struct err *err) {
    struct helper fetcher = {.control = -1};
    struct found f = {0};
    char here[IMAGE_HEX_MAX] = "";
    auto_free char *full = NULL;
    auto_free struct fetch_image *i = mem_zalloc(sizeof *i);
    if (!i) return err_set(err, -ENOMEM, "cannot query a registry");
    int r = image__fetcher_build_request(q, i, &full, err);
    if (r == 0) find_local_digest(s, full, i, here);
    if (r == 0) r = resolve_manifest(q, i, &fetcher, &f, err);
    explicit_bzero(&i->login, sizeof i->login);
    (void) helper_stop(&fetcher, SIGTERM);
    if (r == 0 && !f.text) memcpy(f.hex, here, sizeof f.hex);
    if (r == 0 && f.text && !q->keep_name) r = retag_if_image_stored(s, q, i, full, &f, err);
    if (r == 0) (void) snprintf(ret, IMAGE_DIGEST_MAX, "sha256:%s", f.hex);
    /* Refresh the age of a stored image. A tenant's registry proves nothing about other users'
     * tags. */
    if (r == 0 && !q->share.tenant && !q->keep_name) (void) utimensat(s->blobs, f.hex, NULL, 0);
    found_fini(&f);
    return r;
}

int64_t image_age_ms(struct image_store *s, const char *digest) {
    struct stat st;
    char hex[IMAGE_HEX_MAX];
    if (image_digest_parse(digest, hex, NULL) < 0) return -EINVAL;
    if (fstatat(s->blobs, hex, &st, AT_SYMLINK_NOFOLLOW) < 0) return -errno;
    int64_t age = clock_unix_ms() - (int64_t) st.st_mtim.tv_sec * 1000;
    return age < 0 ? 0 : age;
}

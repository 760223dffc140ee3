// SPDX-License-Identifier: Apache-2.0
/* Push and credential checks, through orlop-fetch. The manifest is uploaded last. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "runtime/image/blob_list.h"
#include "runtime/image/fetcher.h"
#include "runtime/image/query.h"

enum { TICK_MS = 200 };

struct push {
    struct image_store *store;
    const struct image_pull_request *request;
    struct helper fetcher;
    struct image_pieces pieces;
};

static void report_progress(const struct push *p, const char *hex, enum image_layer_state state,
                            uint64_t bytes) {
    struct image_pull_event n = {.layer = {.state = state, .bytes = bytes}};
    for (size_t i = 0; p->request->say && i < p->pieces.n; i++) {
        if (!str_eq(p->pieces.v[i].hex, hex)) continue;
        (void) snprintf(n.layer.id, sizeof n.layer.id, "%.12s", hex);
        n.layer.total = p->pieces.v[i].size;
        p->request->say(p->request->ctx, &n);
        return;
    }
}

static int receive_reply(struct push *p, struct fetch_reply *ret, struct err *err) {
    struct pollfd f = {.fd = p->fetcher.control, .events = POLLIN};
    const struct image_pull_request *q = p->request;
    int64_t deadline_ms = clock_mono_ms() + FETCH_SILENT_MS;
    while (clock_mono_ms() < deadline_ms) {
        if (q->stopped && q->stopped(q->ctx))
            return err_say(err, -ECANCELED, "the push was cancelled");
        int r = poll(&f, 1, TICK_MS);
        if (r < 0 && errno != EINTR) return err_set(err, -errno, "cannot poll");
        if (r <= 0) continue;
        r = image__fetcher_recv(&p->fetcher, ret, err);
        if (r < 0 || ret->kind != FETCH_WAITING) return r;
        struct image_pull_event n = {0};
        (void) snprintf(n.waiting, sizeof n.waiting, "%s", *ret->err.text ? ret->err.text : " ");
        if (q->say) q->say(q->ctx, &n);
        deadline_ms = clock_mono_ms() + FETCH_SILENT_MS;
    }
    return err_say(err, -ETIMEDOUT, "timed out waiting for the registry");
}

/* --- cross-repository mounts ------------------------------------------------------------------ */

/* Returns NAME's repository. *RET receives its length, or 0 for an image of another registry. */
static const char *repository_of(const char *name, const char *registry, size_t *ret) {
    size_t n = strlen(registry);
    *ret = 0;
    if (!str_starts(name, registry) || name[n] != '/') return name;
    const char *from = name + n + 1;
    *ret = strcspn(from, ":@");
    return from;
}

static uint64_t shared_layer_bytes(const struct push *p, const char *hex) {
    struct image_manifest m = {0};
    uint64_t sum = 0;
    if (image__store_manifest(p->store, hex, &m, NULL) < 0) return 0;
    for (size_t i = 0; i < p->pieces.n; i++)
        for (size_t k = 0; k < m.n_layers; k++)
            if (str_eq(p->pieces.v[i].hex, m.layers[k].hex)) {
                sum += m.layers[k].size;
                break;
            }
    image__manifest_fini(&m);
    return sum;
}

/* Among the images pulled from this registry, such as a build's base, picks the repository that
 * shares the most layer bytes. */
static void choose_cross_repo_mount_source(const struct push *p, struct fetch_image *i) {
    struct image_index x = {0};
    uint64_t best_bytes = 0;
    pthread_mutex_lock(&p->store->mutex);
    int r = image__index_copy(&p->store->index, &x);
    pthread_mutex_unlock(&p->store->mutex);
    for (size_t k = 0; r == 0 && k < x.n; k++) {
        size_t n;
        if (!x.v[k].name || !x.v[k].pulled) continue;
        const char *from = repository_of(x.v[k].name, i->registry, &n);
        if (!n || n >= sizeof i->from) continue;
        if (strlen(i->repository) == n && strncmp(from, i->repository, n) == 0) continue;
        uint64_t bytes = shared_layer_bytes(p, x.v[k].hex);
        if (bytes <= best_bytes) continue;
        best_bytes = bytes;
        (void) snprintf(i->from, sizeof i->from, "%.*s", (int) n, from);
    }
    image__index_fini(&x);
}

/* --- uploading -------------------------------------------------------------------------------- */

/* Starts the fetcher and waits until it has authenticated. */
static int connect_registry(struct push *p, struct fetch_image *i, enum fetch_mode mode,
                            struct err *err) {
    struct fetch_reply a = {0};
    auto_fd int none = memfd_create("manifest", MFD_CLOEXEC);
    i->mode = mode;
    int r = none < 0 ? err_set(err, -errno, "cannot make a file")
                     : image__fetcher_start(i, none, &p->fetcher, err);
    return r < 0 ? r : receive_reply(p, &a, err);
}

static int start_upload(struct push *p, const struct image_piece *piece, struct err *err) {
    struct fetch_blob b = {.size = piece->size};
    memcpy(b.hex, piece->hex, sizeof b.hex);
    if (piece->document) memcpy(b.type, piece->type, sizeof b.type);
    b.below = piece->document && piece != &p->pieces.v[p->pieces.n - 1];
    auto_fd int fd = image__blob_open(p->store, b.hex, err);
    if (fd < 0) return fd;
    if (!piece->document) report_progress(p, b.hex, IMAGE_LAYER_WAITING, 0);
    return image__fetcher_request_transfer(&p->fetcher, &b, fd, err);
}

/* Waits until any one upload completes. */
static int await_upload(struct push *p, struct fetch_reply *ret, struct err *err) {
    for (;;) {
        int r = receive_reply(p, ret, err);
        if (r < 0) return r;
        if (ret->kind == FETCH_BYTES) report_progress(p, ret->hex, IMAGE_LAYER_LOADING, ret->bytes);
        if (ret->kind == FETCH_LOADED) return 0;
    }
}

static int push_blobs(struct push *p, struct err *err) {
    struct fetch_reply a = {0};
    size_t next = 0, in_flight = 0;
    for (int r = 0;;) {
        for (; r == 0 && next < p->pieces.n && in_flight < FETCH_AT_ONCE; next++) {
            if (p->pieces.v[next].document) continue;
            r = start_upload(p, &p->pieces.v[next], err);
            in_flight++;
        }
        if (r < 0 || !in_flight) return r;
        r = await_upload(p, &a, err);
        if (r < 0) return r;
        report_progress(p, a.hex, a.bytes ? IMAGE_LAYER_DONE : IMAGE_LAYER_WAS_HERE, a.bytes);
        in_flight--;
    }
}

/* Each document is pushed after those that it refers to. RET receives the last one's digest in the
 * registry. */
static int push_manifests_and_indexes(struct push *p, char ret[static IMAGE_HEX_MAX],
                                      struct err *err) {
    int r = 0;
    for (size_t i = 0; r == 0 && i < p->pieces.n; i++) {
        struct fetch_reply a = {0};
        if (!p->pieces.v[i].document) continue;
        r = start_upload(p, &p->pieces.v[i], err);
        if (r == 0) r = await_upload(p, &a, err);
        if (r == 0) memcpy(ret, *a.hex ? a.hex : p->pieces.v[i].hex, IMAGE_HEX_MAX);
    }
    return r;
}

static int push_blobs_then_manifests(struct push *p, const struct image_entry *e,
                                     struct fetch_image *i, char ret[static IMAGE_HEX_MAX],
                                     struct err *err) {
    int r = image__blobs_list(p->store, image__root_of(e), &p->pieces, err);
    if (r == 0) choose_cross_repo_mount_source(p, i);
    if (r == 0) r = connect_registry(p, i, FETCH_PUSH, err);
    if (r == 0) r = push_blobs(p, err);
    return r < 0 ? r : push_manifests_and_indexes(p, ret, err);
}

int image_push(struct image_store *s, const struct image_pull_request *q, struct image_info *ret,
               struct err *err) {
    struct push p = {.store = s, .request = q, .fetcher = {.control = -1}};
    struct image_entry e = {0};
    char digest[IMAGE_DIGEST_MAX];
    auto_free char *full = NULL;
    auto_free struct fetch_image *i = mem_zalloc(sizeof *i);
    if (!i) return err_set(err, -ENOMEM, "cannot push the image");
    int r = image__fetcher_build_request(q, i, &full, err);
    if (r == 0 && *i->hex) r = err_say(err, -EINVAL, "cannot push by digest: specify a tag");
    if (r == 0) r = image__store_find(s, q->name, &e, NULL, err);
    (void) snprintf(digest, sizeof digest, "sha256:%s", e.hex);
    if (r == 0) r = image_hold(s, digest, err);
    if (r == 0) {
        char remote_hex[IMAGE_HEX_MAX];
        r = push_blobs_then_manifests(&p, &e, i, remote_hex, err);
        if (r == 0) r = image_inspect(s, digest, ret, err);
        if (r == 0) (void) snprintf(ret->digest, sizeof ret->digest, "sha256:%s", remote_hex);
        if (r == 0) ret->all_platforms = *e.index;
        image_release(s, digest);
    }
    explicit_bzero(&i->login, sizeof i->login);
    (void) helper_stop(&p.fetcher, SIGTERM);
    image__blobs_fini(&p.pieces);
    return r;
}

int image_try_login(const struct image_pull_request *q, struct err *err) {
    struct push p = {.request = q, .fetcher = {.control = -1}};
    auto_free char *full = NULL;
    auto_free struct fetch_image *i = mem_zalloc(sizeof *i);
    if (!i) return err_set(err, -ENOMEM, "login");
    int r = image__fetcher_build_request(q, i, &full, err);
    *i->repository = 0;
    if (r == 0) r = connect_registry(&p, i, FETCH_LOGIN, err);
    explicit_bzero(&i->login, sizeof i->login);
    (void) helper_stop(&p.fetcher, SIGTERM);
    return r;
}

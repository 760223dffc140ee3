// SPDX-License-Identifier: Apache-2.0
#include "agent/snapshot/upload.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/platform/sys.h"
#include "runtime/image/digest.h"
#include "runtime/image/fetcher.h"
#include "runtime/snapshot/cipher.h"

enum {
    SHIP_PART_BYTES = 16 << 20,
    SHIP_ENTRY_BYTES = 256, /* approximate size of a listing entry */
    SHIP_LOOK_MS = 100,
    SHIP_ABORT_MS = 20000,
    SHIP_SILENT_MS = 3600000,
};

struct shipment {
    const atomic_bool *cancel;
    struct helper fetcher;
    int part;
    struct image_hash hash;
    uint64_t len, part_bytes;
};

static int wait_for_http_helper_reply(const struct shipment *s, struct err *err) {
    struct pollfd p = {.fd = s->fetcher.control, .events = POLLIN};
    struct fetch_reply answer;
    for (int64_t until = clock_mono_ms() + SHIP_SILENT_MS; poll(&p, 1, SHIP_LOOK_MS) <= 0;) {
        if (*s->cancel) return err_say(err, -ECANCELED, "the operation was cancelled");
        if (clock_mono_ms() > until) return err_say(err, -ETIMEDOUT, "the object store timed out");
    }
    return image__fetcher_recv(&s->fetcher, &answer, err);
}

/* An empty part completes the upload. */
static int upload_part(struct shipment *s, struct err *err) {
    struct fetch_blob b = {.size = s->len};
    int r = image__hash_end(&s->hash, b.hex);
    if (r == 0) r = image__hash_init(&s->hash);
    if (r < 0) return err_set(err, r, "cannot hash an upload part");
    r = image__fetcher_request_transfer(&s->fetcher, &b, s->part, err);
    if (r == 0) r = wait_for_http_helper_reply(s, err);
    if (r == 0 && lseek(s->part, 0, SEEK_SET) < 0)
        r = err_set(err, -errno, "cannot start an upload part");
    s->len = 0;
    return r;
}

static int append_to_upload(void *ctx, const void *data, size_t n, struct err *err) {
    struct shipment *s = ctx;
    int r = 0;
    for (size_t done = 0, len; r == 0 && done < n; done += len) {
        len = n - done < s->part_bytes - s->len ? n - done : s->part_bytes - s->len;
        r = fd_write_all(s->part, (const char *) data + done, len);
        if (r == 0) r = image__hash_add(&s->hash, (const char *) data + done, len);
        if (r < 0) return err_set(err, r, "cannot write an upload part");
        s->len += len;
        if (s->len == s->part_bytes) r = upload_part(s, err);
    }
    return r;
}

static int choose_upload_part_size(struct shipment *s, const struct snapstore *store,
                                   const struct snapstore_pack *pack, struct err *err) {
    uint64_t bytes = 0;
    for (size_t i = 0; i < pack->n_trees; i++) {
        struct snapstore_tree t;
        int r = snapstore_stat(store, &pack->trees[i], &t, err);
        if (r < 0) return r;
        bytes += t.bytes + t.files * SHIP_ENTRY_BYTES;
    }
    s->part_bytes = bytes / (FETCH_PARTS_MAX * 9 / 10);
    if (s->part_bytes < SHIP_PART_BYTES) s->part_bytes = SHIP_PART_BYTES;
    return 0;
}

static int start_upload_helper(struct shipment *s, const Orlop__Bucket *b, struct err *err) {
    auto_free struct fetch_image *i = mem_zalloc(sizeof *i);
    const char *host = strstr(b->url, "://");
    s->part = sys_memfd_create("orlop-part", MFD_CLOEXEC);
    if (!i || s->part < 0 || image__hash_init(&s->hash) < 0)
        return err_set(err, -ENOMEM, "cannot start an upload part");
    if (!host || strlen(b->url) >= sizeof i->url)
        return err_say(err, -EINVAL, "invalid bucket URL");
    i->mode = FETCH_BUCKET;
    snprintf(i->registry, sizeof i->registry, "%.*s", (int) strcspn(host + 3, "/"), host + 3);
    snprintf(i->url, sizeof i->url, "%s", b->url);
    snprintf(i->region, sizeof i->region, "%s", b->region);
    snprintf(i->login.user, sizeof i->login.user, "%s", b->access_key);
    snprintf(i->login.password, sizeof i->login.password, "%s", b->secret_key);
    int r = image__fetcher_start(i, -1, &s->fetcher, err);
    explicit_bzero(i, sizeof *i);
    return r < 0 ? r : wait_for_http_helper_reply(s, err);
}

/* Lets the fetcher finish its request and abort an incomplete upload, whose parts the store would bill. */
static void stop_upload_helper(struct shipment *s) {
    struct pollfd exited = {.fd = s->fetcher.control};
    if (s->fetcher.pid && shutdown(exited.fd, SHUT_WR) == 0) (void) poll(&exited, 1, SHIP_ABORT_MS);
    (void) helper_stop(&s->fetcher, SIGTERM);
}

int snap_upload_to_bucket(const struct snapstore *store, const struct snapstore_id *trees,
                          const Orlop__PackOrder *o, struct err *err) {
    struct shipment s = {.cancel = store->cancel, .fetcher.control = -1, .part = -1};
    struct snapstore_pack pack = {
        .trees = trees, .n_trees = o->n_trees, .pipe = {.write = append_to_upload, .ctx = &s}};
    struct snapstore_cipher cipher = {0};
    int r = choose_upload_part_size(&s, store, &pack, err);
    if (r == 0) r = start_upload_helper(&s, o->bucket, err);
    if (r == 0) r = append_to_upload(&s, o->head.data, o->head.len, err);
    if (r == 0) r = snapstore_cipher_init(&cipher, o->key.data, &pack.pipe, err);
    if (r == 0) r = snapstore_send(store, &pack, err);
    if (r == 0 && s.len) r = upload_part(&s, err);
    if (r == 0) r = upload_part(&s, err);
    snapstore_cipher_fini(&cipher);
    stop_upload_helper(&s);
    image__hash_fini(&s.hash);
    fd_close(&s.part);
    return r;
}

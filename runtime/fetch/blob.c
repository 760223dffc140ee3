// SPDX-License-Identifier: Apache-2.0
#include "runtime/fetch/blob.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "runtime/image/digest.h"

/* An attempt resets the retry count only if it downloads PROGRESS_BYTES, so a server that trickles
 * data is not retried forever. */
enum { PROGRESS_BYTES = 1 << 20, CHUNK = 128 << 10 };

struct load {
    const struct fetch_blob *blob;
    int fd;
    struct image_hash hash; /* of the first DONE bytes of the file */
    uint64_t done, from;    /* FROM: the offset of the current request */
    uint64_t skip;          /* response bytes to discard, because the file has them */
    bool begun;             /* the response has started */
    int64_t said_ms;
    void (*say)(void *ctx, uint64_t bytes);
    void *ctx;
};

static int discard_partial_download(struct load *l, struct err *err) {
    image__hash_fini(&l->hash);
    l->done = 0;
    int r = image__hash_init(&l->hash);
    if (r == 0 && ftruncate(l->fd, 0) < 0) r = -errno;
    return r < 0 ? err_set(err, r, "cannot start a layer download") : 0;
}

/* Hashes the data that an earlier pull left in the file. */
static int hash_partial_download(struct load *l, struct err *err) {
    struct stat st;
    if (fstat(l->fd, &st) < 0) return err_set(err, -errno, "cannot stat a layer");
    int r = image__hash_init(&l->hash);
    if (r < 0) return err_set(err, r, "cannot hash a layer");
    if ((uint64_t) st.st_size > l->blob->size) return discard_partial_download(l, err);
    auto_free char *chunk = mem_alloc(CHUNK);
    if (!chunk) return err_set(err, -ENOMEM, "cannot hash a layer");
    while (l->done < (uint64_t) st.st_size) {
        ssize_t n = pread(l->fd, chunk, CHUNK, (off_t) l->done);
        if (n <= 0) return n < 0 ? err_set(err, -errno, "cannot read a layer") : 0;
        r = image__hash_add(&l->hash, chunk, (size_t) n);
        if (r < 0) return err_set(err, r, "cannot hash a layer");
        l->done += (uint64_t) n;
    }
    return 0;
}

static int write_all(int fd, const char *data, size_t n, uint64_t at, struct err *err) {
    int r = fd_pwrite_all(fd, data, n, at);
    return r < 0 ? err_set(err, r, "cannot write to the image store") : 0;
}

/* Some servers ignore Range and send the whole blob, and some send the wrong range. */
static int check_response_range(struct load *l, const struct fetch_response *a, struct err *err) {
    l->begun = true;
    l->skip = a->status == 200 ? l->from : 0;
    if (a->status != 206 || a->from == l->from) return 0;
    return err_say(err, -EBADMSG, "%s returned the wrong byte range of a layer", a->host);
}

static void report_progress(struct load *l) {
    int64_t now = clock_mono_ms();
    if (now - l->said_ms < FETCH_PROGRESS_MS) return;
    l->said_ms = now;
    l->say(l->ctx, l->done);
}

/* A cache may fetch a whole layer before it sends the first byte. Progress reports keep the agent
 * from timing out meanwhile. */
static void on_transfer_progress(void *ctx, uint64_t) {
    report_progress(ctx);
}

static int on_bytes(void *ctx, const struct fetch_response *a, const char *data, size_t n,
                    struct err *err) {
    struct load *l = ctx;
    int r = l->begun ? 0 : check_response_range(l, a, err);
    if (r < 0) return r;
    size_t skip = n < l->skip ? n : (size_t) l->skip;
    l->skip -= skip;
    data += skip;
    n -= skip;
    if (n > l->blob->size - l->done)
        return err_say(err, -EBADMSG, "%s sent more of layer %.12s than the expected %llu bytes",
                       a->host, l->blob->hex, (unsigned long long) l->blob->size);
    r = write_all(l->fd, data, n, l->done, err);
    if (r == 0) r = image__hash_add(&l->hash, data, n);
    if (r < 0) return r;
    l->done += n;
    report_progress(l);
    return 0;
}

static int request_range(struct load *l, struct registry_conn *line, struct err *err) {
    char what[96];
    const char *type = l->blob->type;
    (void) snprintf(what, sizeof what, "%s/sha256:%s", *type ? "manifests" : "blobs", l->blob->hex);
    struct http_call call = {.accept = *type ? type : NULL,
                             .from = l->done,
                             .to = l->blob->size - 1,
                             .large = true,
                             .sent = on_transfer_progress,
                             .take = on_bytes,
                             .ctx = l};
    l->from = l->done;
    l->begun = false;
    int r = registry_request_with_fallback(line, what, &call, err);
    if (r == 0 && l->done < l->blob->size)
        r = err_say(err, -ECONNRESET, "%s truncated layer %.12s after %llu of %llu bytes",
                    line->answer.host, l->blob->hex, (unsigned long long) l->done,
                    (unsigned long long) l->blob->size);
    return r;
}

static int download_remainder(struct load *l, struct registry_conn *line, struct err *err) {
    bool restarted = false; /* only once, or partial responses and 416 could alternate forever */
    while (l->done < l->blob->size) {
        uint64_t before = l->done;
        int r = request_range(l, line, err);
        if (r == 0) break;
        if (line->answer.status == 416 && before && !restarted) { /* ranges are not supported */
            restarted = true;
            r = discard_partial_download(l, err);
            if (r < 0) return r;
            continue;
        }
        if (l->done > before && l->done - before >= PROGRESS_BYTES) line->tries = 0;
        if (registry_wait_before_retry(line, r, err) < 0) return r;
    }
    return 0;
}

static int verify_digest(struct load *l, struct err *err) {
    char hex[IMAGE_HEX_MAX];
    int r = image__hash_end(&l->hash, hex);
    if (r < 0) return err_set(err, r, "cannot hash a layer");
    if (str_eq(hex, l->blob->hex)) return 0;
    return err_say(err, -EBADMSG, "layer sha256:%.12s is damaged: its digest is sha256:%.12s",
                   l->blob->hex, hex);
}

int fetch_blob(struct registry_conn *line, const struct fetch_blob *b, int fd,
               void (*say)(void *ctx, uint64_t bytes), void *ctx, struct err *err) {
    struct load l = {.blob = b, .fd = fd, .say = say, .ctx = ctx};
    line->tries = 0;
    int r = hash_partial_download(&l, err);
    bool old = l.done > 0;
    if (r == 0) r = download_remainder(&l, line, err);
    if (r == 0) r = verify_digest(&l, err);
    if (r == -EBADMSG && old &&
        discard_partial_download(&l, err) == 0) { /* the resumed data may be corrupt */
        r = download_remainder(&l, line, err);
        if (r == 0) r = verify_digest(&l, err);
    }
    image__hash_fini(&l.hash);
    return r;
}

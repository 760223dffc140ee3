// SPDX-License-Identifier: Apache-2.0
#include "runtime/fetch/manifest.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/buf.h"
#include "proto/base/fd.h"
#include "runtime/fetch/registry_error.h"
#include "runtime/image/json.h"
#include "runtime/image/limits.h"
#include "runtime/image/platform.h"

/* A single Accept header, because some servers read only the first. */
static const char accepted[] = IMAGE_TYPE_INDEX
    ", " IMAGE_TYPE_MANIFEST ", application/vnd.docker.distribution.manifest.list.v2+json"
    ", application/vnd.docker.distribution.manifest.v2+json";

static int append_manifest_bytes(void *ctx, const struct fetch_response *a, const char *data,
                                 size_t n, struct err *err) {
    if (buf_add(ctx, data, n) == 0) return 0;
    return err_say(err, -EFBIG, "%s returned a manifest of more than %d MiB", a->host,
                   IMAGE_JSON_MAX >> 20);
}

/* HEAD does not count against registries' pull limits. Returns false if the registry rejects it. */
static bool digest_is_unchanged(struct registry_conn *l, const char *what) {
    const char *known = l->registry->image->known;
    struct http_call call = {.accept = accepted, .head = true};
    struct err err;
    if (!*known || registry_request_with_fallback(l, what, &call, &err) < 0) return false;
    return str_starts(l->answer.digest, "sha256:") && str_eq(l->answer.digest + 7, known);
}

/* A faulty or malicious registry may return another document than the requested one. */
static int verify_document(const struct registry_conn *l, const struct buf *text, const char *want,
                           char ret_hex[static IMAGE_HEX_MAX], struct err *err) {
    const struct fetch_response *a = &l->answer;
    if (str_starts(a->type, "text/html"))
        return registry_error(a, l->registry->image, CAUSE_LOGIN, err);
    int r = image__hash_bytes(buf_str(text), text->len, ret_hex);
    if (r < 0) return err_set(err, r, "cannot hash a manifest");
    const char *claimed = str_starts(a->digest, "sha256:") ? a->digest + 7 : ret_hex;
    if (str_eq(ret_hex, *want ? want : claimed)) return 0;
    return err_say(err, -EBADMSG, "%s returned a manifest that does not match sha256:%.12s",
                   a->host, *want ? want : claimed);
}

/* Downloads the path WHAT into TEXT. WANT is the expected digest, or "" for any. */
static int fetch_document(struct registry_conn *l, const char *what, const char *want,
                          struct buf *text, char ret_hex[static IMAGE_HEX_MAX], struct err *err) {
    int r;
    l->tries = 0;
    do {
        struct http_call call = {.accept = accepted, .take = append_manifest_bytes, .ctx = text};
        buf_reset(text);
        r = registry_request_with_fallback(l, what, &call, err);
    } while (r < 0 && registry_wait_before_retry(l, r, err) == 0);
    return r < 0 ? r : verify_document(l, text, want, ret_hex, err);
}

static int choose_platform(const struct fetch_image *i, const struct buf *text,
                           struct image_descriptor *ret, struct err *err) {
    struct image_index_doc doc = {0};
    struct image_platform p;
    char available[160];
    int r = image__platform_parse(i->platform, &p, err);
    if (r == 0) r = image__index_parse(buf_str(text), text->len, "image index", &doc, err);
    if (r < 0) return r;
    const struct image_descriptor *best = image__platform_choose(&doc, &p);
    image__platform_format_list(&doc, available, sizeof available);
    if (best) {
        *ret = *best;
        ret->name = NULL;
    } else
        r = image__platform_mismatch_error(&p, available, -ENOEXEC, err);
    image__index_doc_fini(&doc);
    return r;
}

static int write_document_and_record_size(int fd, const struct buf *text, struct fetch_reply *ret,
                                          size_t i, struct err *err) {
    int r = fd_write_all(fd, buf_str(text), text->len);
    if (r < 0) return err_set(err, r, "cannot write a manifest");
    ret->sizes[i] = text->len;
    return 0;
}

/* Follows indexes, which can be nested, down to the manifest. */
static int follow_indexes_to_manifest(struct registry_conn *l, int fd, struct buf *text,
                                      struct fetch_reply *ret, struct err *err) {
    for (size_t i = 0; i < FETCH_DOCUMENTS_MAX; i++) {
        enum image_media media;
        struct image_descriptor d = {0};
        char what[96], hex[IMAGE_HEX_MAX];
        int r = write_document_and_record_size(fd, text, ret, i, err);
        if (r == 0 && l->registry->image->foreign) /* apply the agent's limit before parsing */
            r = image__json_admit(buf_str(text), text->len, "index or manifest", err);
        if (r == 0) r = image__document_kind(buf_str(text), text->len, "manifest", &media, err);
        if (r < 0 || media == IMAGE_MEDIA_MANIFEST) return r;
        r = choose_platform(l->registry->image, text, &d, err);
        if (r < 0) return r;
        (void) snprintf(what, sizeof what, "manifests/sha256:%s", d.hex);
        r = fetch_document(l, what, d.hex, text, hex, err);
        if (r < 0) return r;
        if (text->len != d.size)
            return err_say(err, -EBADMSG, "manifest sha256:%.12s has %zu bytes, not %llu", d.hex,
                           text->len, (unsigned long long) d.size);
    }
    return err_say(err, -EINVAL, "indexes are nested deeper than %d", FETCH_DOCUMENTS_MAX);
}

static int resolve_manifest(struct registry_conn *l, int fd, struct buf *text,
                            struct fetch_reply *ret, struct err *err) {
    const struct fetch_image *i = l->registry->image;
    struct image_manifest m = {0};
    char what[160], hex[IMAGE_HEX_MAX];
    (void) snprintf(what, sizeof what, "manifests/%s%s", *i->hex ? "sha256:" : "",
                    *i->hex ? i->hex : i->tag);
    if (digest_is_unchanged(l, what)) return 0;
    int r = fetch_document(l, what, i->hex, text, hex, err);
    if (r == 0) r = follow_indexes_to_manifest(l, fd, text, ret, err);
    if (r == 0) r = image__manifest_parse(buf_str(text), text->len, "manifest", &m, err);
    image__manifest_fini(&m);
    return r;
}

int fetch_manifest(struct registry_conn *l, int fd, struct fetch_reply *ret, struct err *err) {
    struct buf text;
    buf_init(&text, IMAGE_JSON_MAX);
    *ret = (struct fetch_reply){.kind = FETCH_FOUND};
    int r = resolve_manifest(l, fd, &text, ret, err);
    buf_fini(&text);
    return r;
}

// SPDX-License-Identifier: Apache-2.0
#include "runtime/fetch/push.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "runtime/fetch/registry_error.h"
#include "runtime/image/digest.h"
#include "runtime/image/limits.h"
#include "runtime/image/manifest.h"

struct push {
    struct registry_conn *line;
    struct fetch_blob *blob;
    int fd;
    int64_t said_ms;
    void (*say)(void *ctx, uint64_t bytes);
    void *ctx;
    char url[HTTP_URL_MAX]; /* the current upload location */
};

static void on_sent(void *ctx, uint64_t bytes) {
    struct push *p = ctx;
    int64_t now = clock_mono_ms();
    if (now - p->said_ms < FETCH_PROGRESS_MS) return;
    p->said_ms = now;
    p->say(p->ctx, bytes);
}

static int response_error(const struct push *p, struct err *err) {
    const struct fetch_login *l = &p->line->registry->image->login;
    return registry_push_error(&p->line->answer, p->line->registry->image,
                               *l->user || *l->token ? CAUSE_LOGIN : CAUSE_NO_LOGIN, err);
}

/* Each response may change the upload URL. Without a Location header it stays the same. */
static int update_upload_url(struct push *p, struct err *err) {
    const char *to = p->line->answer.location;
    int r = *to ? http_resolve_location(p->url, to) : 0;
    return r < 0 ? err_say(err, r, "%s returned an invalid upload location", p->line->answer.host)
                 : 0;
}

/* Accepts any 2xx. The specification prescribes a status for each step, but registries deviate:
 * Amazon's returns 201 for data that is not committed yet. */
static int send_and_require_2xx(struct push *p, const char *url, struct http_call *call,
                                struct err *err) {
    int r = registry_send_to_current_endpoint(p->line, url, call, err);
    if (r < 0) return r;
    return http_is_success(p->line->answer.status) ? 0 : response_error(p, err);
}

static int start_upload(struct push *p, const char *query, struct err *err) {
    const struct registry *r = p->line->registry;
    struct http_call post = {.method = "POST"};
    const char *base = r->endpoints[atomic_load(&r->at)].url;
    if ((size_t) snprintf(p->url, sizeof p->url, "%s/v2/%s/blobs/uploads/%s", base,
                          r->image->repository, query) >= sizeof p->url)
        return err_say(err, -EINVAL, "the image's name is too long");
    int e = send_and_require_2xx(p, p->url, &post, err);
    if (e < 0 || (*query && p->line->answer.status == 201)) return e;
    if (!*p->line->answer.location)
        return err_say(err, -EBADMSG, "%s returned no upload location", p->line->answer.host);
    return update_upload_url(p, err);
}

/* 201 means that the blob was mounted. A registry that declines either starts an upload instead, or
 * returns an error. */
static int mount_or_start_upload(struct push *p, bool *ret_mounted, struct err *err) {
    const char *other = p->line->registry->image->from;
    auto_free char *from = http_escape(other);
    auto_free char *query =
        mem_printf("?mount=sha256%%3A%s&from=%s", p->blob->hex, from ? from : "");
    if (!from || !query) return err_set(err, -ENOMEM, "cannot push a layer");
    int r = *other ? start_upload(p, query, err) : -ENOENT;
    *ret_mounted = r == 0 && p->line->answer.status == 201;
    bool refused = !*other || (r < 0 && p->line->answer.status >= 400);
    return refused ? start_upload(p, "", err) : r;
}

static int upload_data(struct push *p, struct err *err) {
    struct http_call patch = {.method = "PATCH",
                              .type = "application/octet-stream",
                              .body = p->fd,
                              .size = p->blob->size,
                              .large = true,
                              .sent = on_sent,
                              .ctx = p};
    int r = send_and_require_2xx(p, p->url, &patch, err);
    return r < 0 ? r : update_upload_url(p, err);
}

/* This can be slow, because a registry may copy the whole blob to its storage now. */
static int commit_upload(struct push *p, struct err *err) {
    struct http_call put = {.method = "PUT", .large = true};
    auto_free char *url = mem_printf("%s%cdigest=sha256%%3A%s", p->url,
                                     strchr(p->url, '?') ? '&' : '?', p->blob->hex);
    return url ? send_and_require_2xx(p, url, &put, err)
               : err_set(err, -ENOMEM, "cannot push a layer");
}

static int push_layer(struct push *p, bool *ret_was_there, struct err *err) {
    struct http_call probe = {.head = true};
    char what[96];
    snprintf(what, sizeof what, "blobs/sha256:%s", p->blob->hex);
    int r = registry_send_to_current_endpoint(p->line, what, &probe, err);
    *ret_was_there = r == 0 && p->line->answer.status == 200;
    if (r < 0 || *ret_was_there) return r;
    r = mount_or_start_upload(p, ret_was_there, err);
    if (r < 0 || *ret_was_there) return r;
    r = upload_data(p, err);
    return r < 0 ? r : commit_upload(p, err);
}

static int put_manifest(struct push *p, struct http_call *put, struct err *err) {
    char what[160];
    snprintf(what, sizeof what, "manifests/%s%s", p->blob->below ? "sha256:" : "",
             p->blob->below ? p->blob->hex : p->line->registry->image->tag);
    put->method = "PUT";
    return send_and_require_2xx(p, what, put, err);
}

/* Old registries accept only Docker media types. A manifest inside an index cannot be converted,
 * because its digest must not change. */
static bool registry_rejected_oci_manifest(const struct push *p) {
    static const char *const words[] = {"MANIFEST_INVALID", "TAG_INVALID", "UNSUPPORTED"};
    const struct fetch_response *a = &p->line->answer;
    bool refuses = a->status == 415;
    for (size_t i = 0; i < array_len(words); i++)
        refuses |= a->status == 400 && strstr(a->text, words[i]) != NULL;
    return refuses && !p->blob->below && str_eq(p->blob->type, IMAGE_TYPE_MANIFEST);
}

static int push_as_docker(struct push *p, struct err *err) {
    auto_free char *text = mem_zalloc(p->blob->size + 1);
    auto_free char *docker = NULL;
    if (!text) return err_set(err, -ENOMEM, "cannot push a manifest");
    if (pread(p->fd, text, p->blob->size, 0) != (ssize_t) p->blob->size)
        return err_set(err, -EIO, "cannot read the data to upload");
    int r = image__manifest_to_docker(text, p->blob->size, &docker, err);
    if (r < 0) return r;
    struct http_call put = {
        .type = IMAGE_TYPE_DOCKER_MANIFEST, .text = docker, .size = strlen(docker)};
    r = put_manifest(p, &put, err);
    return r < 0 ? r : image__hash_bytes(docker, strlen(docker), p->blob->hex);
}

/* The manifest is pushed last, because it makes the image visible. */
static int push_manifest(struct push *p, struct err *err) {
    struct http_call put = {.type = p->blob->type, .body = p->fd, .size = p->blob->size};
    int r = put_manifest(p, &put, err);
    if (r == 0 || !registry_rejected_oci_manifest(p) || p->blob->size > IMAGE_JSON_MAX) return r;
    struct err why = {0};
    int again = push_as_docker(p, &why);
    if (again == -ENOTSUP) return r; /* the manifest has no Docker equivalent */
    if (err) *err = why;
    return again;
}

int push_blob(struct registry_conn *l, struct fetch_blob *b, int fd,
              void (*say)(void *ctx, uint64_t bytes), void *ctx, bool *ret_was_there,
              struct err *err) {
    auto_free struct push *p = mem_zalloc(sizeof *p);
    if (!p) return err_set(err, -ENOMEM, "cannot push a layer");
    *p = (struct push){.line = l, .blob = b, .fd = fd, .say = say, .ctx = ctx};
    for (;;) {
        int r = *b->type ? push_manifest(p, err) : push_layer(p, ret_was_there, err);
        if (r == 0 || registry_wait_before_retry(l, r, err) < 0) return r;
    }
}

// SPDX-License-Identifier: Apache-2.0
#include "runtime/fetch/bucket.h"

#include <errno.h>
#include <openssl/evp.h>
#include <poll.h>
#include <stdio.h>
#include <unistd.h>

#include "proto/base/buf.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/codec/base64.h"
#include "proto/platform/helper.h"
#include "runtime/image/digest.h"

#define TAG_LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789\"-_.=+/"

enum {
    UPLOAD_TRIES = 9, /* about 8 minutes: a failed upload restarts from its first byte */
    MD5_HEADER_MAX = 48,
    MD5_BUFFER_BYTES = 64 << 10,
};

struct upload {
    int control; /* the agent hangs up to cancel */
    struct registry_conn line;
    const struct fetch_image *object;
    char *id; /* URL-escaped; NULL before the upload starts */
    unsigned n_parts;
    struct buf parts; /* as XML */
};

bool bucket_xml_element_text(const char *xml, const char *name, char *ret, size_t size) {
    char open[32];
    size_t n = 0;
    (void) snprintf(open, sizeof open, "<%s>", name);
    const char *text = strstr(xml, open);
    if (!text) return false;
    text += strlen(open);
    while (text[n] >= ' ' && text[n] <= '~' && text[n] != '<' && text[n] != '&') n++;
    if (!n || n >= size || text[n] != '<') return false;
    memcpy(ret, text, n);
    ret[n] = 0;
    return true;
}

/* CompleteMultipartUpload can fail with HTTP 200. The message of a 403 is omitted: it may quote the signed request. */
static int check_response(const struct fetch_response *a, struct err *err) {
    char code[64] = "", detail[256] = "";
    const char *lead = "";
    if (http_is_success(a->status) && !strstr(a->text, "<Error>")) return 0;
    bool has_code = bucket_xml_element_text(a->text, "Code", code, sizeof code);
    if (a->status != 403 && bucket_xml_element_text(a->text, "Message", detail, sizeof detail))
        lead = ": ";
    if (bucket_xml_element_text(a->text, "Endpoint", detail, sizeof detail))
        lead = ": use endpoint ";
    if (str_eq(code, "AuthorizationHeaderMalformed") &&
        bucket_xml_element_text(a->text, "Region", detail, sizeof detail))
        lead = ": use region ";
    return err_say(err, a->status == 403 ? -EACCES : -EIO,
                   "%s rejected the upload: %s%sHTTP %ld%s%s", a->host, code, has_code ? ", " : "",
                   a->status, lead, detail);
}

/* S3 reports some transient errors with 200 or 400. */
static long status_for_retry(const struct fetch_response *a) {
    static const char *const transient[] = {"InternalError", "RequestTimeout", "ServiceUnavailable",
                                            "SlowDown"};
    char code[64] = "";
    (void) bucket_xml_element_text(a->text, "Code", code, sizeof code);
    for (size_t i = 0; i < array_len(transient); i++)
        if (str_eq(code, transient[i])) return 503;
    return a->status;
}

/* QUERY must be in canonical form, because older libcurl versions sign it as is. HEX is the body's
 * SHA-256, or NULL to hash CALL's text. */
static int send_signed_request(struct upload *u, const char *query, struct http_call call,
                               const char *hex, struct err *err) {
    struct registry_conn *l = &u->line;
    char own_hex[IMAGE_HEX_MAX];
    auto_free char *url = mem_printf("%s?%s%s", u->object->url, query, u->id ? u->id : "");
    if (!url || (!hex && image__hash_bytes(call.text, call.size, own_hex) < 0))
        return err_set(err, -ENOMEM, "cannot build an S3 request");
    const struct http_signer signer = {u->object->region, u->object->login.user,
                                       u->object->login.password, hex ? hex : own_hex};
    call.url = url;
    call.signer = &signer;
    call.large = true;
    for (unsigned tries = 1;; tries++) {
        int r = http_request_with_redirects(l->http, &call, &l->answer, err);
        int code = r;
        if (r == 0) r = check_response(&l->answer, err);
        int64_t pause_ms =
            r == 0 ? -1
                   : fetch_retry_delay_ms(&l->options.patience, tries, code,
                                          status_for_retry(&l->answer), l->answer.retry_after_s);
        if (pause_ms < 0 ||
            poll(&(struct pollfd){.fd = u->control, .events = POLLIN}, 1, (int) pause_ms) > 0)
            return r;
    }
}

static int begin_upload(struct upload *u, struct err *err) {
    char id[1024];
    const struct http_call call = {
        .method = "POST", .text = "", .type = "application/octet-stream"};
    int r = send_signed_request(u, "uploads=", call, NULL, err);
    if (r < 0) return r;
    if (!bucket_xml_element_text(u->line.answer.text, "UploadId", id, sizeof id))
        return err_say(err, -EBADMSG, "%s returned an invalid S3 response", u->line.answer.host);
    u->id = http_escape(id);
    u->line.options.patience.tries = UPLOAD_TRIES;
    buf_puts(&u->parts, "<CompleteMultipartUpload>");
    return u->id ? 0 : err_set(err, -ENOMEM, "cannot build an S3 request");
}

/* Buckets with Object Lock require Content-MD5. False if MD5 is unavailable, as in FIPS mode. */
static bool make_md5_header(int fd, uint64_t size, char ret[static MD5_HEADER_MAX]) {
    unsigned char md5[EVP_MAX_MD_SIZE];
    auto_free char *data = mem_alloc(MD5_BUFFER_BYTES);
    EVP_MD_CTX *ctx = EVP_MD_CTX_new();
    bool ok = data && ctx && EVP_DigestInit_ex(ctx, EVP_md5(), NULL);
    for (uint64_t at = 0; ok && at < size;) {
        ssize_t n = pread(fd, data, size - at < MD5_BUFFER_BYTES ? size - at : MD5_BUFFER_BYTES,
                          (off_t) at);
        ok = n > 0 && EVP_DigestUpdate(ctx, data, (size_t) n);
        at += (uint64_t) n;
    }
    ok = ok && EVP_DigestFinal_ex(ctx, md5, NULL);
    EVP_MD_CTX_free(ctx);
    if (ok) base64_encode(md5, 16, 0, stpcpy(ret, "Content-MD5: "));
    return ok;
}

static int put_part(struct upload *u, const struct fetch_blob *b, int fd, struct err *err) {
    char query[48];
    char md5[MD5_HEADER_MAX];
    const char *const headers[] = {make_md5_header(fd, b->size, md5) ? md5 : NULL, NULL};
    const char *tag = u->line.answer.etag;
    if (++u->n_parts > FETCH_PARTS_MAX)
        return err_say(err, -EFBIG, "the upload has too many parts");
    (void) snprintf(query, sizeof query, "partNumber=%u&uploadId=", u->n_parts);
    int r = send_signed_request(
        u, query,
        (struct http_call){.method = "PUT", .body = fd, .size = b->size, .headers = headers},
        b->hex, err);
    if (r < 0) return r;
    if (!*tag || tag[strspn(tag, TAG_LETTERS)])
        return err_say(err, -EBADMSG, "%s returned an invalid S3 response", u->line.answer.host);
    buf_printf(&u->parts, "<Part><PartNumber>%u</PartNumber><ETag>%s</ETag></Part>", u->n_parts,
               tag);
    return 0;
}

static int complete_upload(struct upload *u, struct err *err) {
    if (buf_puts(&u->parts, "</CompleteMultipartUpload>") < 0)
        return err_set(err, buf_error(&u->parts), "cannot build an S3 request");
    const struct http_call call = {.method = "POST",
                                   .text = u->parts.data,
                                   .size = u->parts.len,
                                   .type = "application/xml",
                                   .padded = true};
    int r = send_signed_request(u, "uploadId=", call, NULL, err);
    if (r < 0 || strstr(u->line.answer.text, "<CompleteMultipartUploadResult")) return r;
    return err_say(err, -EBADMSG, "%s did not confirm that the upload is complete",
                   u->line.answer.host);
}

/* Returns 1 when the upload is complete. */
static int handle_agent_request(struct upload *u, int control, struct err *err) {
    struct fetch_blob b;
    auto_fd int fd = -1;
    if (helper_recv(control, &b, sizeof b, &fd) <= 0)
        return err_say(err, -ECANCELED, "the upload was cancelled");
    if (b.size) return put_part(u, &b, fd, err);
    int r = complete_upload(u, err);
    return r < 0 ? r : 1;
}

void bucket_serve_multipart_upload(int control, struct registry *r) {
    auto_free struct upload *u = mem_zalloc(sizeof *u);
    struct fetch_reply a = {.kind = FETCH_FOUND};
    if (!u || registry_conn_init(&u->line, r) < 0) return;
    u->object = r->image;
    u->control = control;
    (void) snprintf(u->line.options.host, sizeof u->line.options.host, "%s", r->image->registry);
    buf_init(&u->parts, (size_t) FETCH_PARTS_MAX * 256);
    int e = begin_upload(u, &a.err);
    for (; e == 0 && helper_send(control, &a, sizeof a, -1) == 0; a.kind = FETCH_LOADED)
        e = handle_agent_request(u, control, &a.err);
    u->line.options.patience.tries = 0;
    if (e <= 0 && u->id) { /* abort, or the parts remain and are billed */
        struct err ignored;
        send_signed_request(u, "uploadId=", (struct http_call){.method = "DELETE", .text = ""},
                            NULL, &ignored);
    }
    a.kind = e > 0 ? FETCH_LOADED : FETCH_FAILED;
    a.err.code = e > 0 ? 0 : e;
    if (helper_send(control, &a, sizeof a, -1) < 0) {
        /* the agent has hung up */
    }
    mem_free(u->id);
    buf_fini(&u->parts);
    registry_conn_fini(&u->line);
}

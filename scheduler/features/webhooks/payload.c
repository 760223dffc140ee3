// SPDX-License-Identifier: Apache-2.0
#include "payload.h"

#include <inttypes.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <time.h>

#include "proto/base/buf.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/tenant.h"

/* A text of an event may be cut within a character. */
static void put_string(struct buf *b, const char *s, size_t len) {
    buf_putc(b, '"');
    for (size_t i = 0, n; i < len; i += n ? n : 1) {
        uint32_t c;
        n = str_utf8(s + i, len - i, &c);
        if (!n)
            buf_putc(b, '?');
        else if (c < ' ' || c == '"' || c == '\\')
            buf_printf(b, c < ' ' ? "\\u%04x" : "\\%c", c);
        else
            buf_add(b, s + i, n);
    }
    buf_putc(b, '"');
}

static void put_field(struct buf *b, const char *name, const char *value) {
    buf_printf(b, ",\"%s\":", name);
    put_string(b, value, strlen(value));
}

static void put_body(struct buf *b, const Orlop__Event *e) {
    const char *const fields[][2] = {
        {"app", tenant_bare(e->app)}, {"service", e->service}, {"name", e->name}, {"task", e->task},
        {"container", e->container},  {"image", e->image},     {"text", e->text}};
    char when[32];
    struct tm tm = {0};
    (void) gmtime_r(&(time_t){e->time_unix_ms / 1000}, &tm);
    (void) strftime(when, sizeof when, "%Y-%m-%dT%H:%M:%S", &tm);
    buf_printf(b, "{\"type\":\"%s\",\"timestamp\":\"%s.%03dZ\",\"data\":{\"tenant\":", e->kind,
               when, (int) (e->time_unix_ms % 1000));
    const struct tenant_id tenant = tenant_of(e->app);
    put_string(b, tenant.name, strlen(tenant.name));
    for (size_t i = 0; i < array_len(fields); i++) put_field(b, fields[i][0], fields[i][1]);
    if (e->exited) buf_printf(b, ",\"exit_code\":%d", e->exit_code);
    const char *const problem[][2] = {
        {"code", e->code}, {"severity", e->severity}, {"remedy", e->remedy}};
    for (size_t i = 0; *e->code && i < array_len(problem); i++)
        put_field(b, problem[i][0], problem[i][1]);
    buf_puts(b, "}}");
}

struct webhook_payload *payload_new(const Orlop__Event *e, const char *id) {
    struct buf b;
    buf_init(&b, WEBHOOK_BODY_MAX - 1);
    put_body(&b, e);
    struct webhook_payload *l = buf_error(&b) ? NULL : mem_zalloc(sizeof *l + b.len + 1);
    if (l) snprintf(l->id, sizeof l->id, "%s", id);
    if (l) l->of_tenant = tenant_of(e->app).set;
    if (l) memcpy(l->body, b.data, b.len);
    buf_fini(&b);
    return l;
}

bool payload_post(const struct webhook_payload *l, const Orlop__StoredWebhook *to, int64_t now_s,
                  struct webhook_post *ret) {
    unsigned char mac[EVP_MAX_MD_SIZE], text[EVP_MAX_MD_SIZE / 3 * 4 + 5];
    unsigned n;
    auto_free char *content = mem_printf("%s.%" PRId64 ".%s", l->id, now_s, l->body);
    if (!content || !HMAC(EVP_sha256(), to->secret.data, (int) to->secret.len,
                          (const unsigned char *) content, strlen(content), mac, &n))
        return false;
    EVP_EncodeBlock(text, mac, (int) n);
    memset(ret, 0, sizeof *ret);
    snprintf(ret->url, sizeof ret->url, "%s", to->url);
    snprintf(ret->headers[0], sizeof *ret->headers, "webhook-id: %s", l->id);
    snprintf(ret->headers[1], sizeof *ret->headers, "webhook-timestamp: %" PRId64, now_s);
    snprintf(ret->headers[2], sizeof *ret->headers, "webhook-signature: v1,%s", text);
    snprintf(ret->body, sizeof ret->body, "%s", l->body);
    return true;
}

int64_t payload_pause_ms(unsigned tries, const struct webhook_result *r) {
    enum { GONE = 410 };
    static const int64_t pauses_s[PAYLOAD_TRIES - 1] = {1, 5, 15, 60, 300, 900, 1800};
    if (r->status == GONE || !tries || tries >= PAYLOAD_TRIES) return -1;
    int64_t s = r->retry_after_s > pauses_s[tries - 1] ? r->retry_after_s : pauses_s[tries - 1];
    return s < PAYLOAD_PAUSE_MAX_MS / 1000 ? s * 1000 : PAYLOAD_PAUSE_MAX_MS;
}

// SPDX-License-Identifier: Apache-2.0
#include "payload.h"

#include <errno.h>
#include <inttypes.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/sha.h>

#include "proto/base/buf.h"
#include "proto/base/hex.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/base/timestamp.h"
#include "proto/codec/base64.h"
#include "proto/model/tenant.h"

/* Event text may have been truncated inside a UTF-8 sequence. */
static void put_json_string(struct buf *b, const char *s, size_t len) {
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

static void put_json_field(struct buf *b, const char *name, const char *value) {
    buf_printf(b, ",\"%s\":", name);
    put_json_string(b, value, strlen(value));
}

static void put_standard_body(struct buf *b, const Orlop__Event *e) {
    const char *const fields[][2] = {
        {"app", tenant_bare(e->app)}, {"service", e->service}, {"name", e->name}, {"task", e->task},
        {"container", e->container},  {"image", e->image},     {"text", e->text}};
    char when[TIMESTAMP_MAX];
    buf_printf(b, "{\"type\":\"%s\",\"timestamp\":\"%s\",\"data\":{\"tenant\":", e->kind,
               timestamp_of_ms(e->time_unix_ms, when));
    const struct tenant_id tenant = tenant_of(e->app);
    put_json_string(b, tenant.name, strlen(tenant.name));
    for (size_t i = 0; i < array_len(fields); i++) put_json_field(b, fields[i][0], fields[i][1]);
    if (e->exited) buf_printf(b, ",\"exit_code\":%d", e->exit_code);
    const char *const problem[][2] = {
        {"code", e->code}, {"severity", e->severity}, {"remedy", e->remedy}};
    for (size_t i = 0; *e->code && i < array_len(problem); i++)
        put_json_field(b, problem[i][0], problem[i][1]);
    buf_puts(b, "}}");
}

/* "[critical] problem.opened shop/web: TEXT", and the remedy on a second line. The limits keep the text below
 * PAYLOAD_TEXT_MAX. */
void payload_describe_event(struct buf *b, const Orlop__Event *e) {
    bool opened = str_eq(e->kind, "problem.opened");
    bool resolved = str_eq(e->kind, "problem.resolved");
    if (resolved) buf_puts(b, "[ok] ");
    if (opened) buf_printf(b, "[%.16s] ", e->severity);
    buf_printf(b, "%.32s", e->kind);
    if (*e->app) buf_printf(b, " %.130s", e->app);
    if (*e->service) buf_printf(b, "/%.64s", e->service);
    if (*e->name && !str_eq(e->name, tenant_bare(e->app))) buf_printf(b, " %.130s", e->name);
    if (*e->text) buf_printf(b, resolved ? ": this has ended (was %.600s)" : ": %.600s", e->text);
    if (opened && *e->remedy) buf_printf(b, "\n%.300s", e->remedy);
}

/* Event text can come from a container, so it must not become a mention or a disguised link. */
static void escape_markup(struct buf *b, const char *text, bool slack) {
    for (; *text; text++) {
        if (slack && *text == '&')
            buf_puts(b, "&amp;");
        else if (slack && (*text == '<' || *text == '>'))
            buf_puts(b, *text == '<' ? "&lt;" : "&gt;");
        else if (!slack && *text == '`') /* would end the code block */
            buf_putc(b, '\'');
        else
            buf_putc(b, *text);
    }
}

static void put_chat_body(struct buf *b, const char *plain, bool slack) {
    struct buf text;
    buf_init(&text, WEBHOOK_BODY_MAX);
    if (!slack) buf_puts(&text, "```\n");
    escape_markup(&text, plain, slack);
    if (!slack) buf_puts(&text, "\n```");
    buf_puts(b, slack ? "{\"text\":" : "{\"content\":");
    put_json_string(b, buf_str(&text), text.len);
    buf_puts(b, slack ? ",\"mrkdwn\":false,\"unfurl_links\":false,\"unfurl_media\":false}"
                      : ",\"allowed_mentions\":{\"parse\":[]}}");
    if (buf_error(&text)) b->error = -ENOMEM;
    buf_fini(&text);
}

/* Consumes BODY. */
static struct webhook_payload *payload_from_body(struct buf *body, const char *id) {
    struct webhook_payload *l = buf_error(body) ? NULL : mem_zalloc(sizeof *l + body->len + 1);
    if (l) snprintf(l->id, sizeof l->id, "%s", id);
    if (l) memcpy(l->body, body->data, body->len);
    buf_fini(body);
    return l;
}

struct webhook_payload *payload_new_text(const char *text, const char *id, const char *format) {
    struct buf b;
    buf_init(&b, WEBHOOK_BODY_MAX - 1);
    put_chat_body(&b, text, str_eq(format, "slack"));
    return payload_from_body(&b, id);
}

struct webhook_payload *payload_new(const Orlop__Event *e, const char *id, const char *format) {
    struct webhook_payload *l;
    struct buf b;
    buf_init(&b, WEBHOOK_BODY_MAX - 1);
    if (*format) {
        payload_describe_event(&b, e);
        l = buf_error(&b) ? NULL : payload_new_text(buf_str(&b), id, format);
        buf_fini(&b);
    } else {
        put_standard_body(&b, e);
        l = payload_from_body(&b, id);
    }
    if (!l) return NULL;

    l->idx = e->idx;
    l->time_ms = e->time_unix_ms;
    l->of_tenant = tenant_of(e->app).set;
    l->urgent = str_eq(e->severity, "critical");
    return l;
}

/* The journal repairs a character that truncation has split, so the end of a long text is left out. */
char *payload_id_of(const Orlop__Event *e, char buf[static PAYLOAD_ID_MAX]) {
    enum { ID_BYTES = 16 };
    char identity[2048];
    unsigned char digest[SHA256_DIGEST_LENGTH];
    snprintf(identity, sizeof identity,
             "%" PRIu64 " %" PRId64 "\n%.32s\n%.200s\n%.64s\n%.64s\n%.500s\n%.240s", e->idx,
             e->time_unix_ms, e->kind, e->app, e->service, e->task, e->name, e->text);
    SHA256((const unsigned char *) identity, strlen(identity), digest);

    hex_encode(digest, ID_BYTES, stpcpy(buf, "msg_"));
    return buf;
}

bool payload_build_signed_post(const struct webhook_payload *l, const Orlop__StoredWebhook *to,
                               int64_t now_s, struct webhook_post *ret) {
    unsigned char mac[EVP_MAX_MD_SIZE];
    char text[BASE64_SIZE(EVP_MAX_MD_SIZE)];
    unsigned n;
    auto_free char *content = mem_printf("%s.%" PRId64 ".%s", l->id, now_s, l->body);
    if (!content || !HMAC(EVP_sha256(), to->secret.data, (int) to->secret.len,
                          (const unsigned char *) content, strlen(content), mac, &n))
        return false;
    base64_encode(mac, n, 0, text);
    memset(ret, 0, sizeof *ret);
    snprintf(ret->url, sizeof ret->url, "%s", to->url);
    snprintf(ret->headers[0], sizeof *ret->headers, "webhook-id: %s", l->id);
    snprintf(ret->headers[1], sizeof *ret->headers, "webhook-timestamp: %" PRId64, now_s);
    snprintf(ret->headers[2], sizeof *ret->headers, "webhook-signature: v1,%s", text);
    snprintf(ret->body, sizeof ret->body, "%s", l->body);
    return true;
}

/* Such a failure says nothing about the event, so dropping it would only lose it and try the next one. */
static bool receiver_is_unavailable(const struct webhook_result *r) {
    enum { TOO_MANY_REQUESTS = 429, BAD_GATEWAY = 502, GATEWAY_TIMEOUT = 504 };
    return !r->status || r->status == TOO_MANY_REQUESTS ||
           (r->status >= BAD_GATEWAY && r->status <= GATEWAY_TIMEOUT);
}

int64_t payload_retry_delay_ms(unsigned tries, const struct webhook_result *r) {
    enum { GONE = 410 };
    static const int64_t pauses_s[PAYLOAD_TRIES - 1] = {1, 5, 15, 60, 300, 900, 1800};
    if (r->status == GONE || !tries) return -1;
    if (tries >= PAYLOAD_TRIES && !receiver_is_unavailable(r)) return -1;
    const int64_t pause_s = pauses_s[tries < PAYLOAD_TRIES ? tries - 1 : PAYLOAD_TRIES - 2];
    int64_t s = r->retry_after_s > pause_s ? r->retry_after_s : pause_s;
    return s < PAYLOAD_PAUSE_MAX_MS / 1000 ? s * 1000 : PAYLOAD_PAUSE_MAX_MS;
}

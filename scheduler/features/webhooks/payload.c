// SPDX-License-Identifier: Apache-2.0
#include "payload.h"

#include <errno.h>
#include <inttypes.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <time.h>

#include "proto/base/buf.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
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
    char when[32];
    struct tm tm = {0};
    (void) gmtime_r(&(time_t){e->time_unix_ms / 1000}, &tm);
    (void) strftime(when, sizeof when, "%Y-%m-%dT%H:%M:%S", &tm);
    buf_printf(b, "{\"type\":\"%s\",\"timestamp\":\"%s.%03dZ\",\"data\":{\"tenant\":", e->kind,
               when, (int) (e->time_unix_ms % 1000));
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

/* "[critical] problem.opened shop/web: TEXT", and the remedy on a second line. The limits keep the text below Discord's
 * 2000 characters and, once it is escaped, below WEBHOOK_BODY_MAX. */
static void describe_event(struct buf *b, const Orlop__Event *e) {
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

static void put_chat_body(struct buf *b, const Orlop__Event *e, bool slack) {
    struct buf plain, text;
    buf_init(&plain, WEBHOOK_BODY_MAX);
    buf_init(&text, WEBHOOK_BODY_MAX);
    describe_event(&plain, e);
    if (!slack) buf_puts(&text, "```\n");
    escape_markup(&text, buf_str(&plain), slack);
    if (!slack) buf_puts(&text, "\n```");
    buf_puts(b, slack ? "{\"text\":" : "{\"content\":");
    put_json_string(b, buf_str(&text), text.len);
    buf_puts(b, slack ? ",\"mrkdwn\":false,\"unfurl_links\":false,\"unfurl_media\":false}"
                      : ",\"allowed_mentions\":{\"parse\":[]}}");
    if (buf_error(&plain) || buf_error(&text)) b->error = -ENOMEM;
    buf_fini(&plain);
    buf_fini(&text);
}

struct webhook_payload *payload_new(const Orlop__Event *e, const char *id, const char *format) {
    struct buf b;
    buf_init(&b, WEBHOOK_BODY_MAX - 1);
    if (*format)
        put_chat_body(&b, e, str_eq(format, "slack"));
    else
        put_standard_body(&b, e);
    struct webhook_payload *l = buf_error(&b) ? NULL : mem_zalloc(sizeof *l + b.len + 1);
    if (l) snprintf(l->id, sizeof l->id, "%s", id);
    if (l) l->of_tenant = tenant_of(e->app).set;
    if (l) l->urgent = str_eq(e->severity, "critical");
    if (l) memcpy(l->body, b.data, b.len);
    buf_fini(&b);
    return l;
}

bool payload_build_signed_post(const struct webhook_payload *l, const Orlop__StoredWebhook *to,
                               int64_t now_s, struct webhook_post *ret) {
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

int64_t payload_retry_delay_ms(unsigned tries, const struct webhook_result *r) {
    enum { GONE = 410 };
    static const int64_t pauses_s[PAYLOAD_TRIES - 1] = {1, 5, 15, 60, 300, 900, 1800};
    if (r->status == GONE || !tries || tries >= PAYLOAD_TRIES) return -1;
    int64_t s = r->retry_after_s > pauses_s[tries - 1] ? r->retry_after_s : pauses_s[tries - 1];
    return s < PAYLOAD_PAUSE_MAX_MS / 1000 ? s * 1000 : PAYLOAD_PAUSE_MAX_MS;
}

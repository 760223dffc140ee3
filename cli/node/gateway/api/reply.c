// SPDX-License-Identifier: Apache-2.0
#include "reply.h"

#include <errno.h>
#include <stdarg.h>

#include "cli/core/cli.h"
#include "cli/docker/dump.h"
#include "cli/output/render.h"

json_t *reply_error_json(const struct err *err) {
    struct err plain = *err;
    const char *code = strerrorname_np(-err->code);
    /* The text may quote client input, or be truncated inside a UTF-8 sequence. */
    str_make_printable(plain.text, "");
    return need(json_pack("{s:{s:s, s:s}}", "error", "code", code ? code : "EIO", "message",
                          *plain.text ? plain.text : err_text(err->code)));
}

unsigned reply_http_status(int code) {
    static const struct {
        int code;
        unsigned status;
    } all[] = {{EINVAL, 400},    {ERANGE, 400},     {EBADMSG, 400},    {ENAMETOOLONG, 400},
               {ENOKEY, 401},    {EPERM, 403},      {EACCES, 403},     {EDQUOT, 403},
               {ENOENT, 404},    {ESRCH, 404},      {EBUSY, 409},      {EEXIST, 409},
               {ESTALE, 409},    {ENOTEMPTY, 409},  {EADDRINUSE, 409}, {E2BIG, 413},
               {EFBIG, 413},     {EMFILE, 429},     {ENOSYS, 501},     {ENOTSUP, 501},
               {EAGAIN, 503},    {ECONNRESET, 503}, {ENOBUFS, 503},    {ENOTCONN, 503},
               {EHOSTDOWN, 503}, {ETIMEDOUT, 503},  {ENOSPC, 507}};
    for (size_t i = 0; i < array_len(all); i++)
        if (all[i].code == -code) return all[i].status;
    return 500;
}

void reply_send_error(struct call *c, const struct err *err) {
    unsigned status = reply_http_status(err->code);
    if (status == 401) {
        http_set_header(c->http, "WWW-Authenticate", "Bearer");
        http_deauthenticate(c->http);
    }
    if (status == 429 || status == 503) http_set_header(c->http, "Retry-After", "1");

    json_t *body = reply_error_json(err);
    if (c->refusal && c->refusal->n_consequences) {
        ensure(json_object_update_new(body, render_json_of(&c->refusal->base)) == 0);
    }
    call_respond(c, status, body);
}

void reply_error_with_status(struct call *c, unsigned status, int code, const char *fmt, ...) {
    struct err err = {.code = code};
    va_list ap;
    va_start(ap, fmt);
    vsnprintf(err.text, sizeof err.text, fmt, ap);
    va_end(ap);
    call_respond(c, status, reply_error_json(&err));
}

/* These write the same JSON as render_json_of without building a tree, which can take hundreds of
 * times the size of the packed message. */

static void put_message(struct dump *d, const ProtobufCMessage *m);

static void put_field_value(struct dump *d, const ProtobufCFieldDescriptor *f, const void *at) {
    if (f->type == PROTOBUF_C_TYPE_MESSAGE) {
        put_message(d, *(const ProtobufCMessage *const *) at);
        return;
    }
    json_auto_t *j = render_json_value(f, at);
    dump_value(d, j ? j : json_null());
}

static void put_list(struct dump *d, const ProtobufCFieldDescriptor *f, const char *base) {
    const char *v;
    size_t n;
    memcpy(&n, base + f->quantifier_offset, sizeof n);
    memcpy(&v, base + f->offset, sizeof v);
    dump_raw(d, "[");
    for (size_t i = 0; i < n && !buf_error(d->to); i++) {
        if (i) dump_raw(d, ",");
        put_field_value(d, f, v + i * render_size_of(f->type));
    }
    dump_raw(d, "]");
}

static void put_message(struct dump *d, const ProtobufCMessage *m) {
    const char *base = (const char *) m, *before = "\"";
    dump_raw(d, "{");
    for (unsigned i = 0; i < m->descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *f = &m->descriptor->fields[i];
        bool many = f->label == PROTOBUF_C_LABEL_REPEATED;
        if (!many && !render_is_set(f, base)) continue;
        dump_raw(d, before);
        dump_raw(d, f->name);
        dump_raw(d, "\":");
        before = ",\"";
        if (many)
            put_list(d, f, base);
        else
            put_field_value(d, f, base + f->offset);
    }
    dump_raw(d, "}");
}

static void append_message_json(struct buf *to, const ProtobufCMessage *m) {
    struct dump d = {.to = to};
    put_message(&d, m);
    dump_flush(&d);
}

void reply_message(struct call *c, const ProtobufCMessage *m) {
    struct buf b;
    buf_init(&b, HTTP_RESPONSE_MAX);
    append_message_json(&b, m);
    (void) buf_putc(&b, '\n');
    if (!c->fini) call_reset_arena(c); /* free memory now: the client may never read */
    http_respond(c->http, 200, "application/json", &b);
}

bool reply_append_packed_as_json(struct buf *to, const ProtobufCMessageDescriptor *desc,
                                 const void *body, size_t len) {
    struct arena a;
    arena_init(&a, REPLY_ARENA_BYTES);
    const ProtobufCMessage *m = arena_unpack(&a, desc, body, len);
    if (m) append_message_json(to, m);
    arena_fini(&a);
    return m != NULL;
}

void reply_format_error(struct buf *to, const char *sentence) {
    struct err err = {0};
    (void) err_say(&err, -E2BIG, "%s", sentence);
    json_auto_t *j = reply_error_json(&err);
    dump_json(j, to);
}

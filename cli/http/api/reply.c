// SPDX-License-Identifier: Apache-2.0
#include "reply.h"

#include <errno.h>
#include <stdarg.h>

#include "cli/cli.h"
#include "cli/docker/dump.h"
#include "cli/screen/render.h"

json_t *reply_error(const struct err *err) {
    struct err plain = *err;
    const char *code = strerrorname_np(-err->code);
    str_make_printable(plain.text, ""); /* it quotes what was sent, and may be cut in a character */
    return need(json_pack("{s:{s:s, s:s}}", "error", "code", code ? code : "EIO", "message",
                          *plain.text ? plain.text : err_text(err->code)));
}

static unsigned status_for(int code) {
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

void reply_refuse(struct call *c, const struct err *err) {
    unsigned status = status_for(err->code);
    if (status == 401) {
        http_set_header(c->http, "WWW-Authenticate", "Bearer");
        http_disown(c->http);
    }
    if (status == 429 || status == 503) http_set_header(c->http, "Retry-After", "1");
    call_answer(c, status, reply_error(err));
}

void reply_status(struct call *c, unsigned status, int code, const char *fmt, ...) {
    struct err err = {.code = code};
    va_list ap;
    va_start(ap, fmt);
    vsnprintf(err.text, sizeof err.text, fmt, ap);
    va_end(ap);
    call_answer(c, status, reply_error(&err));
}

void reply_message(struct call *c, const ProtobufCMessage *m) {
    call_answer(c, 200, render_json_of(m));
}

json_t *reply_unpack(const ProtobufCMessageDescriptor *desc, const void *body, size_t len) {
    struct arena a;
    arena_init(&a, CALL_ARENA_MAX);
    const ProtobufCMessage *m = arena_unpack(&a, desc, body, len);
    json_t *j = m ? render_json_of(m) : NULL;
    arena_fini(&a);
    return j;
}

void reply_complain(struct buf *to, const char *sentence) {
    struct err err = {0};
    (void) err_say(&err, -E2BIG, "%s", sentence);
    json_t *j = reply_error(&err);
    dump_json(j, to);
    json_decref(j);
}

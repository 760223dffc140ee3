// SPDX-License-Identifier: Apache-2.0
/* Files of a container as a tar, and a tar as files of it: `docker cp`. What the path itself is stands in a header, and is
 * read off the tar's first member. */
#include <errno.h>
#include <openssl/evp.h>
#include <stdio.h>

#include "bus.pb-c.h"
#include "cli/cli.h"
#include "cli/docker/member.h"
#include "docker.h"
#include "runtime/base/mem.h"

enum { HEAD_MAX = 1 << 20, NOTES_MAX = 4096 };

struct archive {
    struct buf head;  /* until it says what the path is */
    struct buf notes; /* what went wrong, in words */
    const char *name; /* the last part of the path */
    bool only_look, ended;
    int code;
};

static void fini(struct call *c) {
    struct archive *x = c->data;
    buf_fini(&x->head);
    buf_fini(&x->notes);
}

/* False: it is answered. */
static bool begin(struct call *c, const char *path, Orlop__CopyRequest *q) {
    struct archive *x = c->data = need(arena_alloc(&c->arena, sizeof *x));
    const char *slash = path ? strrchr(path, '/') : NULL;
    c->fini = fini;
    buf_init(&x->head, HEAD_MAX);
    buf_init(&x->notes, NOTES_MAX);
    if (str_empty(path)) {
        call_refuse(c, 400, "path: which one?");
        return false;
    }
    x->name = need(arena_strdup(&c->arena, slash && slash[1] ? slash + 1 : path));
    orlop__copy_request__init(q);
    q->task = c->name;
    auto_free char *whole = need(mem_printf("%s%s", *path == '/' ? "" : "/", path));
    q->path = need(arena_strdup(&c->arena, whole));
    return true;
}

/* --- reading ----------------------------------------------------------------------------------- */

static void set_stat(struct call *c, const struct docker_member *m) {
    const struct archive *x = c->data;
    json_t *j = docker_member_stat(m, x->name);
    auto_free char *text = need(json_dumps(j, JSON_COMPACT));
    size_t n = strlen(text);
    auto_free char *coded = need(mem_zalloc(n / 3 * 4 + 5));
    (void) EVP_EncodeBlock((unsigned char *) coded, (const unsigned char *) text, (int) n);
    http_set_header(c->http, "X-Docker-Container-Path-Stat", coded);
    json_decref(j);
}

static void take_output(struct call *c, const ProtobufCBinaryData *b) {
    struct archive *x = c->data;
    struct docker_member m;
    if (http_is_answered(c->http)) {
        http_write(c->http, b->data, b->len);
        return;
    }
    int r = buf_add(&x->head, b->data, b->len);
    if (r == 0) r = docker_member_read((const uint8_t *) buf_str(&x->head), x->head.len, &m);
    if (r == -EAGAIN) return;
    if (r < 0) {
        call_feed_stop(c);
        call_refuse(c, 500, "what comes from the container is no tar");
        return;
    }
    set_stat(c, &m);
    if (x->only_look) {
        call_feed_stop(c);
        call_answer_text(c, 200, "application/x-tar", "");
        return;
    }
    call_stream(c, "application/x-tar");
    http_write(c->http, buf_str(&x->head), x->head.len);
}

static void on_message(struct call *c, const uint8_t *body, size_t len) {
    struct archive *x = c->data;
    struct arena a;
    arena_init(&a, CALL_ARENA_MAX);
    const Orlop__ExecOutput *m = arena_unpack(&a, &orlop__exec_output__descriptor, body, len);
    if (m && m->what_case == ORLOP__EXEC_OUTPUT__WHAT_OUT) take_output(c, &m->out);
    if (m && m->what_case == ORLOP__EXEC_OUTPUT__WHAT_ERR)
        (void) buf_add(&x->notes, m->err.data, m->err.len); /* its beginning is enough */
    if (m && m->what_case == ORLOP__EXEC_OUTPUT__WHAT_EXIT) {
        x->ended = true;
        x->code = m->exit->code;
        call_send_end(c);
    }
    arena_fini(&a);
}

/* 0, or why it is not done. */
static struct err verdict(const struct archive *x, const struct err *err) {
    struct err why = *err;
    if (x->ended && !x->code) return (struct err){0};
    if (!why.code)
        (void) err_say(&why, -EIO, "%s", x->notes.len ? buf_str(&x->notes) : "it was cut off");
    return why;
}

static void on_read_over(struct call *c, const struct err *err) {
    const struct err why = verdict(c->data, err);
    if (why.code)
        call_fail(c, &why);
    else if (http_is_answered(c->http))
        http_end(c->http);
    else
        call_refuse(c, 500, "the container has sent no tar");
}

static void read_path(struct call *c, bool only_look) {
    Orlop__CopyRequest q;
    if (!begin(c, http_query(c->http, "path"), &q)) return;
    ((struct archive *) c->data)->only_look = only_look;
    call_feed(c, ORLOP__METHOD__COPY, &q.base, on_message, on_read_over);
}

void docker_stat_path(struct call *c) {
    read_path(c, true);
}

void docker_read_archive(struct call *c) {
    read_path(c, false);
}

void docker_export(struct call *c) {
    Orlop__CopyRequest q;
    if (!begin(c, "/", &q)) return;
    c->kind = "container";
    q.one_mount = true;
    call_feed(c, ORLOP__METHOD__COPY, &q.base, on_message, on_read_over);
}

/* --- writing ----------------------------------------------------------------------------------- */

static void on_write_over(struct call *c, const struct err *err) {
    const struct err why = verdict(c->data, err);
    if (why.code)
        call_fail(c, &why);
    else
        call_answer_text(c, 200, "text/plain", "");
}

void docker_write_archive(struct call *c) {
    Orlop__CopyRequest q;
    if (!begin(c, http_query(c->http, "path"), &q)) return;
    q.write = q.into = q.owners = true;
    call_upload(c, false);
    call_feed(c, ORLOP__METHOD__COPY, &q.base, on_message, on_write_over);
}

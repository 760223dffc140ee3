// SPDX-License-Identifier: Apache-2.0
/* `docker cp`: transfers container files as tar archives. The path stat header comes from the archive's first entry. */
#include <errno.h>
#include <stdio.h>

#include "bus.pb-c.h"
#include "cli/core/cli.h"
#include "cli/docker/tar_entry.h"
#include "cli/node/gateway/server/body_decoder.h"
#include "docker.h"
#include "proto/base/mem.h"
#include "proto/codec/base64.h"
#include "runtime/fs/filter.h"

enum { PASSED_MAX = 64 << 20, NOTES_MAX = 4096 };

struct archive {
    const Orlop__TaskInspectAnswer *found;
    Orlop__CopyRequest request;
    struct tree_filter *sieve; /* Docker's client extracts without checks; NULL for uploads */
    struct buf passed;         /* filtered data that is not sent yet */
    struct buf notes;          /* the copy's standard error */
    const char *name;          /* the last part of the path */
    bool only_look, ended;
    int code;
};

static void fini(struct call *c) {
    struct archive *x = c->data;
    tree_filter_free(x->sieve);
    buf_fini(&x->passed);
    buf_fini(&x->notes);
}

/* Looks up the container, then calls NEXT. Returns NULL after sending an error response. */
static struct archive *prepare_copy(struct call *c, const char *path,
                                    void (*next)(struct call *c)) {
    struct archive *x = c->data = need(arena_alloc(&c->arena, sizeof *x));
    c->fini = fini;
    buf_init(&x->passed, PASSED_MAX);
    buf_init(&x->notes, NOTES_MAX);
    if (str_empty(path)) {
        call_refuse(c, 400, "path is required");
        return NULL;
    }
    auto_free char *whole = need(mem_printf("%s%s", *path == '/' ? "" : "/", path));
    orlop__copy_request__init(&x->request);
    x->request.path = call_strdup(c, whole);
    for (size_t n = strlen(whole); n > 1 && whole[n - 1] == '/';) whole[--n] = '\0';
    str_make_printable(whole, ""); /* JSON requires valid UTF-8 */
    x->name = call_strdup(c, whole[1] ? strrchr(whole, '/') + 1 : whole);
    docker_find_container(c, &x->found);
    call_then(c, next);
    return x;
}

static const ProtobufCMessage *finish_copy_request(struct call *c) {
    struct archive *x = c->data;
    c->kind = NULL;
    x->request.task = x->found->info->name;
    return &x->request.base;
}

/* --- reading ----------------------------------------------------------------------------------- */

static void set_stat_header(struct call *c, const struct docker_tar_entry *m) {
    const struct archive *x = c->data;
    json_auto_t *j = docker_tar_path_stat_json(m, x->name);
    auto_free char *text = need(json_dumps(j, JSON_COMPACT));
    auto_free char *coded = need(base64_of_text(text));
    http_set_header(c->http, "X-Docker-Container-Path-Stat", coded);
}

static void forward_archive_data(struct call *c, const ProtobufCBinaryData *b) {
    struct archive *x = c->data;
    struct docker_tar_entry m;
    struct err err = {0};
    if (!x->sieve) return;
    buf_reset(&x->passed);
    int r = tree_filter_feed(x->sieve, b->data, b->len, &x->passed, &err);
    if (r >= 0 && !x->passed.len) return;
    bool first_chunk = !http_has_responded(c->http);
    if (r >= 0 && first_chunk &&
        docker_tar_parse_first_entry((const uint8_t *) x->passed.data, x->passed.len, &m) < 0)
        r = err_say(&err, -EBADMSG, "invalid tar archive from the container");
    if (r < 0) {
        call_cancel_scheduler_stream(c);
        if (first_chunk)
            call_refuse(c, 500, "%s", err.text);
        else
            http_abort_connection(c->http);
        return;
    }
    if (first_chunk) set_stat_header(c, &m);
    if (x->only_look) {
        call_cancel_scheduler_stream(c);
        call_respond_text(c, 200, "application/x-tar", "");
        return;
    }
    if (first_chunk) {
        docker_emit_container_event(c, x->found->info,
                                    x->request.one_mount ? "export" : "archive-path", NULL);
        call_begin_streamed_response(c, "application/x-tar");
    }
    http_write(c->http, x->passed.data, x->passed.len);
}

static void on_message(struct call *c, const uint8_t *body, size_t len) {
    struct archive *x = c->data;
    struct arena a;
    arena_init(&a, CALL_ARENA_MAX);
    const Orlop__ExecOutput *m = arena_unpack(&a, &orlop__exec_output__descriptor, body, len);
    if (m && m->what_case == ORLOP__EXEC_OUTPUT__WHAT_OUT) forward_archive_data(c, &m->out);
    if (m && m->what_case == ORLOP__EXEC_OUTPUT__WHAT_ERR)
        (void) buf_add(&x->notes, m->err.data, m->err.len); /* truncation is acceptable */
    if (m && m->what_case == ORLOP__EXEC_OUTPUT__WHAT_EXIT) {
        x->ended = true;
        x->code = m->exit->code;
        call_send_end(c);
    }
    arena_fini(&a);
}

static struct err get_copy_error(const struct archive *x, const struct err *err) {
    struct err why = *err;
    if (x->ended && !x->code) return (struct err){0};
    if (!why.code)
        (void) err_say(&why, -EIO, "%s",
                       x->notes.len ? buf_str(&x->notes) : "the copy was interrupted");
    return why;
}

static void fail_copy(struct call *c, const struct err *why) {
    const struct archive *x = c->data;
    if (why->code == -ENOENT && !http_has_responded(c->http))
        call_refuse(c, 404, "Could not find the file %s in container %s: %s", x->request.path,
                    c->name, why->text);
    else if (why->code == -ENOTDIR && !http_has_responded(c->http))
        call_refuse(c, 400, "%s", why->text);
    else
        call_fail(c, why);
}

static void on_read_closed(struct call *c, const struct err *err) {
    const struct err why = get_copy_error(c->data, err);
    if (why.code)
        fail_copy(c, &why);
    else if (http_has_responded(c->http))
        http_end(c->http);
    else
        call_refuse(c, 500, "the container sent no tar archive");
}

static void start_archive_download(struct call *c) {
    struct archive *x = c->data;
    x->sieve = need(tree_filter_new(x->request.path));
    if (x->request.one_mount) tree_filter_strip_root(x->sieve);
    call_open_scheduler_stream(c, ORLOP__METHOD__COPY, finish_copy_request(c), on_message,
                               on_read_closed);
}

void docker_stat_path(struct call *c) {
    struct archive *x = prepare_copy(c, http_query(c->http, "path"), start_archive_download);
    if (x) x->only_look = true;
}

void docker_read_archive(struct call *c) {
    (void) prepare_copy(c, http_query(c->http, "path"), start_archive_download);
}

void docker_export(struct call *c) {
    struct archive *x = prepare_copy(c, "/", start_archive_download);
    if (x) x->request.one_mount = true;
}

/* --- writing ----------------------------------------------------------------------------------- */

static void on_write_closed(struct call *c, const struct err *err) {
    const struct archive *x = c->data;
    const struct err why = get_copy_error(x, err);
    if (why.code) {
        fail_copy(c, &why);
        return;
    }
    docker_emit_container_event(c, x->found->info, "extract-to-dir", NULL);
    call_respond_text(c, 200, "text/plain", "");
}

static void start_archive_upload(struct call *c) {
    call_open_scheduler_stream(c, ORLOP__METHOD__COPY, finish_copy_request(c), on_message,
                               on_write_closed);
    c->writable(c);
}

void docker_write_archive(struct call *c) {
    struct archive *x = prepare_copy(c, http_query(c->http, "path"), start_archive_upload);
    if (!x) return;
    x->request.write = x->request.into = x->request.owners = true;
    c->up.decoder = need(body_decoder_new(HTTP_BODY_MAX));
    call_forward_request_body(c, false);
}

// SPDX-License-Identifier: Apache-2.0
/* `docker commit`: imports a container's files as a one-layer image in `docker save` format. A tar header needs the
 * layer's size first, and the worker cannot create files, so it reads the container twice:
 * pause -> read for size and digest -> read again into the archive -> import -> unpause
 * The import is aborted if the two reads differ. */
#include <errno.h>
#include <openssl/evp.h>
#include <stdio.h>

#include "bus.pb-c.h"
#include "cli/core/cli.h"
#include "cli/docker/create_parts.h"
#include "cli/docker/inspect.h"
#include "cli/docker/tar_entry.h"
#include "cli/operations/containers/commit_config.h"
#include "docker.h"
#include "proto/base/hex.h"
#include "proto/base/mem.h"

enum {
    PIECE = 64 << 10,
    AHEAD_MAX = 16 << 20,
    PAUSE_HOLD_MS = 50,
    DIGEST_MAX = 72,
    NOTES_MAX = 4096
};

/* One pass over the container's files. It outlives its call until its stream is closed. */
struct reading {
    struct call *call; /* NULL once cancelled */
    struct bus_stream *stream;
    EVP_MD_CTX *hash;
    uint64_t bytes;
    size_t held; /* received bytes whose flow-control credit is withheld */
    struct buf notes;
    bool whole;
};

struct commit {
    const Orlop__TaskInspectAnswer *found, *now;
    const Orlop__ImageInfo *image;
    const Orlop__AppLifeAnswer *told;
    char *name;
    json_t *config;
    struct reading *reading;
    uint64_t bytes;
    char digest[DIGEST_MAX]; /* empty during the first pass */
    struct buf out, made;    /* archive data not sent yet; the import's response */
    bool paused, last;       /* this commit paused the container; OUT holds the archive's end */
    bool unnamed;            /* NAME is a temporary tag */
    struct err why;
};

/* --- the container ----------------------------------------------------------------------------- */

static void request_lifecycle(struct call *c, Orlop__LifeVerb verb, void (*next)(struct call *c)) {
    struct commit *x = c->data;
    Orlop__AppLifeRequest q =
        docker_make_lifecycle_request(c, verb, x->found->info->app, &x->found->info->name);
    call_request(c, ORLOP__METHOD__APP_LIFE, &q, &x->told);
    call_then(c, next);
}

static void cancel_container_export(struct commit *x) {
    if (!x->reading) return;
    x->reading->call = NULL;
    bus_cancel(x->reading->stream);
    x->reading = NULL;
}

/* Unpauses the container if the client disconnects during the commit. */
static void fini(struct call *c) {
    static const struct bus_stream_ops ignore_response = {0};
    struct commit *x = c->data;
    struct bus_stream *s;
    cancel_container_export(x);
    if (x->paused) {
        Orlop__AppLifeRequest q = docker_make_lifecycle_request(
            c, ORLOP__LIFE_VERB__LIFE_UNPAUSE, x->found->info->app, &x->found->info->name);
        (void) bus_request_pb(c->orlop->conn, ORLOP__METHOD__APP_LIFE, &q.base, &ignore_response,
                              NULL, &s);
    }
    json_decref(x->config);
    buf_fini(&x->out);
    buf_fini(&x->made);
}

static void send_response(struct call *c) {
    struct commit *x = c->data;
    const Orlop__ImageInfo *m =
        arena_unpack(&c->arena, &orlop__image_info__descriptor, buf_str(&x->made), x->made.len);
    const char *comment = docker_query_text(c, "comment");
    x->paused = false;
    if (!x->why.code && m)
        docker_emit_container_event(c, x->found->info, "commit",
                                    json_pack("{s:s, s:s, s:s}", "imageID", m->digest, "imageRef",
                                              str_empty(http_query(c->http, "repo")) ? "" : x->name,
                                              "comment", comment ? comment : ""));
    if (x->why.code)
        call_fail(c, &x->why);
    else if (!m || !*m->digest)
        call_refuse(c, 500, "malformed response from the scheduler");
    else
        call_respond(c, 201, json_pack("{s:s}", "Id", m->digest));
}

static void unpause_and_respond(struct call *c) {
    if (((struct commit *) c->data)->paused)
        request_lifecycle(c, ORLOP__LIFE_VERB__LIFE_UNPAUSE, send_response);
    else
        send_response(c);
}

static void finish_commit(struct call *c, const struct err *why) {
    struct commit *x = c->data;
    x->why = *why;
    cancel_container_export(x);
    call_cancel_scheduler_stream(c);
    if (x->unnamed && !why->code)
        docker_untag_image(c, x->name, unpause_and_respond);
    else
        unpause_and_respond(c);
}

/* --- the archive ------------------------------------------------------------------------------- */

static void flush_to_import(struct call *c) {
    struct commit *x = c->data;
    struct err why = {0};
    if (buf_error(&x->out)) {
        (void) err_set(&why, buf_error(&x->out), "cannot create the image archive");
        finish_commit(c, &why);
        return;
    }
    while (x->out.len) {
        size_t n = x->out.len < PIECE ? x->out.len : PIECE;
        if (call_send_bytes(c, x->out.data, n) < 0) return; /* wait until writable or closed */
        buf_consume(&x->out, n);
    }
    if (x->last) call_send_end(c);
    if (x->reading && x->reading->held) bus_consumed(x->reading->stream, x->reading->held);
    if (x->reading) x->reading->held = 0;
}

static void on_import_response(struct call *c, const uint8_t *body, size_t len) {
    (void) buf_add(&((struct commit *) c->data)->made, body,
                   len); /* An oversized response fails later, when it is unpacked. */
}

static void start_container_export(struct call *c);

static void start_image_import(struct call *c) {
    struct commit *x = c->data;
    Orlop__ImageImportRequest q = ORLOP__IMAGE_IMPORT_REQUEST__INIT;
    q.name = x->name;
    create_set(x->config, "rootfs",
               json_pack("{s:s, s:[s]}", "type", "layers", "diff_ids", x->digest));
    docker_tar_add_json_file(&x->out, "config.json", json_incref(x->config));
    docker_tar_add_json_file(
        &x->out, "manifest.json",
        json_pack("[{s:s, s:[s]}]", "Config", "config.json", "Layers", "layer.tar"));
    docker_tar_add_file_header(&x->out, "layer.tar", x->bytes);
    c->writable = flush_to_import;
    call_open_scheduler_stream(c, ORLOP__METHOD__IMAGE_IMPORT, &q.base, on_import_response,
                               finish_commit);
    if (c->feed) start_container_export(c);
}

static void end_archive(struct call *c) {
    struct commit *x = c->data;
    docker_tar_end(&x->out, x->bytes);
    x->last = true;
    flush_to_import(c);
}

/* --- the files --------------------------------------------------------------------------------- */

static void on_export_data(void *ctx, struct bus_stream *s, const uint8_t *body, size_t len) {
    struct reading *r = ctx;
    struct arena a;
    if (!r->call) return;
    struct commit *x = r->call->data;
    arena_init(&a, CALL_ARENA_MAX);
    const Orlop__ExecOutput *m = arena_unpack(&a, &orlop__exec_output__descriptor, body, len);
    if (m && m->what_case == ORLOP__EXEC_OUTPUT__WHAT_ERR)
        (void) buf_add(&r->notes, m->err.data, m->err.len); /* truncation is acceptable */
    if (m && m->what_case == ORLOP__EXEC_OUTPUT__WHAT_EXIT) {
        r->whole = !m->exit->code;
        bus_end(s);
    }
    if (m && m->what_case == ORLOP__EXEC_OUTPUT__WHAT_OUT) {
        ensure(EVP_DigestUpdate(r->hash, m->out.data, m->out.len) == 1);
        r->bytes += m->out.len;
        if (*x->digest && r->bytes <= x->bytes) {
            (void) buf_add(&x->out, m->out.data, m->out.len);
            flush_to_import(r->call);
        }
        if (r->call && x->out.len) {
            bus_stream_hold(s);
            r->held += len;
        }
    }
    arena_fini(&a);
}

static void finish_export_pass(struct call *c, struct reading *r, const struct err *err) {
    struct commit *x = c->data;
    struct err why = *err;
    unsigned char sum[EVP_MAX_MD_SIZE];
    char digest[DIGEST_MAX] = "sha256:";
    ensure(EVP_DigestFinal_ex(r->hash, sum, NULL) == 1);
    hex_encode(sum, 32, digest + strlen("sha256:"));
    x->reading = NULL;
    if (!r->whole) {
        if (!why.code)
            (void) err_say(&why, -EIO, "%s",
                           r->notes.len ? buf_str(&r->notes)
                                        : "the container's export was interrupted");
        finish_commit(c, &why);
    } else if (!*x->digest) {
        memcpy(x->digest, digest, sizeof digest);
        x->bytes = r->bytes;
        start_image_import(c);
    } else if (str_eq(x->digest, digest)) {
        end_archive(c);
    } else {
        (void) err_say(&why, -EBUSY,
                       "the files of %s changed during the commit: pause the container",
                       x->found->info->name);
        finish_commit(c, &why);
    }
}

static void free_export_pass(struct reading *r) {
    EVP_MD_CTX_free(r->hash);
    buf_fini(&r->notes);
    mem_free(r);
}

static void on_export_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct reading *r = ctx;
    if (r->call) finish_export_pass(r->call, r, err);
    free_export_pass(r);
}

static void start_container_export(struct call *c) {
    static const struct bus_stream_ops ops = {on_export_data, NULL, NULL, on_export_closed};
    struct commit *x = c->data;
    struct reading *r = need(mem_zalloc(sizeof *r));
    Orlop__CopyRequest q = ORLOP__COPY_REQUEST__INIT;
    struct err why = {0};
    r->call = c;
    r->hash = need(EVP_MD_CTX_new());
    ensure(EVP_DigestInit_ex(r->hash, EVP_sha256(), NULL) == 1);
    buf_init(&r->notes, NOTES_MAX);
    q.task = x->found->info->task;
    q.path = call_strdup(c, "/");
    q.one_mount = true;
    int e = bus_request_pb(c->orlop->conn, ORLOP__METHOD__COPY, &q.base, &ops, r, &r->stream);
    if (e == 0) {
        x->reading = r;
        return;
    }
    free_export_pass(r);
    (void) err_set(&why, e, "cannot send a request to the scheduler");
    finish_commit(c, &why);
}

/* --- the request ------------------------------------------------------------------------------- */

static bool is_running(const Orlop__TaskInfo *t) {
    return t->status && t->status->state == ORLOP__TASK_STATE__RUNNING && !t->paused;
}

/* A pause does not wake a long poll, so poll with a short timeout. */
static void await_pause(struct call *c) {
    struct commit *x = c->data;
    Orlop__TaskInspectRequest q = ORLOP__TASK_INSPECT_REQUEST__INIT;
    if (x->now && (!is_running(x->now->info) || *x->now->info->unknown)) {
        start_container_export(c);
        return;
    }
    q.task = x->found->info->task;
    q.hold_ms = PAUSE_HOLD_MS;
    q.seen_mark = x->now ? x->now->mark : 0;
    call_request(c, ORLOP__METHOD__TASK_INSPECT, &q, &x->now);
    call_then(c, await_pause);
}

/* Sanitizes the value, because it goes into the image's JSON config, which must be UTF-8. */
const char *docker_query_text(struct call *c, const char *name) {
    const char *text = http_query(c->http, name);
    if (str_empty(text)) return NULL;
    char *copy = call_strdup(c, text);
    str_make_printable(copy, "\n\t");
    return copy;
}

/* Each `changes` query parameter may have several lines. */
void docker_read_changes_query(struct call *c, struct strv *ret) {
    struct strv all = {0};
    http_query_values(c->http, "changes", &all);
    for (size_t i = 0; i < all.n; i++)
        for (char *rest = str_writable(all.v[i]), *line; (line = strsep(&rest, "\n"));)
            if (*line) ensure(strv_add(ret, line) == 0);
    strv_fini(&all);
}

/* The lower-case keys are query parameters, which dockerode repeats in the body. */
static const struct schema nothing = {"", SCHEMA_OBJECT, NULL};
static const struct schema body_shape[] = {
    {"User WorkingDir StopSignal", SCHEMA_TEXT, NULL},
    {"Cmd Entrypoint Env", SCHEMA_TEXTS, NULL},
    {"Labels", SCHEMA_PAIRS, NULL},
    {"ExposedPorts Volumes", SCHEMA_MAP, &nothing},
    {"container repo tag comment author pause changes", SCHEMA_ANY, NULL},
    {"Healthcheck OnBuild Shell", SCHEMA_REFUSED, NULL},
    {0}};

static void merge_body_config(json_t *config, json_t *body) {
    const char *key;
    json_t *v;
    json_object_foreach(body, key, v) {
        json_t *has = json_object_get(config, key);
        if (*key > 'Z' || create_is_empty_value(v)) continue;
        if (json_is_object(has))
            (void) json_object_update(has, v);
        else if (json_is_array(has) && str_eq(key, "Env"))
            (void) json_array_extend(has, v); /* the last value of a variable wins */
        else
            create_set(config, key, json_incref(v));
    }
}

/* Records the source container in the same fields as Docker. */
static void record_source_container(json_t *doc, const Orlop__TaskInfo *t) {
    create_set(doc, "parent", json_string(t->image_digest));
    create_set(doc, "container", json_string(t->container));
    create_set(doc, "container_config", json_pack("{s:s}", "Image", t->image));
}

/* Adds the entries of MORE that neither the image nor a change has set. Takes ownership of MORE. */
static void merge_missing_entries(json_t *config, const char *key, json_t *more) {
    json_t *has = json_object_get(config, key);
    if (json_is_object(has))
        (void) json_object_update_missing(has, more);
    else if (json_object_size(more))
        create_set(config, key, json_incref(more));
    json_decref(more);
}

static void build_config_and_start_export(struct call *c) {
    struct commit *x = c->data;
    struct strv changes = {0};
    const char *wrong = "";
    docker_read_changes_query(c, &changes);
    x->config = commit_build_image_config(x->image, x->found->spec, &changes,
                                          docker_query_text(c, "author"),
                                          docker_query_text(c, "comment"), &wrong);
    if (!x->config) call_refuse(c, 400, "changes: invalid or unsupported instruction '%s'", wrong);
    strv_fini(&changes);
    if (!x->config) return;
    merge_body_config(json_object_get(x->config, "config"), c->body);
    const Orlop__Service *s = x->found->spec;
    merge_missing_entries(json_object_get(x->config, "config"), "Labels",
                          docker_json_string_map(s->labels, s->n_labels));
    merge_missing_entries(json_object_get(x->config, "config"), "ExposedPorts",
                          docker_exposed_ports(s));
    record_source_container(x->config, x->found->info);
    x->paused =
        endpoint_parse_bool(http_query(c->http, "pause"), true) && is_running(x->found->info);
    if (x->paused)
        request_lifecycle(c, ORLOP__LIFE_VERB__LIFE_PAUSE, await_pause);
    else
        start_container_export(c);
}

static void refuse_tenant(struct call *c) {
    const struct commit *x = c->data;
    if (x->image->remote)
        call_refuse(c, 404, "No such image: %s", x->found->info->image_digest);
    else
        call_refuse(c, 403, "tenants cannot commit containers: all tenants could use the image");
}

/* An image that can be resolved but not inspected exists, and the caller is a tenant. */
static void check_image_access(struct call *c) {
    struct commit *x = c->data;
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    if (x->image) {
        build_config_and_start_export(c);
        return;
    }
    q.name = x->found->info->image_digest;
    q.known = true;
    call_request(c, ORLOP__METHOD__IMAGE_RESOLVE, &q, &x->image);
    call_then(c, refuse_tenant);
}

static void request_image(struct call *c) {
    struct commit *x = c->data;
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    c->kind = NULL;
    q.name = x->found->info->image_digest;
    call_request_optional(c, ORLOP__METHOD__IMAGE_INSPECT, &q, &x->image);
    call_then(c, check_image_access);
}

void docker_commit(struct call *c) {
    struct commit *x = c->data = need(arena_alloc(&c->arena, sizeof *x));
    const char *container = http_query(c->http, "container"), *name = http_query(c->http, "repo");
    c->fini = fini;
    buf_init(&x->out, AHEAD_MAX);
    buf_init(&x->made, CALL_BYTES);
    if (!call_parse_json_body(c, body_shape)) return;
    snprintf(c->name, sizeof c->name, "%s", container ? container : "");
    x->unnamed = str_empty(name);
    x->name = x->unnamed ? docker_random_image_tag(c)
                         : docker_join_image_reference(c, name, http_query(c->http, "tag"));
    docker_find_container(c, &x->found);
    call_then(c, request_image);
}

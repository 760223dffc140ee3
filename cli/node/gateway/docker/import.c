// SPDX-License-Identifier: Apache-2.0
/* `docker load` and `docker import`. The node generates the config for a root file system. If the client requests
 * changes, a second archive follows, without the layer:
 * import under a temporary name -> edit the config -> import config and manifest -> remove the temporary name */
#include <errno.h>
#include <openssl/evp.h>
#include <stdio.h>

#include "bus.pb-c.h"
#include "cli/core/cli.h"
#include "cli/docker/create_parts.h"
#include "cli/docker/tar_entry.h"
#include "cli/operations/containers/commit_config.h"
#include "docker.h"
#include "proto/base/hex.h"
#include "proto/base/mem.h"

#define OCI "application/vnd.oci.image."

struct import {
    struct buf out, answer; /* the second archive; the serialized ImageInfo */
    struct strv changes;
    char *name, *first; /* FIRST tags the intermediate image, if there is one */
    const Orlop__ImageInfo *plain, *image;
    const Orlop__ImageRemoveAnswer *removed;
    struct err why, not_removed;
    bool loads;
    bool unnamed; /* NAME is a temporary tag */
    void (*next)(struct call *c);
};

static void fini(struct call *c) {
    struct import *x = c->data;
    buf_fini(&x->out);
    buf_fini(&x->answer);
    strv_fini(&x->changes);
}

static struct import *init_import(struct call *c) {
    struct import *x = c->data = need(arena_alloc(&c->arena, sizeof *x));
    c->fini = fini;
    buf_init(&x->out, CALL_BYTES);
    buf_init(&x->answer, CALL_BYTES);
    return x;
}

static void on_response_data(struct call *c, const uint8_t *body, size_t len) {
    (void) buf_add(&((struct import *) c->data)->answer, body,
                   len); /* An oversized response fails later, when it is unpacked. */
}

static void on_import_closed(struct call *c, const struct err *err) {
    struct import *x = c->data;
    x->why = *err;
    x->image =
        arena_unpack(&c->arena, &orlop__image_info__descriptor, buf_str(&x->answer), x->answer.len);
    buf_reset(&x->answer);
    if (!x->why.code && !x->image)
        (void) err_say(&x->why, -EBADMSG, "malformed response from the scheduler");
    if (x->why.code == -EBADMSG && x->loads) { /* Docker reports an invalid archive in the stream */
        call_begin_streamed_response(c, "application/json");
        docker_end_progress(c, x->why.text);
    } else if (x->why.code && !x->plain)
        call_fail(c, &x->why);
    else
        x->next(c);
}

/* Calls NEXT with the result in `image`. */
static void start_import(struct call *c, char *name, void (*next)(struct call *c)) {
    Orlop__ImageImportRequest q = ORLOP__IMAGE_IMPORT_REQUEST__INIT;
    ((struct import *) c->data)->next = next;
    if (name) q.name = name;
    call_open_scheduler_stream(c, ORLOP__METHOD__IMAGE_IMPORT, &q.base, on_response_data,
                               on_import_closed);
}

/* --- load -------------------------------------------------------------------------------------- */

static void respond_loaded(struct call *c) {
    const Orlop__ImageInfo *m = ((struct import *) c->data)->image;
    call_begin_streamed_response(c, "application/json");
    for (size_t i = 0; i < m->n_names; i++)
        docker_write_progress(
            c, json_pack("{s:o}", "stream", json_sprintf("Loaded image: %s\n", m->names[i])));
    if (!m->n_names)
        docker_write_progress(
            c, json_pack("{s:o}", "stream", json_sprintf("Loaded image ID: %s\n", m->digest)));
    http_end(c->http);
}

void docker_load_images(struct call *c) {
    init_import(c)->loads = true;
    call_forward_request_body(c, true);
    start_import(c, NULL, respond_loaded);
}

/* --- import ------------------------------------------------------------------------------------ */

static void respond_imported(struct call *c) {
    const struct import *x = c->data;
    if (x->why.code) {
        call_fail(c, &x->why);
        return;
    }
    call_begin_streamed_response(c, "application/json");
    docker_write_progress(c, json_pack("{s:s}", "status", x->image->digest));
    http_end(c->http);
}

static void finish_import(struct call *c) {
    const struct import *x = c->data;
    if (x->unnamed)
        docker_untag_image(c, x->name, respond_imported);
    else
        respond_imported(c);
}

static void remove_intermediate_image(struct call *c) {
    struct import *x = c->data;
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    q.name = x->first;
    call_try(c, ORLOP__METHOD__IMAGE_REMOVE, &q, &x->removed, &x->not_removed);
    call_then(c, finish_import);
}

/* Takes ownership of DOC. Returns the blob's OCI descriptor. */
static json_t *add_blob(struct buf *to, const char *type, json_t *doc) {
    ensure(doc);
    auto_free char *text = need(json_dumps(doc, JSON_COMPACT));
    unsigned char sum[EVP_MAX_MD_SIZE];
    char hex[65], name[100];
    ensure(EVP_Digest(text, strlen(text), sum, NULL, EVP_sha256(), NULL) == 1);
    hex_encode(sum, 32, hex);
    snprintf(name, sizeof name, "blobs/sha256/%s", hex);
    docker_tar_add_json_file(to, name, doc);
    return json_pack("{s:s, s:o, s:I}", "mediaType", type, "digest", json_sprintf("sha256:%s", hex),
                     "size", (json_int_t) strlen(text));
}

/* Takes ownership of CONFIG. */
static void write_oci_layout(struct buf *to, const Orlop__ImageInfo *plain, json_t *config) {
    json_t *manifest =
        json_pack("{s:i, s:s, s:o, s:[{s:s, s:s, s:I}]}", "schemaVersion", 2, "mediaType",
                  OCI "manifest.v1+json", "config", add_blob(to, OCI "config.v1+json", config),
                  "layers", "mediaType", OCI "layer.v1.tar", "digest", plain->layers[0], "size",
                  (json_int_t) plain->size_bytes - (json_int_t) strlen(plain->config_json));
    docker_tar_add_json_file(to, "index.json",
                             json_pack("{s:i, s:[o]}", "schemaVersion", 2, "manifests",
                                       add_blob(to, OCI "manifest.v1+json", manifest)));
    docker_tar_add_json_file(to, "oci-layout", json_pack("{s:s}", "imageLayoutVersion", "1.0.0"));
    docker_tar_end(to, 0);
}

static void send_oci_layout(struct call *c) {
    struct buf *out = &((struct import *) c->data)->out;
    if (!out->len || call_send_bytes(c, out->data, out->len) < 0) return;
    buf_reset(out);
    call_send_end(c);
}

/* On failure, CONFIG may be partly changed. */
static bool apply_changes(json_t *config, const struct strv *changes, struct err *err) {
    for (size_t i = 0; i < changes->n; i++) {
        if (commit_apply_instruction(config, changes->v[i])) continue;
        (void) err_say(err, -EINVAL, "changes: invalid or unsupported instruction '%.200s'",
                       changes->v[i]);
        return false;
    }
    return true;
}

static void reimport_with_changes(struct call *c) {
    struct import *x = c->data;
    const char *message = docker_query_text(c, "message");
    json_t *doc = json_loads(x->plain->config_json, 0, NULL),
           *config = json_object_get(doc, "config");
    if (x->plain->n_layers != 1 || !json_is_object(config))
        (void) err_say(&x->why, -EINVAL, "changes and message only apply to a root file system");
    if (x->why.code || !apply_changes(config, &x->changes, &x->why)) {
        json_decref(doc);
        remove_intermediate_image(c);
        return;
    }
    if (message) create_set(doc, "history", json_pack("[{s:s}]", "comment", message));
    write_oci_layout(&x->out, x->plain, doc);
    c->writable = send_oci_layout;
    start_import(c, x->name, remove_intermediate_image);
    send_oci_layout(c);
}

static void request_config(struct call *c) {
    struct import *x = c->data;
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    q.name = x->first;
    call_request(c, ORLOP__METHOD__IMAGE_INSPECT, &q, &x->plain);
    call_then(c, reimport_with_changes);
}

void docker_import_image(struct call *c) {
    struct import *x = init_import(c);
    const char *from = http_query(c->http, "fromSrc"), *name = http_query(c->http, "repo");
    if (!from || !str_eq(from, "-")) {
        call_refuse(c, 400, "fromSrc: only \"-\" is supported by Orlop, with the tar as the body");
        return;
    }
    x->unnamed = str_empty(name);
    x->name = x->unnamed ? docker_random_image_tag(c)
                         : docker_join_image_reference(c, name, http_query(c->http, "tag"));
    docker_read_changes_query(c, &x->changes);
    call_forward_request_body(c, true);
    if (x->changes.n || docker_query_text(c, "message"))
        start_import(c, x->first = docker_random_image_tag(c), request_config);
    else
        start_import(c, x->name, finish_import);
}

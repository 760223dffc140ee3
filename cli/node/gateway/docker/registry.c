// SPDX-License-Identifier: Apache-2.0
/* Registry endpoints. A node contacts the registry with the client's credentials. */
#include <errno.h>
#include <stdio.h>

#include "bus.pb-c.h"
#include "cli/core/cli.h"
#include "docker.h"
#include "proto/base/image_name.h"
#include "proto/base/mem.h"
#include "proto/codec/base64.h"

enum { AUTH_MAX = HTTP_HEAD_MAX };

struct transfer {
    const char *name;
    struct strv names; /* to push */
    size_t pushed;     /* how many of them were started */
    const Orlop__ImageInfo *local;
    bool pushes;
    const Orlop__Empty *logged_in;
    const Orlop__ImageInfo *resolved;
    const Orlop__ImageListAnswer *images;
    struct err why;
};

static struct transfer *init_transfer(struct call *c) {
    return c->data = need(arena_alloc(&c->arena, sizeof(struct transfer)));
}

/* --- logins ------------------------------------------------------------------------------------ */

/* The header is JSON in URL-safe base64. */
json_t *docker_decode_json_header(struct call *c, const char *name) {
    const char *text = http_header(c->http, name);
    const size_t n = text ? strcspn(text, "=") : 0;
    if (!n) return NULL;
    auto_free char *raw = need(mem_zalloc(n + 1));
    const ssize_t len = n > AUTH_MAX ? -EFBIG : base64_decode(text, n, BASE64_JOSE, raw, n);
    json_t *j = len < 0 ? NULL : json_loads(raw, JSON_DECODE_ANY, NULL);
    explicit_bzero(raw, strlen(raw));
    if (!json_is_object(j) && !json_is_null(j))
        call_refuse(c, 400, "%s must be a base64-encoded JSON object", name);
    if (json_is_object(j)) return j;
    json_decref(j);
    return NULL;
}

/* Returns NULL if AUTH has no credentials. Clients send {} in that case. */
static Orlop__RegistryLogin *parse_registry_login(struct call *c, const json_t *auth) {
    Orlop__RegistryLogin *l = need(pb_new(&c->arena, registry_login));
    l->user = call_strdup(c, schema_text(auth, "username"));
    l->password = call_strdup(c, schema_text(auth, "password"));
    l->identity_token = call_strdup(c, schema_text(auth, "identitytoken"));
    return *l->user || *l->identity_token ? l : NULL;
}

bool docker_read_registry_auth(struct call *c, const char *image, Orlop__RegistryLogin **ret) {
    auto_free char *full = NULL;
    char hex[IMAGE_HEX_MAX];
    json_t *auth = docker_decode_json_header(c, "X-Registry-Auth");
    *ret = NULL;
    if (!auth) return !http_has_responded(c->http);
    Orlop__RegistryLogin *l = parse_registry_login(c, auth);
    json_decref(auth);
    if (!l || image_name_parse(image, &full, hex, NULL) < 0)
        return true; /* An invalid name is reported by the pull. */
    l->registry = need(arena_strndup(&c->arena, full, strcspn(full, "/")));
    *ret = l;
    return true;
}

/* "https://index.docker.io/v1/" is "docker.io". */
static char *registry_of(struct call *c, const char *address) {
    const char *scheme = strstr(address, "://"), *host = scheme ? scheme + 3 : address;
    char *name = need(arena_strndup(&c->arena, host, strcspn(host, "/")));
    return !*name || str_eq(name, "index.docker.io") ? call_strdup(c, "docker.io") : name;
}

static void respond_login(struct call *c) {
    const struct transfer *x = c->data;
    if (x->why.code == -EACCES)
        call_refuse(c, 401, "%s", x->why.text);
    else if (x->why.code)
        call_fail(c, &x->why);
    else
        call_respond(c, 200,
                     json_pack("{s:s, s:s}", "Status", "Login Succeeded", "IdentityToken", ""));
}

void docker_login(struct call *c) {
    /* `auth` repeats the username and password. */
    static const struct schema members[] = {
        {"username password auth email serveraddress identitytoken", SCHEMA_TEXT, NULL}, {0}};
    struct transfer *x = init_transfer(c);
    if (!call_parse_json_body(c, members)) return;
    Orlop__RegistryLogin *q = parse_registry_login(c, c->body);
    if (!q) {
        call_refuse(c, 400, "username or identitytoken is required");
        return;
    }
    q->registry = registry_of(c, schema_text(c->body, "serveraddress"));
    call_try(c, ORLOP__METHOD__REGISTRY_LOGIN, q, &x->logged_in, &x->why);
    call_then(c, respond_login);
}

/* --- digest lookup ----------------------------------------------------------------------------- */

/* `Platforms` stays empty: a client would turn it into placement constraints, and the node has
 * resolved only its own platform. */
static void respond_digest(struct call *c) {
    const Orlop__ImageInfo *m = ((struct transfer *) c->data)->resolved;
    call_respond(c, 200,
                 json_pack("{s:{s:s}, s:[]}", "Descriptor", "digest", m->digest, "Platforms"));
}

void docker_inspect_distribution(struct call *c) {
    struct transfer *x = init_transfer(c);
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    q.name = c->name;
    q.ask = ORLOP__IMAGE_REF__ASK__ALWAYS;
    if (!docker_read_registry_auth(c, q.name, &q.login)) return;
    call_request(c, ORLOP__METHOD__IMAGE_RESOLVE, &q, &x->resolved);
    call_then(c, respond_digest);
}

/* --- pull and push ----------------------------------------------------------------------------- */

void docker_write_progress(struct call *c, json_t *line) {
    call_write_json(c, line, "\r\n");
}

void docker_end_progress(struct call *c, const char *error) {
    if (error)
        docker_write_progress(
            c, json_pack("{s:{s:s}, s:s}", "errorDetail", "message", error, "error", error));
    http_end(c->http);
}

/* Returns the offset of ":TAG" or "@DIGEST" in NAME, or its length if it has neither. */
static size_t tag_offset(const char *name) {
    const char *slash = strrchr(name, '/'), *last = slash ? slash : name;
    return (size_t) (last - name) + strcspn(last, ":@");
}

static const char *tag_of(const char *name) {
    const char *at = name + tag_offset(name);
    return *at ? at + 1 : "latest";
}

static void write_repository_status(struct call *c) {
    const struct transfer *x = c->data;
    auto_free char *full = NULL;
    char hex[IMAGE_HEX_MAX];
    if (image_name_parse(x->name, &full, hex, NULL) < 0 || !strchr(full, '/')) return;
    full[tag_offset(full)] = 0;
    docker_write_progress(
        c, x->pushes ? json_pack("{s:s++}", "status", "The push refers to repository [", full, "]")
                     : json_pack("{s:s+, s:s}", "status", "Pulling from ", strchr(full, '/') + 1,
                                 "id", tag_of(x->name)));
}

/* The size is that of the manifest; 0 if it is unknown. */
static void report_pushed(struct call *c, const char *digest) {
    const struct transfer *x = c->data;
    size_t size = x->local && str_eq(x->local->digest, digest) ? x->local->manifest.len : 0;
    docker_write_progress(
        c, json_pack("{s:o}", "status",
                     json_sprintf("%s: digest: %s size: %zu", tag_of(x->name), digest, size)));
    docker_write_progress(c,
                          json_pack("{s:{}, s:{s:s, s:s, s:I}}", "progressDetail", "aux", "Tag",
                                    tag_of(x->name), "Digest", digest, "Size", (json_int_t) size));
}

static void report_layer(struct call *c, const Orlop__ImagePullLayer *l) {
    static const char *const words[][2] = {
        [ORLOP__IMAGE_PULL_LAYER__STATE__STATE_UNSET] = {"Pulling fs layer", "Preparing"},
        [ORLOP__IMAGE_PULL_LAYER__STATE__WAITING] = {"Pulling fs layer", "Preparing"},
        [ORLOP__IMAGE_PULL_LAYER__STATE__LOADING] = {"Downloading", "Pushing"},
        [ORLOP__IMAGE_PULL_LAYER__STATE__LOADED] = {"Download complete", "Pushing"},
        [ORLOP__IMAGE_PULL_LAYER__STATE__UNPACKING] = {"Extracting", "Pushing"},
        [ORLOP__IMAGE_PULL_LAYER__STATE__DONE] = {"Pull complete", "Pushed"},
        [ORLOP__IMAGE_PULL_LAYER__STATE__WAS_HERE] = {"Already exists", "Layer already exists"},
    };
    const struct transfer *x = c->data;
    bool loads = l->state == ORLOP__IMAGE_PULL_LAYER__STATE__LOADING && l->total;
    json_t *detail = loads ? json_pack("{s:I, s:I}", "current", (json_int_t) l->bytes, "total",
                                       (json_int_t) l->total)
                           : json_object();
    docker_write_progress(
        c, json_pack("{s:s, s:o, s:s}", "status",
                     (size_t) l->state < array_len(words) ? words[l->state][x->pushes] : "Working",
                     "progressDetail", need(detail), "id", l->id));
}

static void on_progress(struct call *c, const uint8_t *body, size_t len) {
    const struct transfer *x = c->data;
    struct arena a;
    arena_init(&a, CALL_ARENA_MAX);
    const Orlop__ImagePullAnswer *m =
        arena_unpack(&a, &orlop__image_pull_answer__descriptor, body, len);
    if (m && !http_has_responded(c->http)) {
        call_begin_streamed_response(c, "application/json");
        write_repository_status(c);
    }
    if (m && m->what_case == ORLOP__IMAGE_PULL_ANSWER__WHAT_LAYER) report_layer(c, m->layer);
    if (m && m->what_case == ORLOP__IMAGE_PULL_ANSWER__WHAT_WAITING)
        docker_write_progress(c, json_pack("{s:s}", "status", m->waiting));
    if (m && m->what_case == ORLOP__IMAGE_PULL_ANSWER__WHAT_IMAGE && x->pushes) {
        report_pushed(c, m->image->digest);
    } else if (m && m->what_case == ORLOP__IMAGE_PULL_ANSWER__WHAT_IMAGE) {
        docker_write_progress(
            c, json_pack("{s:o}", "status", json_sprintf("Digest: %s", m->image->digest)));
        docker_write_progress(c, json_pack("{s:o}", "status",
                                           json_sprintf("Status: %s for %s",
                                                        m->was_here ? "Image is up to date"
                                                                    : "Downloaded newer image",
                                                        x->name)));
    }
    arena_fini(&a);
}

/* After the first progress line, an error can only be reported in the stream. */
static void on_transfer_closed(struct call *c, const struct err *err) {
    if (err->code && !http_has_responded(c->http)) {
        call_fail(c, err);
        return;
    }
    docker_end_progress(c, !err->code ? NULL : err->text[0] ? err->text : err_text(err->code));
}

void docker_pull_image(struct call *c) {
    struct transfer *x = init_transfer(c);
    const char *from = http_query(c->http, "fromImage"),
               *platform = http_query(c->http, "platform");
    Orlop__ImagePullRequest q = ORLOP__IMAGE_PULL_REQUEST__INIT;
    q.name = x->name = docker_join_image_reference(c, from, http_query(c->http, "tag"));
    if (!docker_read_registry_auth(c, q.name, &q.login)) return;
    q.platform = need(arena_strdup(&c->arena, platform ? platform : ""));
    call_open_scheduler_stream(c, ORLOP__METHOD__IMAGE_PULL, &q.base, on_progress,
                               on_transfer_closed);
}

static void push_next(struct call *c);

static void on_push_closed(struct call *c, const struct err *err) {
    const struct transfer *x = c->data;
    if (err->code || x->pushed == x->names.n)
        on_transfer_closed(c, err);
    else
        push_next(c);
}

static void push_one(struct call *c) {
    const struct transfer *x = c->data;
    Orlop__ImagePushRequest q = ORLOP__IMAGE_PUSH_REQUEST__INIT;
    q.name = x->name;
    if (!docker_read_registry_auth(c, q.name, &q.login)) return;
    call_open_scheduler_stream(c, ORLOP__METHOD__IMAGE_PUSH, &q.base, on_progress, on_push_closed);
}

static void push_next(struct call *c) {
    struct transfer *x = c->data;
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    q.name = x->name = x->names.v[x->pushed++];
    q.with_manifest = true;
    x->local = NULL;
    call_try(c, ORLOP__METHOD__IMAGE_INSPECT, &q, &x->local, &x->why); /* for the manifest size */
    call_then(c, push_one);
}

static void push_all_tags(struct call *c) {
    struct transfer *x = c->data;
    const Orlop__ImageListAnswer *all = x->images;
    const char *repository = image_name_short(c->name);
    for (size_t i = 0; i < all->n_images; i++)
        for (size_t k = 0; k < all->images[i]->n_names; k++) {
            const char *name = all->images[i]->names[k];
            if (str_starts(name, repository) && tag_offset(name) == strlen(repository))
                ensure(strv_add(&x->names, name) == 0);
        }
    if (x->names.n)
        push_next(c);
    else
        call_refuse(c, 404, "An image does not exist locally with the tag: %s", c->name);
}

static void push_fini(struct call *c) {
    strv_fini(&((struct transfer *) c->data)->names);
}

void docker_push_image(struct call *c) {
    struct transfer *x = init_transfer(c);
    const char *name = docker_join_image_reference(c, c->name, http_query(c->http, "tag"));
    Orlop__ImageListRequest q = ORLOP__IMAGE_LIST_REQUEST__INIT;
    c->fini = push_fini;
    x->pushes = true;
    if (name[tag_offset(name)]) {
        ensure(strv_add(&x->names, name) == 0);
        push_next(c);
    } else {
        call_request(c, ORLOP__METHOD__IMAGE_LIST, &q, &x->images);
        call_then(c, push_all_tags);
    }
}

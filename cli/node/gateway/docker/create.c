// SPDX-License-Identifier: Apache-2.0
/* Creates a standalone container as an app with one service. The app's name has a random part, so no other container
 * or Compose file can replace it. */
#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <sys/random.h>

#include "buildx.h"
#include "bus.pb-c.h"
#include "cli/core/cli.h"
#include "cli/docker/create.h"
#include "cli/docker/create_parts.h"
#include "cli/docker/inspect.h"
#include "cli/docker/network.h"
#include "docker.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/validate/check.h"

enum { OTHERS_MAX = 64 };

/* Another container that the request refers to. */
struct other {
    const char *word;
    const Orlop__TaskInspectAnswer *found;
    const Orlop__AppSpecAnswer *spec;
    const Orlop__ImageInfo *image;
    struct err no_image;
};

/* The result of creating a network or volume that may already exist. */
struct thing {
    const Orlop__Empty *volume_created;
    const Orlop__WriteAnswer *bridge_created;
    struct err why;
};

struct new {
    char name[CHECK_RESOURCE_NAME_MAX + 1], app[CHECK_NAME_MAX + 1];
    const Orlop__TaskInspectAnswer *taken, *made;
    const Orlop__ImageInfo *image, *inspected;
    const Orlop__NetworkListAnswer *networks; /* NULL unless the body has a network ID */
    const Orlop__NodeListAnswer *nodes;
    struct err no_nodes;
    struct other others[OTHERS_MAX];
    size_t n_others;
    Orlop__App *wanted;
    struct thing *things;
    size_t n_things;
    const Orlop__AppApplyAnswer *applied;
    struct err refused;
};

/* --- names ------------------------------------------------------------------------------------- */

/* Appends a random suffix: "web-1f0c9a2b". FROM may be an image reference: "ghcr.io/a/Nginx:1"
 * gives "nginx-...". */
static void generate_app_name(const char *from, char ret[static CHECK_NAME_MAX + 1]) {
    enum { TEXT_MAX = CHECK_NAME_MAX - 9 };
    const char *slash = strrchr(from, '/');
    size_t n = 0;
    uint32_t random = 0;
    (void) !getrandom(&random, sizeof random, 0); /* small reads are never short */
    for (const char *p = slash ? slash + 1 : from; *p && !strchr(":@", *p) && n < TEXT_MAX; p++) {
        char ch = (char) tolower((unsigned char) *p);
        if (isascii(ch) && (isalnum((unsigned char) ch) || (n && strchr("_-", ch)))) ret[n++] = ch;
    }
    snprintf(ret + n, CHECK_NAME_MAX + 1 - n, "%s%08x", n ? "-" : "", random);
}

/* --- creation ---------------------------------------------------------------------------------- */

static void respond_created(struct call *c) {
    const struct new *n = c->data;
    const Orlop__TaskInfo *t = n->made->info;
    call_respond(c, 201, json_pack("{s:s, s:O}", "Id", t->container, "Warnings", c->warnings));
}

static void inspect_created(struct call *c) {
    struct new *n = c->data;
    Orlop__TaskInspectRequest q = ORLOP__TASK_INSPECT_REQUEST__INIT;
    /* A 404 would make the client pull the image. */
    if (n->refused.code == -ENOENT) n->refused.code = -EINVAL;
    if (n->refused.code) {
        call_fail(c, &n->refused);
        return;
    }
    q.task = n->name;
    call_request(c, ORLOP__METHOD__TASK_INSPECT, &q, &n->made);
    call_then(c, respond_created);
}

static void apply_app(struct call *c) {
    struct new *n = c->data;
    Orlop__AppApplyRequest q = ORLOP__APP_APPLY_REQUEST__INIT;
    for (size_t i = 0; i < n->n_things; i++) {
        if (!n->things[i].why.code || n->things[i].why.code == -EEXIST) continue;
        call_fail(c, &n->things[i].why);
        return;
    }
    q.request = call_next_request_id(c);
    q.app = n->wanted;
    q.create = true;
    call_try(c, ORLOP__METHOD__APP_APPLY, &q, &n->applied, &n->refused);
    call_then(c, inspect_created);
}

/* Named volumes are created as external, so that removing the app deletes only anonymous ones. */
static void create_volumes_and_bridge(struct call *c) {
    struct new *n = c->data;
    Orlop__App *app = n->wanted;
    n->things = need(arena_alloc(&c->arena, (app->n_volumes + 1) * sizeof *n->things));
    for (size_t i = 0; i < app->n_volumes; i++) {
        Orlop__VolumeCreateRequest q = ORLOP__VOLUME_CREATE_REQUEST__INIT;
        Orlop__Volume *v = app->volumes[i];
        if (docker_volume_is_anonymous(v)) continue;
        struct thing *t = &n->things[n->n_things++];
        q.name = v->name;
        q.labels = v->labels;
        q.n_labels = v->n_labels;
        q.options = v->options;
        q.n_options = v->n_options;
        call_try(c, ORLOP__METHOD__VOLUME_CREATE, &q, &t->volume_created, &t->why);
        v->external = true;
        v->n_labels = v->n_options = 0;
    }
    struct thing *t = &n->things[n->n_things++];
    docker_ensure_bridge_network(c, app, &t->bridge_created, &t->why);
    call_then(c, apply_app);
}

/* --- references -------------------------------------------------------------------------------- */

static json_t *endpoints_of(const json_t *body) {
    return json_object_get(json_object_get(body, "NetworkingConfig"), "EndpointsConfig");
}

static bool has_network_ids(const json_t *body) {
    const char *key;
    json_t *each;
    json_object_foreach(endpoints_of(body), key, each) {
        if (docker_may_be_id(key)) return true;
    }
    return docker_may_be_id(schema_text(json_object_get(body, "HostConfig"), "NetworkMode"));
}

static void resolve_network_ids(json_t *body, const Orlop__NetworkListAnswer *all) {
    json_t *host = json_object_get(body, "HostConfig"), *named = need(json_object()), *each;
    const char *key;
    if (host)
        create_set(host, "NetworkMode",
                   json_string(docker_resolve_network_name(all, schema_text(host, "NetworkMode"))));
    json_object_foreach(endpoints_of(body), key, each) {
        create_set(named, docker_resolve_network_name(all, key), json_incref(each));
    }
    create_set(body, "NetworkingConfig", json_pack("{s:o}", "EndpointsConfig", named));
}

static json_t *inspect_referenced_containers(const struct new *n) {
    json_t *all = need(json_object());
    for (const struct other *o = n->others; o < n->others + n->n_others; o++) {
        if (!o->found || !o->spec) continue;
        const struct docker_related x = {.app = o->spec->app};
        json_t *doc = o->image ? json_loads(o->image->config_json, 0, NULL) : NULL;
        create_set(all, o->word,
                   docker_container_full(o->found, &x, json_object_get(doc, "config")));
        json_decref(doc);
    }
    return all;
}

/* PLATFORM is, for example, "linux/amd64" or "linux/arm64/v8". */
static bool platform_matches(const char *platform, const Orlop__ImageInfo *m) {
    auto_free char *own = need(mem_printf("%s/%s", m->os, m->arch));
    size_t n = strlen(own);
    return strncmp(platform, own, n) == 0 && (!platform[n] || platform[n] == '/');
}

static void validate_and_convert_to_app(struct call *c) {
    struct new *n = c->data;
    const char *image = schema_text(c->body, "Image"), *platform = http_query(c->http, "platform");
    if (buildx_is_default_builder(n->name, c->body)) {
        buildx_refuse(c);
        return;
    }
    if (n->taken) {
        const Orlop__TaskInfo *t = n->taken->info;
        call_refuse(c, 409,
                    "Conflict. The container name \"/%s\" is already in use by container \"%s\". "
                    "You have to remove (or rename) that container to be able to reuse that name.",
                    n->name, t->container);
        return;
    }
    if (!n->image || n->image->remote ||
        (!str_empty(platform) && n->inspected && !platform_matches(platform, n->inspected))) {
        call_refuse(c, 404, "No such image: %s%s%s", image, str_empty(platform) ? "" : " for ",
                    str_empty(platform) ? "" : platform); /* the client then pulls it */
        return;
    }
    if (!docker_check_cpu_limit(c, json_object_get(c->body, "HostConfig"), n->nodes, "")) return;
    json_t *document = n->inspected ? json_loads(n->inspected->config_json, 0, NULL) : NULL;
    json_t *others = inspect_referenced_containers(n);
    const struct docker_create_options options = {.container = n->name,
                                                  .app = n->app,
                                                  .image = json_object_get(document, "config"),
                                                  .others = others,
                                                  .now_ms = clock_unix_ms()};
    struct err err = {0};
    if (n->networks) resolve_network_ids(c->body, n->networks);
    int r =
        docker_create_request_to_app(c->body, &options, &c->arena, &n->wanted, c->warnings, &err);
    json_decref(others);
    json_decref(document);
    if (r < 0) {
        call_fail(c, &err);
        return;
    }
    n->wanted->services[0]->image_digest = n->image->digest;
    create_volumes_and_bridge(c);
}

static void request_referenced_specs(struct call *c) {
    struct new *n = c->data;
    for (struct other *o = n->others; o < n->others + n->n_others; o++) {
        Orlop__AppSpecRequest q = ORLOP__APP_SPEC_REQUEST__INIT;
        Orlop__ImageRef image = ORLOP__IMAGE_REF__INIT;
        if (!o->found) continue;
        q.app = o->found->info->app;
        q.as_accepted = true;
        image.name = o->found->info->image_digest;
        call_try(c, ORLOP__METHOD__IMAGE_INSPECT, &image, &o->image, &o->no_image);
        call_request_optional(c, ORLOP__METHOD__APP_SPEC, &q, &o->spec);
    }
    call_then(c, validate_and_convert_to_app);
}

/* Returns false after sending an error response. */
static bool request_referenced_containers(struct call *c) {
    struct new *n = c->data;
    json_t *words = docker_referenced_containers(c->body), *each;
    bool within_limit = json_object_size(words) <= OTHERS_MAX;
    const char *word;
    json_object_foreach(within_limit ? words : NULL, word, each) {
        Orlop__TaskInspectRequest q = ORLOP__TASK_INSPECT_REQUEST__INIT;
        struct other *o = &n->others[n->n_others++];
        o->word = q.task = call_strdup(c, word);
        q.task += *word == '/';
        q.any_beginning = true;
        call_request_optional(c, ORLOP__METHOD__TASK_INSPECT, &q, &o->found);
    }
    json_decref(words);
    if (!within_limit)
        call_refuse(c, 400, "HostConfig: at most %d other containers can be referenced",
                    OTHERS_MAX);
    return within_limit;
}

bool docker_check_container_name(struct call *c, const char *name) {
    if (check_is_name(name, CHECK_RESOURCE_NAME_MAX)) return true;
    call_refuse(c, 400, "Invalid container name (%s), only [a-zA-Z0-9][a-zA-Z0-9_.-] are allowed",
                name);
    return false;
}

void docker_create_container(struct call *c) {
    struct new *n = c->data = need(arena_alloc(&c->arena, sizeof *n));
    const char *name = http_query(c->http, "name");
    if (!call_parse_json_body(c, create_schema)) return;
    const char *image = schema_text(c->body, "Image");
    if (str_empty(image)) {
        call_refuse(c, 400, "Config.Image is required");
        return;
    }
    if (name && *name == '/') name++;
    if (!str_empty(name) && !docker_check_container_name(c, name)) return;
    generate_app_name(str_empty(name) ? image : name, n->app);
    snprintf(n->name, sizeof n->name, "%s", str_empty(name) ? n->app : name);
    if (!request_referenced_containers(c)) return;
    if (has_network_ids(c->body)) docker_fetch_networks(c, &n->networks);
    docker_fetch_nodes_for_cpu_check(c, json_object_get(c->body, "HostConfig"), &n->nodes,
                                     &n->no_nodes);
    Orlop__TaskInspectRequest inspect = ORLOP__TASK_INSPECT_REQUEST__INIT;
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    inspect.task = n->name;
    q.name = need(arena_strdup(&c->arena, image));
    call_request_optional(c, ORLOP__METHOD__TASK_INSPECT, &inspect, &n->taken);
    call_request_optional(c, ORLOP__METHOD__IMAGE_RESOLVE, &q, &n->image);
    call_request_optional(c, ORLOP__METHOD__IMAGE_INSPECT, &q, &n->inspected);
    call_then(c, request_referenced_specs);
}

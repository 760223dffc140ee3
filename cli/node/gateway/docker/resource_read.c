// SPDX-License-Identifier: Apache-2.0
/* Endpoints that list and inspect images, networks and volumes. */
#include <errno.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>

#include "api.pb-c.h"
#include "bus.pb-c.h"
#include "cli/core/cli.h"
#include "cli/core/duration.h"
#include "cli/docker/create_parts.h"
#include "cli/docker/image.h"
#include "cli/docker/inspect.h"
#include "cli/docker/network.h"
#include "docker.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

struct things {
    const Orlop__ImageListAnswer *images;
    Orlop__ImageInfo *image;
    const Orlop__NetworkListAnswer *network; /* the inspected one, with its containers */
    const Orlop__VolumeListAnswer *volumes;
    json_t *filters; /* NULL for inspect */
    const Orlop__NetworkListAnswer *networks;
    const Orlop__ImageInfo *before, *since;
    int64_t until_ns;
    const Orlop__ImageInfo *resolved;
    struct err unresolved;
};

static void fini(struct call *c) {
    json_decref(((struct things *) c->data)->filters);
}

static struct things *init_call_data(struct call *c) {
    struct things *t = c->data = need(arena_alloc(&c->arena, sizeof *t));
    c->fini = fini;
    return t;
}

/* Parses the filters. Returns NULL after sending an error response. */
static struct things *init_list(struct call *c, const char *known) {
    struct things *t = init_call_data(c);
    t->filters = call_parse_filters(c, known);
    return t->filters ? t : NULL;
}

static void refuse_missing(struct call *c) {
    const struct err err = {.code = -ENOENT};
    call_fail(c, &err);
}

/* --- images ------------------------------------------------------------------------------------ */

/* Patterns look like "nginx", "nginx:1.25" or "team/ng*:1.*". */
static bool reference_matches(const json_t *filters, const char *name) {
    const char *tag = strrchr(name, ':');
    auto_free char *bare = need(mem_strndup(name, tag ? (size_t) (tag - name) : strlen(name)));
    json_t *patterns = json_object_get(filters, "reference"), *each;
    size_t i;
    json_array_foreach(patterns, i, each) {
        if (fnmatch(json_string_value(each), name, FNM_PATHNAME) == 0 ||
            fnmatch(json_string_value(each), bare, FNM_PATHNAME) == 0)
            return true;
    }
    return !patterns;
}

/* Removes the names of M that the `reference` filter excludes. Returns whether M should be
 * listed. */
static bool filter_names(const json_t *filters, Orlop__ImageInfo *m) {
    size_t n = 0;
    for (size_t i = 0; i < m->n_names; i++)
        if (reference_matches(filters, m->names[i])) m->names[n++] = m->names[i];
    m->n_names = n;
    return n || !json_object_get(filters, "reference");
}

static bool in_time_range(const struct things *t, int64_t ms) {
    return (!t->before || ms < t->before->created_unix_ms) &&
           (!t->since || ms > t->since->created_unix_ms) && ms < t->until_ns / 1000000;
}

static int newest_first(const void *a, const void *b) {
    const Orlop__ImageInfo *const *x = a, *const *y = b;
    int64_t d = (*y)->created_unix_ms - (*x)->created_unix_ms;
    return d ? (d > 0 ? 1 : -1) : strcmp((*x)->digest, (*y)->digest);
}

static void respond_images(struct call *c) {
    const struct things *t = c->data;
    const Orlop__ImageListAnswer *a = t->images;
    json_t *list = need(json_array());
    if (a->n_images) qsort(a->images, a->n_images, sizeof *a->images, newest_first);
    for (size_t i = 0; i < a->n_images; i++) {
        Orlop__ImageInfo *m = a->images[i];
        if (!endpoint_filter_matches_bool(t->filters, "dangling", !m->n_names) ||
            !in_time_range(t, m->created_unix_ms) || !filter_names(t->filters, m))
            continue;
        json_t *one = docker_image_list_entry(m);
        if (endpoint_filter_matches_labels(t->filters, json_object_get(one, "Labels")))
            ensure(json_array_append(list, one) == 0);
        json_decref(one);
    }
    call_respond(c, 200, list);
}

static void request_filter_image(struct call *c, const char *filter, const Orlop__ImageInfo **ret) {
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    const char *name = endpoint_first_filter_value(((struct things *) c->data)->filters, filter);
    if (!name) return;
    q.name = call_strdup(c, name);
    call_request(c, ORLOP__METHOD__IMAGE_INSPECT, &q, ret);
}

void docker_list_images(struct call *c) {
    Orlop__ImageListRequest q = ORLOP__IMAGE_LIST_REQUEST__INIT;
    struct things *t = init_list(c, ",before,dangling,label,reference,since,until,");
    if (!t) return;
    const char *until = endpoint_first_filter_value(t->filters, "until"),
               *old = http_query(c->http, "filter");
    t->until_ns = INT64_MAX;
    if (until && duration_parse_time(until, clock_unix_ns(), &t->until_ns) < 0) {
        call_refuse(c, 400, "filter 'until': expected a duration or a time");
        return;
    }
    if (!str_empty(old) && str_is_utf8(old, strlen(old))) /* API versions before 1.25 */
        create_set(t->filters, "reference", json_pack("[s]", old));
    request_filter_image(c, "before", &t->before);
    request_filter_image(c, "since", &t->since);
    call_request(c, ORLOP__METHOD__IMAGE_LIST, &q, &t->images);
    call_then(c, respond_images);
}

static void respond_image(struct call *c) {
    call_respond(c, 200, docker_image_inspect_full(((struct things *) c->data)->image));
}

static void respond_resolved_image(struct call *c) {
    struct things *t = c->data;
    Orlop__ImageInfo *m = t->image;
    struct err why = {0};
    m->names = t->resolved->names;
    m->n_names = str_eq(c->name, m->digest) ? 0 : t->resolved->n_names;
    if (docker_image_check_config_size(m, &why) < 0)
        call_fail(c, &why);
    else
        respond_image(c);
}

static void request_resolved_config(struct call *c) {
    struct things *t = c->data;
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    if (t->resolved ? t->resolved->remote : t->unresolved.code == -EPERM)
        (void) err_say(&t->unresolved, -ENOENT, "no such image");
    if (!t->resolved || t->unresolved.code) {
        call_fail(c, &t->unresolved);
        return;
    }
    q.name = t->resolved->digest;
    q.known = true;
    call_request(c, ORLOP__METHOD__IMAGE_RESOLVE, &q, &t->image);
    call_then(c, respond_resolved_image);
}

/* IMAGE_INSPECT finds nothing for a tenant. Resolving the name and then the digest returns the redacted config of an
 * image that the tenant may run. */
static void resolve_if_missing(struct call *c) {
    struct things *t = c->data;
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    if (t->image) {
        respond_image(c);
        return;
    }
    q.name = c->name;
    q.known = true;
    call_try(c, ORLOP__METHOD__IMAGE_RESOLVE, &q, &t->resolved, &t->unresolved);
    call_then(c, request_resolved_config);
}

void docker_inspect_image(struct call *c) {
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    struct things *t = init_call_data(c);
    c->kind = "image";
    q.name = c->name;
    call_request_optional(c, ORLOP__METHOD__IMAGE_INSPECT, &q, &t->image);
    call_then(c, resolve_if_missing);
}

static void respond_history(struct call *c) {
    call_respond(c, 200, docker_image_history(((struct things *) c->data)->image));
}

void docker_show_history(struct call *c) {
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    struct things *t = init_call_data(c);
    c->kind = "image";
    q.name = c->name;
    q.with_manifest = true;
    call_request(c, ORLOP__METHOD__IMAGE_INSPECT, &q, &t->image);
    call_then(c, respond_history);
}

/* --- networks ---------------------------------------------------------------------------------- */

static bool network_matches(const json_t *f, const json_t *one, bool used) {
    const char *name = schema_text(one, "Name");
    bool predefined = docker_is_predefined_network(name);
    return endpoint_filter_matches_regex(f, "name", name) &&
           endpoint_filter_matches_prefix(f, "id", schema_text(one, "Id")) &&
           endpoint_filter_equals(f, "driver", schema_text(one, "Driver")) &&
           endpoint_filter_equals(f, "scope", schema_text(one, "Scope")) &&
           endpoint_filter_equals(f, "type", predefined ? "builtin" : "custom") &&
           endpoint_filter_matches_bool(f, "dangling", !used && !predefined) &&
           endpoint_filter_matches_labels(f, json_object_get(one, "Labels"));
}

static void respond_networks(struct call *c) {
    const struct things *t = c->data;
    json_t *all = docker_render_api_networks(t->networks), *list = need(json_array()), *one;
    size_t n_predefined = json_array_size(all) - t->networks->n_networks, i; /* listed first */
    json_array_foreach(all, i, one) {
        bool used = i < n_predefined || t->networks->networks[i - n_predefined]->n_apps;
        if (network_matches(t->filters, one, used)) create_push(list, json_incref(one));
    }
    json_decref(all);
    call_respond(c, 200, list);
}

void docker_fetch_networks(struct call *c, const Orlop__NetworkListAnswer **ret) {
    Orlop__NetworkListRequest q = ORLOP__NETWORK_LIST_REQUEST__INIT;
    call_request(c, ORLOP__METHOD__NETWORK_LIST, &q, ret);
}

void docker_list_networks(struct call *c) {
    struct things *t = init_list(c, ",dangling,driver,id,label,name,scope,type,");
    if (!t) return;
    docker_fetch_networks(c, &t->networks);
    call_then(c, respond_networks);
}

static void respond_network(struct call *c) {
    const struct things *t = c->data;
    const Orlop__NetworkListAnswer *a = t->network;
    const char *name = docker_resolve_network_name(t->networks, c->name),
               *scope = http_query(c->http, "scope");
    json_auto_t *j = a && a->n_networks ? docker_render_api_network(a->networks[0])
                     : docker_is_predefined_network(name) ? docker_predefined_network(name)
                                                          : NULL;
    if (j && (str_empty(scope) || str_eq(scope, schema_text(j, "Scope"))))
        call_respond(c, 200, json_incref(j));
    else
        call_refuse(c, 404, "network %s not found", c->name);
}

/* The scheduler includes a network's containers only when it is requested by name. */
static void request_network(struct call *c) {
    struct things *t = c->data;
    Orlop__NetworkListRequest q = ORLOP__NETWORK_LIST_REQUEST__INIT;
    q.name = call_strdup(c, docker_resolve_network_name(t->networks, c->name));
    call_request_optional(c, ORLOP__METHOD__NETWORK_LIST, &q, &t->network);
    call_then(c, respond_network);
}

void docker_inspect_network(struct call *c) {
    docker_fetch_networks(c, &init_call_data(c)->networks);
    call_then(c, request_network);
}

/* --- volumes ----------------------------------------------------------------------------------- */

/* USERS is from docker_count_image_and_volume_refs(), or NULL without a `dangling` filter. */
static void list_volumes(struct call *c, const json_t *f, const Orlop__VolumeListAnswer *a,
                         const json_t *users) {
    json_t *list = need(json_array());
    for (size_t i = 0; i < a->n_volumes; i++) {
        const Orlop__VolumeInfo *v = a->volumes[i];
        json_t *one = docker_volume(v);
        if (endpoint_filter_matches_regex(f, "name", v->name) &&
            endpoint_filter_equals(f, "driver", "local") &&
            endpoint_filter_matches_bool(f, "dangling",
                                         !v->in_use && !json_object_get(users, v->name)) &&
            endpoint_filter_matches_labels(f, json_object_get(one, "Labels")))
            ensure(json_array_append(list, one) == 0);
        json_decref(one);
    }
    json_t *warnings = *a->left_out ? json_pack("[s+]", "incomplete result: ", a->left_out) : NULL;
    call_respond(c, 200, json_pack("{s:o, s:o?}", "Volumes", list, "Warnings", warnings));
}

static void respond_volumes(struct call *c) {
    const struct things *t = c->data;
    list_volumes(c, t->filters, t->volumes, NULL);
}

static const char volume_filters[] = ",dangling,driver,label,name,";

static void respond_volumes_with_ref_counts(struct call *c, json_t *containers,
                                            const Orlop__VolumeListAnswer *volumes) {
    json_auto_t *users = docker_count_image_and_volume_refs(containers),
                *filters = call_parse_filters(c, volume_filters);
    if (filters) list_volumes(c, filters, volumes, users);
    json_decref(containers);
}

static void request_volumes(struct call *c, struct things *t, void (*next)(struct call *)) {
    Orlop__VolumeListRequest q = ORLOP__VOLUME_LIST_REQUEST__INIT;
    call_request(c, ORLOP__METHOD__VOLUME_LIST, &q, &t->volumes);
    call_then(c, next);
}

void docker_list_volumes(struct call *c) {
    struct things *t = init_list(c, volume_filters);
    if (t && json_object_get(t->filters, "dangling")) {
        fini(c);
        docker_fetch_container_list(c, false, respond_volumes_with_ref_counts);
    } else if (t) {
        request_volumes(c, t, respond_volumes);
    }
}

static void respond_volume(struct call *c) {
    const Orlop__VolumeListAnswer *a = ((struct things *) c->data)->volumes;
    for (size_t i = 0; i < a->n_volumes; i++)
        if (str_eq(a->volumes[i]->name, c->name)) {
            call_respond(c, 200, docker_volume(a->volumes[i]));
            return;
        }
    refuse_missing(c);
}

void docker_inspect_volume(struct call *c) {
    c->kind = "volume";
    request_volumes(c, init_call_data(c), respond_volume);
}

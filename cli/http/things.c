// SPDX-License-Identifier: Apache-2.0
/* Images, networks and volumes. */
#include <errno.h>

#include "api.pb-c.h"
#include "bus.pb-c.h"
#include "cli/cli.h"
#include "cli/docker/image.h"
#include "cli/docker/inspect.h"
#include "docker.h"
#include "runtime/base/mem.h"

struct things {
    void *answer;
    json_t *filters; /* NULL: one is asked for by name */
};

static void fini(struct call *c) {
    json_decref(((struct things *) c->data)->filters);
}

static struct things *begin(struct call *c) {
    struct things *t = c->data = need(arena_alloc(&c->arena, sizeof *t));
    c->fini = fini;
    return t;
}

/* With filters, or it is answered. */
static struct things *begin_list(struct call *c, const char *known) {
    struct things *t = begin(c);
    t->filters = call_filters(c, known);
    return t->filters ? t : NULL;
}

static void refuse_missing(struct call *c) {
    const struct err err = {.code = -ENOENT};
    call_fail(c, &err);
}

/* --- images ------------------------------------------------------------------------------------ */

/* "nginx", "nginx:1.25" */
static bool has_reference(const json_t *filters, const Orlop__ImageInfo *m) {
    for (size_t i = 0; i < m->n_names; i++)
        if (route_allows_image(filters, "reference", m->names[i])) return true;
    return !json_object_get(filters, "reference");
}

static void answer_images(struct call *c) {
    const struct things *t = c->data;
    const Orlop__ImageListAnswer *a = t->answer;
    json_t *list = need(json_array());
    for (size_t i = 0; i < a->n_images; i++) {
        json_t *one = docker_listed_image(a->images[i]);
        if (has_reference(t->filters, a->images[i]) &&
            route_allows(t->filters, "dangling", a->images[i]->n_names ? "false" : "true") &&
            route_allows_labels(t->filters, json_object_get(one, "Labels")))
            ensure(json_array_append(list, one) == 0);
        json_decref(one);
    }
    call_answer(c, 200, list);
}

void docker_list_images(struct call *c) {
    Orlop__Empty q = ORLOP__EMPTY__INIT;
    struct things *t = begin_list(c, ",dangling,label,reference,");
    if (!t) return;
    call_ask(c, ORLOP__METHOD__IMAGE_LIST, &q.base, &orlop__image_list_answer__descriptor,
             &t->answer);
    call_then(c, answer_images);
}

static void answer_image(struct call *c) {
    call_answer(c, 200, docker_image(((struct things *) c->data)->answer));
}

static void ask_image(struct call *c, void (*next)(struct call *)) {
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    struct things *t = begin(c);
    c->kind = "image";
    q.name = c->name;
    call_ask(c, ORLOP__METHOD__IMAGE_INSPECT, &q.base, &orlop__image_info__descriptor, &t->answer);
    call_then(c, next);
}

void docker_inspect_image(struct call *c) {
    ask_image(c, answer_image);
}

static void answer_history(struct call *c) {
    call_answer(c, 200, docker_image_history(((struct things *) c->data)->answer));
}

void docker_show_history(struct call *c) {
    ask_image(c, answer_history);
}

/* --- networks ---------------------------------------------------------------------------------- */

static bool is_network_meant(const json_t *f, const json_t *one) {
    const char *name = json_string_value(json_object_get(one, "Name"));
    return route_allows_part(f, "name", name) && route_allows_part(f, "id", name) &&
           route_allows(f, "driver", "overlay") && route_allows(f, "scope", "swarm") &&
           route_allows(f, "type", "custom") &&
           route_allows_labels(f, json_object_get(one, "Labels"));
}

static void answer_networks(struct call *c) {
    const struct things *t = c->data;
    const Orlop__NetworkListAnswer *a = t->answer;
    json_t *list = need(json_array());
    for (size_t i = 0; i < a->n_networks; i++) {
        json_t *one = docker_network(a->networks[i]);
        if (is_network_meant(t->filters, one)) ensure(json_array_append(list, one) == 0);
        json_decref(one);
    }
    call_answer(c, 200, list);
}

static void ask_networks(struct call *c, struct things *t, char *name,
                         void (*next)(struct call *)) {
    Orlop__NetworkListRequest q = ORLOP__NETWORK_LIST_REQUEST__INIT;
    if (name) q.name = name;
    call_ask(c, ORLOP__METHOD__NETWORK_LIST, &q.base, &orlop__network_list_answer__descriptor,
             &t->answer);
    call_then(c, next);
}

void docker_list_networks(struct call *c) {
    struct things *t = begin_list(c, ",driver,id,label,name,scope,type,");
    if (t) ask_networks(c, t, NULL, answer_networks);
}

static void answer_network(struct call *c) {
    const Orlop__NetworkListAnswer *a = ((struct things *) c->data)->answer;
    if (a->n_networks)
        call_answer(c, 200, docker_network(a->networks[0]));
    else
        refuse_missing(c);
}

void docker_inspect_network(struct call *c) {
    c->kind = "network";
    ask_networks(c, begin(c), c->name, answer_network);
}

/* --- volumes ----------------------------------------------------------------------------------- */

static bool is_volume_meant(const json_t *f, const Orlop__VolumeInfo *v, const json_t *one) {
    return route_allows_part(f, "name", v->name) && route_allows(f, "driver", "local") &&
           route_allows(f, "dangling", v->in_use ? "false" : "true") &&
           route_allows_labels(f, json_object_get(one, "Labels"));
}

static void answer_volumes(struct call *c) {
    const struct things *t = c->data;
    const Orlop__VolumeListAnswer *a = t->answer;
    json_t *list = need(json_array());
    for (size_t i = 0; i < a->n_volumes; i++) {
        json_t *one = docker_volume(a->volumes[i]);
        if (is_volume_meant(t->filters, a->volumes[i], one))
            ensure(json_array_append(list, one) == 0);
        json_decref(one);
    }
    call_answer(c, 200, json_pack("{s:o, s:n}", "Volumes", list, "Warnings"));
}

static void ask_volumes(struct call *c, struct things *t, void (*next)(struct call *)) {
    Orlop__VolumeListRequest q = ORLOP__VOLUME_LIST_REQUEST__INIT;
    call_ask(c, ORLOP__METHOD__VOLUME_LIST, &q.base, &orlop__volume_list_answer__descriptor,
             &t->answer);
    call_then(c, next);
}

void docker_list_volumes(struct call *c) {
    struct things *t = begin_list(c, ",dangling,driver,label,name,");
    if (t) ask_volumes(c, t, answer_volumes);
}

static void answer_volume(struct call *c) {
    const Orlop__VolumeListAnswer *a = ((struct things *) c->data)->answer;
    for (size_t i = 0; i < a->n_volumes; i++)
        if (str_eq(a->volumes[i]->name, c->name)) {
            call_answer(c, 200, docker_volume(a->volumes[i]));
            return;
        }
    refuse_missing(c);
}

void docker_inspect_volume(struct call *c) {
    c->kind = "volume";
    ask_volumes(c, begin(c), answer_volume);
}

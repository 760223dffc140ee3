// SPDX-License-Identifier: Apache-2.0
/* Endpoints that tag, save and remove images. */
#include <errno.h>
#include <stdio.h>
#include <sys/random.h>

#include "bus.pb-c.h"
#include "cli/core/cli.h"
#include "docker.h"
#include "proto/base/mem.h"

struct images {
    const Orlop__ImageTagAnswer *tagged;
    const Orlop__ImageInfo *image;
    const Orlop__TaskListAnswer *containers;
    const Orlop__ImageRemoveAnswer *removed;
};

static struct images *init_call_data(struct call *c) {
    return c->data = need(arena_alloc(&c->arena, sizeof(struct images)));
}

char *docker_join_image_reference(struct call *c, const char *name, const char *tag) {
    auto_free char *all =
        need(str_empty(tag) ? mem_strdup(name)
                            : mem_printf("%s%s%s", name, strchr(tag, ':') ? "@" : ":", tag));
    return need(arena_strdup(&c->arena, all));
}

char *docker_random_image_tag(struct call *c) {
    char name[32];
    uint32_t random = 0;
    (void) !getrandom(&random, sizeof random, 0); /* small reads are never short */
    snprintf(name, sizeof name, "unnamed-%08x", random);
    return call_strdup(c, name);
}

void docker_untag_image(struct call *c, char *name, void (*next)(struct call *c)) {
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    q.name = name;
    q.name_alone = true;
    Orlop__ImageRemoveAnswer **unused = need(arena_alloc(&c->arena, sizeof *unused));
    call_request_optional(c, ORLOP__METHOD__IMAGE_REMOVE, &q, unused);
    call_then(c, next);
}

/* --- names ------------------------------------------------------------------------------------- */

static void respond_tagged(struct call *c) {
    call_respond_text(c, 201, "text/plain", "");
}

void docker_tag_image(struct call *c) {
    struct images *x = init_call_data(c);
    const char *to = http_query(c->http, "repo");
    Orlop__ImageTagRequest q = ORLOP__IMAGE_TAG_REQUEST__INIT;
    c->kind = "image";
    if (str_empty(to)) {
        call_refuse(c, 400, "repo: the new name is missing");
        return;
    }
    q.name = c->name;
    q.to = docker_join_image_reference(c, to, http_query(c->http, "tag"));
    call_request(c, ORLOP__METHOD__IMAGE_TAG, &q, &x->tagged);
    call_then(c, respond_tagged);
}

json_t *docker_removed_images(const Orlop__ImageRemoveAnswer *a) {
    json_t *list = need(json_array());
    for (size_t i = 0; i < a->n_untagged; i++)
        ensure(json_array_append_new(list, json_pack("{s:s}", "Untagged", a->untagged[i])) == 0);
    for (size_t i = 0; i < a->n_deleted; i++)
        ensure(json_array_append_new(list, json_pack("{s:s}", "Deleted", a->deleted[i])) == 0);
    return list;
}

static void respond_removed(struct call *c) {
    call_respond(c, 200, docker_removed_images(((struct images *) c->data)->removed));
}

/* Docker's errors name the container, and require `force` for an ID with several tags.
 * Returns false after sending an error response. */
static bool check_unused(struct call *c) {
    const struct images *x = c->data;
    const char *hex = x->image->digest + (str_starts(x->image->digest, "sha256:") ? 7 : 0);
    bool by_id = str_starts(hex, c->name) || str_starts(x->image->digest, c->name);
    if (x->image->n_names > 1 && !by_id) return true; /* only a tag is removed */
    if (x->image->n_names > 1) {
        call_refuse(c, 409,
                    "conflict: unable to delete %.12s (must be forced) - it has several names",
                    hex);
        return false;
    }
    for (size_t i = 0; i < x->containers->n_tasks; i++) {
        const Orlop__TaskInfo *t = x->containers->tasks[i];
        if (!str_eq(t->image_digest, x->image->digest)) continue;
        call_refuse(c, 409,
                    "conflict: unable to delete %.12s (must be forced) - image is being used by "
                    "container %s",
                    hex, t->name);
        return false;
    }
    return true;
}

static void remove_image(struct call *c) {
    struct images *x = c->data;
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    if (x->image && !check_unused(c)) return;
    q.name = c->name;
    q.force = endpoint_parse_bool(http_query(c->http, "force"), false);
    call_request(c, ORLOP__METHOD__IMAGE_REMOVE, &q, &x->removed);
    call_then(c, respond_removed);
}

void docker_remove_image(struct call *c) {
    struct images *x = init_call_data(c);
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    Orlop__TaskListRequest all = ORLOP__TASK_LIST_REQUEST__INIT;
    c->kind = "image";
    q.name = c->name;
    all.all = all.containers = true;
    if (!endpoint_parse_bool(http_query(c->http, "force"), false)) {
        call_request_optional(c, ORLOP__METHOD__IMAGE_INSPECT, &q, &x->image);
        call_request(c, ORLOP__METHOD__TASK_LIST, &all, &x->containers);
    }
    call_then(c, remove_image);
}

/* --- archives ---------------------------------------------------------------------------------- */

static void on_save_data(struct call *c, const uint8_t *body, size_t len) {
    if (!http_has_responded(c->http)) call_begin_streamed_response(c, "application/x-tar");
    http_write(c->http, body, len);
}

static void on_save_closed(struct call *c, const struct err *err) {
    if (err->code)
        call_fail(c, err);
    else
        http_end(c->http);
}

static void save(struct call *c, const char **names, size_t n) {
    Orlop__ImageSaveRequest q = ORLOP__IMAGE_SAVE_REQUEST__INIT;
    q.names = names;
    q.n_names = n;
    call_open_scheduler_stream(c, ORLOP__METHOD__IMAGE_SAVE, &q.base, on_save_data, on_save_closed);
}

void docker_save_image(struct call *c) {
    const char *name = c->name;
    c->kind = "image";
    save(c, &name, 1);
}

void docker_save_images(struct call *c) {
    struct strv names = {0};
    http_query_values(c->http, "names", &names);
    if (names.n)
        save(c, names.v, names.n);
    else
        call_refuse(c, 400, "names is required");
    strv_fini(&names);
}

void docker_pull_or_import_image(struct call *c) {
    if (str_empty(http_query(c->http, "fromImage")))
        docker_import_image(c);
    else
        docker_pull_image(c);
}

// SPDX-License-Identifier: Apache-2.0
/* A container by itself is an app with one service. The app's name has a part that nobody guesses: neither another
 * container nor a Compose file ever takes its place. */
#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <sys/random.h>

#include "bus.pb-c.h"
#include "cli/cli.h"
#include "cli/docker/create.h"
#include "cli/docker/create_parts.h"
#include "cli/link/container.h"
#include "docker.h"
#include "proto/check.h"
#include "runtime/base/mem.h"

struct new {
    json_t *warnings;
    char name[CHECK_RESOURCE_NAME_MAX + 1], app[CHECK_NAME_MAX + 1];
    const Orlop__TaskInspectAnswer *taken, *made;
    const Orlop__ImageInfo *image, *inspected;
    const Orlop__AppApplyAnswer *applied;
};

static void fini(struct call *c) {
    struct new *n = c->data;
    json_decref(n->warnings);
}

/* --- names ------------------------------------------------------------------------------------- */

/* "web-1f0c9a2b"; FROM may be an image: "ghcr.io/a/Nginx:1" is "nginx-...". */
static void name_app(const char *from, char ret[static CHECK_NAME_MAX + 1]) {
    enum { TEXT_MAX = CHECK_NAME_MAX - 9 };
    const char *slash = strrchr(from, '/');
    size_t n = 0;
    uint32_t random = 0;
    (void) !getrandom(&random, sizeof random, 0); /* so few never come short */
    for (const char *p = slash ? slash + 1 : from; *p && !strchr(":@", *p) && n < TEXT_MAX; p++) {
        char ch = (char) tolower((unsigned char) *p);
        if (isascii(ch) && (isalnum((unsigned char) ch) || (n && strchr("_-", ch)))) ret[n++] = ch;
    }
    snprintf(ret + n, CHECK_NAME_MAX + 1 - n, "%s%08x", n ? "-" : "", random);
}

/* --- making it --------------------------------------------------------------------------------- */

static void say_id(struct call *c) {
    const struct new *n = c->data;
    const Orlop__TaskInfo *t = n->made->info;
    call_answer(c, 201,
                json_pack("{s:s, s:O}", "Id", container_id(t->container, t->task), "Warnings",
                          n->warnings));
}

static void find_made(struct call *c) {
    struct new *n = c->data;
    Orlop__TaskInspectRequest q = ORLOP__TASK_INSPECT_REQUEST__INIT;
    q.task = n->name;
    call_ask(c, ORLOP__METHOD__TASK_INSPECT, &q.base, &orlop__task_inspect_answer__descriptor,
             &n->made);
    call_then(c, say_id);
}

static void apply(struct call *c, Orlop__App *app) {
    struct new *n = c->data;
    Orlop__AppApplyRequest q = ORLOP__APP_APPLY_REQUEST__INIT;
    Orlop__RequestId id;
    call_request_id(c, &id);
    q.request = &id;
    q.app = app;
    q.create = true;
    call_ask(c, ORLOP__METHOD__APP_APPLY, &q.base, &orlop__app_apply_answer__descriptor,
             &n->applied);
    call_then(c, find_made);
}

/* "linux/amd64", "linux/arm64/v8" */
static bool is_for(const char *platform, const Orlop__ImageInfo *m) {
    auto_free char *own = need(mem_printf("%s/%s", m->os, m->arch));
    size_t n = strlen(own);
    return strncmp(platform, own, n) == 0 && (!platform[n] || platform[n] == '/');
}

static void make(struct call *c) {
    struct new *n = c->data;
    const char *image = shape_text(c->body, "Image"), *platform = http_query(c->http, "platform");
    if (n->taken) {
        const Orlop__TaskInfo *t = n->taken->info;
        call_refuse(c, 409,
                    "Conflict. The container name \"/%s\" is already in use by container \"%s\". "
                    "You have to remove (or rename) that container to be able to reuse that name.",
                    n->name, container_id(t->container, t->task));
        return;
    }
    if (!n->image || n->image->remote ||
        (!str_empty(platform) && n->inspected && !is_for(platform, n->inspected))) {
        call_refuse(c, 404, "No such image: %s%s%s", image, str_empty(platform) ? "" : " for ",
                    str_empty(platform) ? "" : platform); /* clients pull it then */
        return;
    }
    json_t *document = n->inspected ? json_loads(n->inspected->config_json, 0, NULL) : NULL;
    const struct docker_wish wish = {
        .container = n->name, .app = n->app, .image = json_object_get(document, "config")};
    Orlop__App *app = NULL;
    struct err err = {0};
    int r = docker_create(c->body, &wish, &c->arena, &app, n->warnings, &err);
    json_decref(document);
    if (r < 0) {
        call_fail(c, &err);
        return;
    }
    app->services[0]->image_digest = n->image->digest;
    apply(c, app);
}

bool docker_check_name(struct call *c, const char *name) {
    if (check_is_name(name, CHECK_RESOURCE_NAME_MAX)) return true;
    call_refuse(c, 400, "Invalid container name (%s), only [a-zA-Z0-9][a-zA-Z0-9_.-] are allowed",
                name);
    return false;
}

void docker_create_container(struct call *c) {
    struct new *n = c->data = need(arena_alloc(&c->arena, sizeof *n));
    const char *name = http_query(c->http, "name");
    c->fini = fini;
    n->warnings = need(json_array());
    if (!call_body(c, create_shape)) return;
    const char *image = shape_text(c->body, "Image");
    if (str_empty(image)) {
        call_refuse(c, 400, "Config.Image: the body names no image");
        return;
    }
    if (name && *name == '/') name++;
    if (!str_empty(name) && !docker_check_name(c, name)) return;
    name_app(str_empty(name) ? image : name, n->app);
    snprintf(n->name, sizeof n->name, "%s", str_empty(name) ? n->app : name);
    Orlop__TaskInspectRequest who = ORLOP__TASK_INSPECT_REQUEST__INIT;
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    who.task = n->name;
    q.name = need(arena_strdup(&c->arena, image));
    call_ask_if(c, ORLOP__METHOD__TASK_INSPECT, &who.base, &orlop__task_inspect_answer__descriptor,
                &n->taken);
    call_ask_if(c, ORLOP__METHOD__IMAGE_RESOLVE, &q.base, &orlop__image_info__descriptor,
                &n->image);
    call_ask_if(c, ORLOP__METHOD__IMAGE_INSPECT, &q.base, &orlop__image_info__descriptor,
                &n->inspected);
    call_then(c, make);
}

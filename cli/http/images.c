// SPDX-License-Identifier: Apache-2.0
/* Images get other names, go into archives and come out of them, and go. */
#include <errno.h>
#include <stdio.h>
#include <sys/random.h>

#include "bus.pb-c.h"
#include "cli/cli.h"
#include "docker.h"
#include "runtime/base/mem.h"

struct images {
    struct buf loaded; /* an ImageInfo, in pieces */
    bool imports;      /* a root file system */
    const void *answer;
    const Orlop__ImageRemoveAnswer *removed;
};

static struct images *begin(struct call *c) {
    return c->data = need(arena_alloc(&c->arena, sizeof(struct images)));
}

char *docker_image_name(struct call *c, const char *name, const char *tag) {
    auto_free char *all =
        need(str_empty(tag) ? mem_strdup(name)
                            : mem_printf("%s%s%s", name, strchr(tag, ':') ? "@" : ":", tag));
    return need(arena_strdup(&c->arena, all));
}

char *docker_unnamed(struct call *c) {
    char name[32];
    uint32_t random = 0;
    (void) !getrandom(&random, sizeof random, 0); /* so few never come short */
    snprintf(name, sizeof name, "unnamed-%08x", random);
    return call_text(c, name);
}

/* --- names ------------------------------------------------------------------------------------- */

static void say_tagged(struct call *c) {
    call_answer_text(c, 201, "text/plain", "");
}

void docker_tag_image(struct call *c) {
    struct images *x = begin(c);
    const char *to = http_query(c->http, "repo");
    Orlop__ImageTagRequest q = ORLOP__IMAGE_TAG_REQUEST__INIT;
    c->kind = "image";
    if (str_empty(to)) {
        call_refuse(c, 400, "repo: the new name is missing");
        return;
    }
    q.name = c->name;
    q.to = docker_image_name(c, to, http_query(c->http, "tag"));
    call_ask(c, ORLOP__METHOD__IMAGE_TAG, &q.base, &orlop__image_tag_answer__descriptor,
             &x->answer);
    call_then(c, say_tagged);
}

json_t *docker_removed_images(const Orlop__ImageRemoveAnswer *a) {
    json_t *list = need(json_array());
    for (size_t i = 0; i < a->n_untagged; i++)
        ensure(json_array_append_new(list, json_pack("{s:s}", "Untagged", a->untagged[i])) == 0);
    for (size_t i = 0; i < a->n_deleted; i++)
        ensure(json_array_append_new(list, json_pack("{s:s}", "Deleted", a->deleted[i])) == 0);
    return list;
}

static void say_removed(struct call *c) {
    call_answer(c, 200, docker_removed_images(((struct images *) c->data)->removed));
}

void docker_remove_image(struct call *c) {
    struct images *x = begin(c);
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    c->kind = "image";
    q.name = c->name;
    q.force = route_flag(http_query(c->http, "force"), false);
    call_ask(c, ORLOP__METHOD__IMAGE_REMOVE, &q.base, &orlop__image_remove_answer__descriptor,
             &x->removed);
    call_then(c, say_removed);
}

/* --- archives ---------------------------------------------------------------------------------- */

static void on_saved(struct call *c, const uint8_t *body, size_t len) {
    if (!http_is_answered(c->http)) call_stream(c, "application/x-tar");
    http_write(c->http, body, len);
}

static void on_save_over(struct call *c, const struct err *err) {
    if (err->code)
        call_fail(c, err);
    else
        http_end(c->http);
}

static void save(struct call *c, char **names, size_t n) {
    Orlop__ImageSaveRequest q = ORLOP__IMAGE_SAVE_REQUEST__INIT;
    q.names = names;
    q.n_names = n;
    call_feed(c, ORLOP__METHOD__IMAGE_SAVE, &q.base, on_saved, on_save_over);
}

void docker_save_image(struct call *c) {
    char *name = c->name;
    c->kind = "image";
    save(c, &name, 1);
}

void docker_save_images(struct call *c) {
    struct strv names = {0};
    http_query_each(c->http, "names", &names);
    if (names.n)
        save(c, names.v, names.n);
    else
        call_refuse(c, 400, "names: which images?");
    strv_fini(&names);
}

static void fini(struct call *c) {
    buf_fini(&((struct images *) c->data)->loaded);
}

static void on_loaded(struct call *c, const uint8_t *body, size_t len) {
    (void) buf_add(&((struct images *) c->data)->loaded, body,
                   len); /* too long: it does not unpack */
}

static void on_load_over(struct call *c, const struct err *err) {
    const struct images *x = c->data;
    const Orlop__ImageInfo *m =
        err->code ? NULL
                  : arena_unpack(&c->arena, &orlop__image_info__descriptor,
                                 (const uint8_t *) buf_str(&x->loaded), x->loaded.len);
    if (err->code)
        call_fail(c, err);
    else if (!m)
        call_refuse(c, 500, "Orlop's answer is malformed");
    else if (x->imports)
        call_answer(c, 200, json_pack("{s:s}", "status", m->digest));
    else
        call_answer(c, 200,
                    json_pack("{s:o}", "stream",
                              m->n_names ? json_sprintf("Loaded image: %s\n", m->names[0])
                                         : json_sprintf("Loaded image ID: %s\n", m->digest)));
}

static void take_in(struct call *c, char *name) {
    struct images *x = begin(c);
    Orlop__ImageImportRequest q = ORLOP__IMAGE_IMPORT_REQUEST__INIT;
    x->imports = name != NULL;
    if (name) q.name = name;
    c->fini = fini;
    buf_init(&x->loaded, CALL_BYTES);
    call_upload(c, true);
    call_feed(c, ORLOP__METHOD__IMAGE_IMPORT, &q.base, on_loaded, on_load_over);
}

void docker_load_images(struct call *c) {
    take_in(c, NULL);
}

void docker_create_image(struct call *c) {
    static const char *const unknown[] = {"changes", "message"};
    const char *from = http_query(c->http, "fromSrc"), *name = http_query(c->http, "repo");
    if (!str_empty(http_query(c->http, "fromImage"))) {
        docker_pull_image(c);
        return;
    }
    for (size_t i = 0; i < array_len(unknown); i++) {
        if (str_empty(http_query(c->http, unknown[i]))) continue;
        call_refuse(c, 400, "%s is not supported by Orlop in an import; 'commit' has it",
                    unknown[i]);
        return;
    }
    if (!from || !str_eq(from, "-"))
        call_refuse(c, 400, "fromSrc: only \"-\" is supported by Orlop, with the tar as the body");
    else if (str_empty(name))
        take_in(c, docker_unnamed(c));
    else
        take_in(c, docker_image_name(c, name, http_query(c->http, "tag")));
}

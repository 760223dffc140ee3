// SPDX-License-Identifier: Apache-2.0
/* The control calls about finished templates. To E2B's clients, a name is a template, and each of Orlop's templates with that
 * name is one of its builds. */
#include <errno.h>

#include "cli/core/cli.h"
#include "control.h"
#include "convert.h"
#include "e2b.h"
#include "proto/model/sandbox.h"

static int list_all_then(struct call *c, void (*next)(struct call *c)) {
    static const Orlop__SandboxTemplateRequest all = ORLOP__SANDBOX_TEMPLATE_REQUEST__INIT;
    control_call_then(c, ORLOP__SANDBOX_METHOD__SANDBOX_TEMPLATE_LIST, &all.base, next);
    return 0;
}

static bool has_tag(const Orlop__SandboxTemplateInfo *m, const char *tag) {
    for (size_t i = 0; i < m->n_tags; i++)
        if (str_eq(m->tags[i], tag)) return true;
    return false;
}

/* --- listing --- */

static json_t *template_json(const Orlop__SandboxTemplateInfo *m) {
    const char *name = *m->name ? m->name : NULL;
    return need(json_pack(
        "{s:s, s:s, s:I, s:I, s:I, s:b, s:[s*], s:[s*], s:o, s:o, s:n, s:n, s:s, s:s}",
        "templateID", name ? name : m->id, "buildID", m->id, "cpuCount",
        (json_int_t) ((m->cpu_millis + 999) / 1000), "memoryMB",
        (json_int_t) (m->memory_bytes >> 20), "diskSizeMB", (json_int_t) (m->disk_bytes >> 20),
        "public", false, "aliases", name, "names", name, "createdAt",
        e2b_time_json(m->created_unix_ms), "updatedAt", e2b_time_json(m->created_unix_ms),
        "createdBy", "lastSpawnedAt", "envdVersion", E2B_DAEMON_VERSION, "buildStatus", "ready"));
}

/* Each name is described by its default build, if it has one. */
static void respond_templates(struct call *c) {
    const Orlop__SandboxTemplateList *all = ((struct control *) c->data)->response;
    json_auto_t *by_name = need(json_object());
    json_t *list = need(json_array()), *value;
    const char *name;
    for (size_t i = 0; i < all->n_templates; i++) {
        const Orlop__SandboxTemplateInfo *m = all->templates[i];
        name = *m->name ? m->name : m->id;
        if (*m->source && !*m->name) continue;
        if (!json_object_get(by_name, name) || has_tag(m, SANDBOX_DEFAULT_TAG))
            ensure(json_object_set_new(by_name, name, template_json(m)) == 0);
    }
    json_object_foreach(by_name, name, value) ensure(json_array_append(list, value) == 0);
    call_respond(c, 200, list);
}

int templates_list(struct call *c, struct control *, struct err *err) {
    (void) err;
    return list_all_then(c, respond_templates);
}

static void respond_alias(struct call *c) {
    const struct control *x = c->data;
    const Orlop__SandboxTemplateList *all = x->response;
    char *tag = x->args[0];
    const char *name = strsep(&tag, ":");
    for (size_t i = 0; i < all->n_templates; i++) {
        const Orlop__SandboxTemplateInfo *m = all->templates[i];
        if (!str_eq(m->name, name) && !str_eq(m->id, name)) continue;
        if (tag && !has_tag(m, tag) && !str_eq(m->id, tag)) continue;
        call_respond(c, 200, json_pack("{s:s, s:b}", "templateID", name, "public", false));
        return;
    }
    e2b_respond_error(c, 404, "no such template");
}

int templates_find_alias(struct call *c, struct control *, struct err *err) {
    (void) err;
    return list_all_then(c, respond_alias);
}

int templates_delete(struct call *c, struct control *x, struct err *err) {
    Orlop__SandboxTemplateRequest q = ORLOP__SANDBOX_TEMPLATE_REQUEST__INIT;
    (void) err;
    q.name = x->args[0];
    control_call_then(c, ORLOP__SANDBOX_METHOD__SANDBOX_TEMPLATE_REMOVE, &q.base,
                      control_respond_empty);
    return 0;
}

/* --- tags --- */

static void respond_tags(struct call *c) {
    const struct control *x = c->data;
    const Orlop__SandboxTemplateList *all = x->response;
    json_auto_t *list = need(json_array());
    for (size_t i = 0; i < all->n_templates; i++) {
        const Orlop__SandboxTemplateInfo *m = all->templates[i];
        if (!str_eq(m->name, x->args[0]) && !str_eq(m->id, x->args[0])) continue;
        for (size_t k = 0; k < m->n_tags; k++) {
            json_t *tag = json_pack("{s:s, s:s, s:o}", "tag", m->tags[k], "buildID", m->id,
                                    "createdAt", e2b_time_json(m->created_unix_ms));
            ensure(json_array_append_new(list, tag) == 0);
        }
    }

    if (json_array_size(list))
        call_respond(c, 200, json_incref(list));
    else
        e2b_respond_error(c, 404, "no such template");
}

int templates_list_tags(struct call *c, struct control *, struct err *err) {
    (void) err;
    return list_all_then(c, respond_tags);
}

static void respond_assigned(struct call *c) {
    const Orlop__SandboxTemplateInfo *m = ((struct control *) c->data)->response;
    call_respond(
        c, 201,
        json_pack("{s:s, s:O}", "buildID", m->id, "tags", json_object_get(c->body, "tags")));
}

static int change_tags(struct call *c, bool remove, struct err *err) {
    Orlop__SandboxTagRequest q = ORLOP__SANDBOX_TAG_REQUEST__INIT;
    if (e2b_reject_unknown_members(c->body, remove ? "name tags" : "target tags", err) < 0 ||
        e2b_read_text(&c->arena, c->body, remove ? "name" : "target", &q.name, err) < 0 ||
        e2b_read_texts(&c->arena, c->body, "tags", &q.tags, &q.n_tags, err) < 0)
        return -EINVAL;
    q.remove = remove;
    control_call_then(c, ORLOP__SANDBOX_METHOD__SANDBOX_TEMPLATE_TAG, &q.base,
                      remove ? control_respond_empty : respond_assigned);
    return 0;
}

int templates_assign_tags(struct call *c, struct control *, struct err *err) {
    return change_tags(c, false, err);
}

int templates_remove_tags(struct call *c, struct control *, struct err *err) {
    return change_tags(c, true, err);
}

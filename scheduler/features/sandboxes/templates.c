// SPDX-License-Identifier: Apache-2.0
/* Handlers of the methods that change a template. Each has a decide_ callback (request.h). */
#include "templates.h"

#include "info.h"
#include "manifest.h"
#include "proto/base/str.h"
#include "proto/validate/check.h"
#include "scheduler/core/feature.h"
#include "scheduler/features/snapshots/state/pb_list.h"
#include "scheduler/state/rows.h"
#include "state/quota.h"
#include "template_steps.h"

enum {
    TEMPORARY_MS = 3600000,
    NAME_LEN_MAX = 63,
    TAGS_MAX = 32,
    COMMAND_MAX = 4096,
    MEMORY_MIN_MIB = 128,
    DISK_MIN_MIB = 16
};

static int respond_with_template(struct sandbox_request *r, struct sandbox_plan *p,
                                 const Orlop__SandboxTemplate *t, const char *tenant,
                                 struct err *why) {
    if (!str_eq(t->tenant, tenant))
        return err_say(why, -EEXIST, "another request has used this request ID");
    if (*t->error) return err_say(why, -EIO, "cannot take the snapshot: %.200s", t->error);
    if (t->capturing && *t->source) return DECIDED_WAIT;
    const Orlop__SandboxTemplateInfo *info = sandbox_template_info(p->arena, p->state, t);
    r->response = info ? &info->base : NULL;
    return DECIDED_RESPOND;
}

/* --- names and tags --- */

static int add_tag(struct sandbox_plan *p, const char *tag, struct err *why) {
    Orlop__SandboxTemplate *t = &p->template;
    if (!check_is_name(tag, NAME_LEN_MAX))
        return err_say(why, -EINVAL, "invalid tag '%.64s': use at most %d letters, digits and _.-",
                       tag, NAME_LEN_MAX);
    if (pb_list_has(t->tags, t->n_tags, tag)) return 0;
    if (t->n_tags == TAGS_MAX)
        return err_say(why, -EINVAL, "a template can have at most %d tags", TAGS_MAX);
    if (!*t->name) return err_say(why, -EINVAL, "only a template with a name can have tags");
    PB_LIST_ADD(p->arena, t, tags, tag);
    return 0;
}

static int add_tags(struct sandbox_plan *p, const char *const *tags, size_t n, struct err *why) {
    int r = 0;
    for (size_t i = 0; !r && i < n; i++) r = add_tag(p, tags[i], why);
    return r;
}

/* NAME may have a tag. */
static int plan_new_template(struct sandbox_request *r, struct sandbox_plan *p, const char *tenant,
                             const char *name, bool temporary, struct err *why) {
    Orlop__SandboxTemplate *t =
        plan_edit_template(p, &(Orlop__SandboxTemplate) ORLOP__SANDBOX_TEMPLATE__INIT);
    char *tag = str_writable(plan_strdup(p, name));
    t->id = r->id;
    t->tenant = tenant;
    t->name = strsep(&tag, ":");
    t->created_unix_ms = p->now_ms;
    t->expires_unix_ms = temporary ? p->now_ms + TEMPORARY_MS : 0;
    if (*name && !check_is_name(t->name, NAME_LEN_MAX))
        return err_say(why, -EINVAL,
                       "invalid template name '%.64s': use at most %d letters, digits and _.-",
                       name, NAME_LEN_MAX);
    if (*name && (temporary || map_get(&p->state->sandbox_templates, t->name)))
        return err_say(why, -EINVAL, "the name is a template's ID, or the template is temporary");

    const int e = tag ? add_tag(p, tag, why) : 0;
    return e < 0 ? e : sandbox_quota_check_template(p->state, tenant, why);
}

/* --- create --- */

static int check_user_and_size(const Orlop__SandboxProgram *program, struct err *why) {
    const Orlop__Resources *size = program->app->services[0]->resources;
    if (strlen(program->user) > NAME_LEN_MAX)
        return err_say(why, -EINVAL, "the user's name can have at most %d bytes", NAME_LEN_MAX);
    if (size->memory_limit_bytes >> 20 < MEMORY_MIN_MIB || size->root_bytes >> 20 < DISK_MIN_MIB)
        return err_say(why, -EINVAL, "a sandbox needs at least %d MiB of memory and %d MiB of disk",
                       MEMORY_MIN_MIB, DISK_MIN_MIB);
    return 0;
}

int templates_check_program(const struct sched *s, struct sandbox_plan *p, struct err *why) {
    const Orlop__SandboxProgram *program = p->template.program;
    Orlop__SandboxSettings settings = ORLOP__SANDBOX_SETTINGS__INIT;
    Orlop__Sandbox example = ORLOP__SANDBOX__INIT;
    if (strlen(program->start) > COMMAND_MAX || strlen(program->ready) > COMMAND_MAX)
        return err_say(why, -EINVAL, "the start and ready commands can have at most %d bytes each",
                       COMMAND_MAX);
    int r = check_user_and_size(program, why);
    feature_each (f, admit_images) r = r ? r : f->admit_images(s, program->app, NULL, 0, why);
    if (r < 0) return r;

    example.id = p->template.id;
    example.app = program->app->name;
    example.tenant = p->template.tenant;
    example.program = p->template.program;
    example.settings = &settings;
    const Orlop__App *app = manifest_for_sandbox_app(p->arena, p->state, &example);
    return app ? check_app(app, why) : err_say(why, -ENOMEM, "out of memory");
}

static int plan_awaiting_recipe(struct sandbox_plan *p, const Orlop__SandboxTemplateRequest *q,
                                struct err *why) {
    Orlop__SandboxTemplate *t = &p->template;
    if (!*t->name || *q->image || *q->start)
        return err_say(why, -EINVAL,
                       "a build needs a name, and gets its image and commands when it starts");
    t->capturing = true;
    t->stage = TEMPLATE_STAGE(AWAITING_RECIPE);
    t->expires_unix_ms = p->now_ms + TEMPLATE_BUILD_MS;
    t->min_free_bytes = q->min_free_bytes;
    return check_user_and_size(t->program, why);
}

static int decide_template(struct sandbox_request *r, struct sandbox_plan *p, struct err *why) {
    const Orlop__SandboxTemplateRequest *q = r->wish;
    const Orlop__SandboxTemplate *t = map_get(&p->state->sandbox_templates, r->id);
    if (t) return respond_with_template(r, p, t, q->tenant, why);
    if (!*q->image_digest && !q->for_build)
        return err_say(why, -EINVAL,
                       "a template needs the digest of its image; see `image-resolve`");

    int e = plan_new_template(r, p, q->tenant, q->name, q->temporary, why);
    if (!e) e = add_tags(p, q->tags, q->n_tags, why);
    if (!e && !(p->template.program = manifest_from_template_request(p->arena, q)))
        e = err_say(why, -ENOMEM, "out of memory");
    if (!e)
        e = q->for_build ? plan_awaiting_recipe(p, q, why)
                         : templates_check_program(r->op.sched, p, why);
    return e < 0 ? e : DECIDED_CHANGE;
}

void api__sandbox_template_create(struct sched *s, struct bus_stream *stream,
                                  const ProtobufCMessage *req) {
    const Orlop__SandboxTemplateRequest *q = (const void *) req;
    sandbox_request_begin(s, stream, req, q->request, decide_template);
}

/* --- snapshots --- */

static int decide_snapshot(struct sandbox_request *r, struct sandbox_plan *p, struct err *why) {
    const Orlop__SandboxSnapshotRequest *q = r->wish;
    const Orlop__SandboxTemplate *t = map_get(&p->state->sandbox_templates, r->id);
    char name[SANDBOX_SNAPSHOT_NAME_MAX];
    if (t) return respond_with_template(r, p, t, q->tenant, why);
    const Orlop__Sandbox *m = sandbox_lookup(p->state, q->tenant, q->id, why);
    if (!m) return -ENOENT;
    if (m->phase == SANDBOX_PAUSED && !m->moving)
        return err_say(why, -EBUSY, "sandbox %s is paused; resume it first", m->id);
    if (m->phase != SANDBOX_RUNNING) return DECIDED_WAIT;
    if (!lifecycle_running_task(p->state, m, why)) return why->code;
    const int e = plan_new_template(r, p, q->tenant, q->name, q->temporary, why);
    p->template.without_memory = q->without_memory;
    p->template.program = m->program;
    p->template.settings = m->settings;
    p->template.source = m->id;
    p->template.snapshot = plan_strdup(p, sandbox_snapshot_name(p->state, r->id, "", name));
    p->template.capturing = true;
    return e < 0 ? e : DECIDED_CHANGE;
}

void api__sandbox_snapshot(struct sched *s, struct bus_stream *stream,
                           const ProtobufCMessage *req) {
    const Orlop__SandboxSnapshotRequest *q = (const void *) req;
    sandbox_request_begin(s, stream, req, q->request, decide_snapshot);
}

/* --- removal and tags --- */

/* A complete template with NAME, and one of the N TAGS unless that is 0; or NULL. */
static const Orlop__SandboxTemplate *find_by_name(const struct state *s, const char *tenant,
                                                  const char *name, const char *const *tags,
                                                  size_t n) {
    map_each_while (*name, const Orlop__SandboxTemplate, t, &s->sandbox_templates) {
        if (t->capturing || !str_eq(t->name, name) || !str_eq(t->tenant, tenant)) continue;
        if (!n) return t;
        for (size_t k = 0; k < n; k++)
            if (sandbox_template_has_tag(t, tags[k])) return t;
    }
    return NULL;
}

/* A name without a tag stands for all its tags. */
static int decide_template_removal(struct sandbox_request *r, struct sandbox_plan *p,
                                   struct err *why) {
    const Orlop__SandboxTemplateRequest *q = r->wish;
    const Orlop__SandboxTemplate *t = sandbox_template_lookup(p->state, q->tenant, q->name, why);
    if (!t) t = find_by_name(p->state, q->tenant, q->name, NULL, 0);
    if (!t) t = map_get(&p->state->sandbox_templates, q->name); /* this cancels a build */
    if (!t || !str_eq(t->tenant, q->tenant))
        return r->proposals ? DECIDED_RESPOND
                            : err_say(why, -ENOENT, "no such template: %.64s", q->name);

    r->proposals = 0; /* its limit is for conflicts, and a name can have any number of templates */
    (void) plan_edit_template(p, t);
    p->change.remove = true;
    return DECIDED_CHANGE;
}

void api__sandbox_template_remove(struct sched *s, struct bus_stream *stream,
                                  const ProtobufCMessage *req) {
    sandbox_request_begin(s, stream, req, NULL, decide_template_removal);
}

/* A template is removed with its last tag. */
static int decide_tag_removal(struct sandbox_request *r, struct sandbox_plan *p, struct err *why) {
    const Orlop__SandboxTagRequest *q = r->wish;
    const Orlop__SandboxTemplate *t =
        find_by_name(p->state, q->tenant, q->name, q->tags, q->n_tags);
    if (!t && !r->proposals && !find_by_name(p->state, q->tenant, q->name, NULL, 0))
        return err_say(why, -ENOENT, "no such template: %.64s", q->name);
    if (!t) return DECIDED_RESPOND;

    size_t n;
    const char *const *tags = sandbox_template_tags(t, &n);
    Orlop__SandboxTemplate *next = plan_edit_template(p, t);
    next->tags = NULL;
    next->n_tags = 0;
    for (size_t i = 0; i < n; i++)
        if (!pb_list_has(q->tags, q->n_tags, tags[i])) PB_LIST_ADD(p->arena, next, tags, tags[i]);
    p->change.remove = !next->n_tags;
    return DECIDED_CHANGE;
}

static int decide_tags(struct sandbox_request *r, struct sandbox_plan *p, struct err *why) {
    const Orlop__SandboxTagRequest *q = r->wish;
    if (!q->n_tags) return err_say(why, -EINVAL, "the request has no tags");
    if (q->remove) return decide_tag_removal(r, p, why);
    const Orlop__SandboxTemplate *t = sandbox_template_lookup(p->state, q->tenant, q->name, why);
    if (!t) return -ENOENT;

    size_t n;
    const char *const *tags = sandbox_template_tags(t, &n);
    Orlop__SandboxTemplate *next = plan_edit_template(p, t);
    next->tags = NULL;
    next->n_tags = 0;
    int e = add_tags(p, tags, n, why);
    if (!e) e = add_tags(p, q->tags, q->n_tags, why);
    if (e < 0) return e;
    return next->n_tags == n ? respond_with_template(r, p, t, q->tenant, why) : DECIDED_CHANGE;
}

void api__sandbox_template_tag(struct sched *s, struct bus_stream *stream,
                               const ProtobufCMessage *req) {
    sandbox_request_begin(s, stream, req, NULL, decide_tags);
}

// SPDX-License-Identifier: Apache-2.0
/* Handlers of the methods that change a template. Each has a decide_ callback (request.h). */
#include "info.h"
#include "manifest.h"
#include "proto/base/str.h"
#include "proto/validate/check.h"
#include "request.h"
#include "scheduler/core/feature.h"

enum {
    TEMPORARY_MS = 3600000,
    NAME_LEN_MAX = 63,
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
    if (t->capturing) return DECIDED_WAIT;
    const Orlop__SandboxTemplateInfo *info = sandbox_template_info(p->arena, p->state, t);
    r->response = info ? &info->base : NULL;
    return DECIDED_RESPOND;
}

static int plan_new_template(struct sandbox_request *r, struct sandbox_plan *p, char *tenant,
                             char *name, bool temporary, struct err *why) {
    Orlop__SandboxTemplate *t =
        plan_edit_template(p, &(Orlop__SandboxTemplate) ORLOP__SANDBOX_TEMPLATE__INIT);
    t->id = r->id;
    t->tenant = tenant;
    t->name = name;
    t->created_unix_ms = p->now_ms;
    t->expires_unix_ms = temporary ? p->now_ms + TEMPORARY_MS : 0;
    if (*name && !check_is_name(name, NAME_LEN_MAX))
        return err_say(why, -EINVAL,
                       "invalid template name '%.64s': use at most %d letters, digits and _.-",
                       name, NAME_LEN_MAX);
    if (*name && (temporary || map_get(&p->state->sandbox_templates, name)))
        return err_say(why, -EINVAL, "the name is a template's ID, or the template is temporary");
    return sandbox_check_count(p->state, &p->state->sandbox_templates, tenant, why);
}

/* Validates the app that a sandbox would get. */
static int validate_template_app(const struct sched *s, struct sandbox_plan *p, struct err *why) {
    const Orlop__SandboxProgram *program = p->template.program;
    Orlop__SandboxSettings settings = ORLOP__SANDBOX_SETTINGS__INIT;
    Orlop__Sandbox example = ORLOP__SANDBOX__INIT;
    int r = 0;
    if (strlen(program->start) > COMMAND_MAX || strlen(program->user) > NAME_LEN_MAX)
        return err_say(why, -EINVAL, "the start command can have at most %d bytes, and the user %d",
                       COMMAND_MAX, NAME_LEN_MAX);
    const Orlop__Resources *size = program->app->services[0]->resources;
    if (size->memory_limit_bytes >> 20 < MEMORY_MIN_MIB || size->root_bytes >> 20 < DISK_MIN_MIB)
        return err_say(why, -EINVAL, "a sandbox needs at least %d MiB of memory and %d MiB of disk",
                       MEMORY_MIN_MIB, DISK_MIN_MIB);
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

static int decide_template(struct sandbox_request *r, struct sandbox_plan *p, struct err *why) {
    const Orlop__SandboxTemplateRequest *q = r->wish;
    const Orlop__SandboxTemplate *t = map_get(&p->state->sandbox_templates, r->id);
    if (t) return respond_with_template(r, p, t, q->tenant, why);
    if (!*q->image_digest)
        return err_say(why, -EINVAL,
                       "a template needs the digest of its image; see `image-resolve`");
    int e = plan_new_template(r, p, q->tenant, q->name, q->temporary, why);
    if (!e && !(p->template.program = manifest_from_template_request(p->arena, q)))
        e = err_say(why, -ENOMEM, "out of memory");
    if (!e) e = validate_template_app(r->op.sched, p, why);
    return e < 0 ? e : DECIDED_CHANGE;
}

void api__sandbox_template_create(struct sched *s, struct bus_stream *stream,
                                  const ProtobufCMessage *req) {
    const Orlop__SandboxTemplateRequest *q = (const void *) req;
    sandbox_request_begin(s, stream, req, q->request, decide_template);
}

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
    int e = plan_new_template(r, p, q->tenant, q->name, q->temporary, why);
    p->template.program = m->program;
    p->template.settings = m->settings;
    p->template.source = m->id;
    p->template.snapshot = plan_strdup(p, sandbox_snapshot_name(p->state, r->id, name));
    p->template.capturing = true;
    return e < 0 ? e : DECIDED_CHANGE;
}

void api__sandbox_snapshot(struct sched *s, struct bus_stream *stream,
                           const ProtobufCMessage *req) {
    const Orlop__SandboxSnapshotRequest *q = (const void *) req;
    sandbox_request_begin(s, stream, req, q->request, decide_snapshot);
}

static int decide_template_removal(struct sandbox_request *r, struct sandbox_plan *p,
                                   struct err *why) {
    const Orlop__SandboxTemplateRequest *q = r->wish;
    const Orlop__SandboxTemplate *t = sandbox_template_lookup(p->state, q->tenant, q->name, why);
    if (!t)
        return r->proposals ? DECIDED_RESPOND
                            : err_say(why, -ENOENT, "no such template: %.64s", q->name);
    (void) plan_edit_template(p, t);
    p->change.remove = true;
    return DECIDED_CHANGE;
}

void api__sandbox_template_remove(struct sched *s, struct bus_stream *stream,
                                  const ProtobufCMessage *req) {
    sandbox_request_begin(s, stream, req, NULL, decide_template_removal);
}

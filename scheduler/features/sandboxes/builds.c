// SPDX-License-Identifier: Apache-2.0
/* Handlers of the methods that start and observe the build of a template. template_steps.h has its stages. */
#include "manifest.h"
#include "proto/base/str.h"
#include "template_steps.h"
#include "templates.h"

enum {
    STEPS_MAX = 256,
    RECIPE_BYTES = 64 << 10,
    DEFAULT_READY_MS = 300 * 1000,
    STATUS_BYTES = 1 << 20,
};

static const Orlop__SandboxTemplate *find_build(const struct state *s, const char *tenant,
                                                const char *id, struct err *why) {
    const Orlop__SandboxTemplate *t = map_get(&s->sandbox_templates, id);
    if (t && str_eq(t->tenant, tenant) && !*t->source) return t;
    (void) err_say(why, -ENOENT, "no such build: %.64s", id);
    return NULL;
}

/* --- starting --- */

static int check_step(const Orlop__SandboxStep *step, size_t number, struct err *why) {
    static const struct {
        const char *type;
        size_t fewest, most;
    } kinds[] = {
        {"RUN", 1, 2}, {"COPY", 2, 4}, {"ENV", 2, SIZE_MAX}, {"WORKDIR", 1, 1}, {"USER", 1, 2}};
    size_t i = 0;
    while (i < array_len(kinds) && !str_eq(kinds[i].type, step->type)) i++;
    if (i == array_len(kinds))
        return err_say(why, -EINVAL, "step %zu: Orlop does not support the type '%.32s'", number,
                       step->type);

    if (step->n_args < kinds[i].fewest || step->n_args > kinds[i].most ||
        (str_eq(step->type, "ENV") && step->n_args % 2))
        return err_say(why, -EINVAL, "step %zu: %s cannot have %zu arguments", number, step->type,
                       step->n_args);
    if (str_eq(step->type, "COPY") ? !archives_is_hash(step->files_hash) : *step->files_hash)
        return err_say(why, -EINVAL, "step %zu: COPY, and no other type, has the hash of its files",
                       number);
    return 0;
}

static int check_recipe(struct sched *s, const Orlop__SandboxBuildRequest *q, struct err *why) {
    if (q->recipe->n_steps > STEPS_MAX ||
        protobuf_c_message_get_packed_size(&q->recipe->base) > RECIPE_BYTES)
        return err_say(why, -E2BIG, "a template can have at most %d steps, with %d KiB of text",
                       STEPS_MAX, RECIPE_BYTES >> 10);

    for (size_t i = 0; i < q->recipe->n_steps; i++) {
        const Orlop__SandboxStep *step = q->recipe->steps[i];
        if (check_step(step, i + 1, why) < 0) return -EINVAL;
        if (*step->files_hash &&
            archives_find(&sandbox_driver_of(s)->archives, q->tenant, step->files_hash) < 0)
            return err_say(
                why, -EINVAL,
                "step %zu: its files were not uploaded to the current leader; build again", i + 1);
    }
    return 0;
}

/* The steps continue on the disk of the base, so that also decides the size. */
static int inherit_from_base(struct sandbox_plan *p, const char *name, struct err *why) {
    static Orlop__SandboxRecipe no_steps = ORLOP__SANDBOX_RECIPE__INIT;
    Orlop__SandboxTemplate *t = &p->template;
    const Orlop__SandboxTemplate *base = sandbox_template_lookup(p->state, t->tenant, name, why);
    if (!base) return -ENOENT;

    const Orlop__Service *from = base->program->app->services[0];
    Orlop__Service *d = t->program->app->services[0];
    d->image = from->image;
    d->image_digest = from->image_digest;
    d->kernel = from->kernel;
    if (*base->snapshot) d->resources->root_bytes = from->resources->root_bytes;
    if (!*t->program->user) t->program->user = base->program->user;
    if (!*t->program->start && !*t->program->ready) {
        t->program->start = base->program->start;
        t->program->ready = base->program->ready;
    }

    t->program->share_memory |= base->program->share_memory;
    t->base_template = base->id;
    t->settings = base->settings;
    if (!t->recipe) t->recipe = &no_steps;
    return sandbox_check_template(p->state, base, why);
}

static int plan_program(struct sandbox_plan *p, const Orlop__SandboxBuildRequest *q,
                        struct err *why) {
    Orlop__SandboxProgram *program = arena_copy(p->arena, &p->template.program->base);
    if (!program) return err_say(why, -ENOMEM, "out of memory");
    if (!*q->base_template == !*q->image_digest)
        return err_say(why, -EINVAL,
                       "a build needs either the digest of an image, or a base template");
    if (q->ready_timeout_ms > TEMPLATE_BUILD_MS)
        return err_say(why, -EINVAL, "the ready command can take at most an hour");

    p->template.program = program;
    program->app->services[0]->image = q->image;
    program->app->services[0]->image_digest = q->image_digest;
    program->start = q->start;
    program->ready = q->ready;
    program->ready_timeout_ms = q->ready_timeout_ms ? q->ready_timeout_ms : DEFAULT_READY_MS;
    return *q->base_template ? inherit_from_base(p, q->base_template, why) : 0;
}

static int decide_build(struct sandbox_request *r, struct sandbox_plan *p, struct err *why) {
    const Orlop__SandboxBuildRequest *q = r->wish;
    const Orlop__SandboxTemplate *t = find_build(p->state, q->tenant, q->id, why);
    if (!t) return -ENOENT;
    if (t->stage != TEMPLATE_STAGE(AWAITING_RECIPE)) return DECIDED_RESPOND;

    plan_edit_template(p, t)->recipe = q->recipe;
    int e = q->recipe ? check_recipe(r->op.sched, q, why) : 0;
    if (!e) e = plan_program(p, q, why);
    if (!e) e = templates_check_program(r->op.sched, p, why);
    if (e < 0) return e;

    p->template.expires_unix_ms = p->now_ms + TEMPLATE_BUILD_MS;
    template_plan_next_stage(p);
    return DECIDED_CHANGE;
}

void api__sandbox_build_start(struct sched *s, struct bus_stream *stream,
                              const ProtobufCMessage *req) {
    sandbox_request_begin(s, stream, req, NULL, decide_build);
}

/* --- status --- */

static const char *state_of_build(const Orlop__SandboxTemplate *t) {
    if (*t->error) return "error";
    if (!t->capturing) return "ready";
    return t->stage == TEMPLATE_STAGE(AWAITING_RECIPE) ? "waiting" : "building";
}

void api__sandbox_build_status(struct sched *s, struct bus_stream *stream,
                               const ProtobufCMessage *req) {
    const Orlop__SandboxBuildStatusRequest *q = (const void *) req;
    Orlop__SandboxBuildStatus m = ORLOP__SANDBOX_BUILD_STATUS__INIT;
    struct err why = {0};
    SCOPED_ARENA(a, STATUS_BYTES);
    const Orlop__SandboxTemplate *t = find_build(&s->state, q->tenant, q->id, &why);
    if (!t) {
        bus_fail(stream, why.code, "%s", why.text);
        return;
    }

    m.state = arena_strdup(&a, state_of_build(t));
    m.error = t->error;
    m.failed_step = t->failed_step;
    m.name = t->name;
    build_logs_read(&sandbox_driver_of(s)->logs, t->id, q->first_line, &a, &m);
    if (a.exhausted)
        bus_fail(stream, -ENOMEM, "out of memory");
    else
        bus_respond_pb(stream, &m.base);
}

/* --- archives --- */

void api__sandbox_build_file(struct sched *s, struct bus_stream *stream,
                             const ProtobufCMessage *req) {
    const Orlop__SandboxBuildFileRequest *q = (const void *) req;
    Orlop__SandboxBuildFile m = ORLOP__SANDBOX_BUILD_FILE__INIT;
    struct err why = {0};
    if (archives_offer_upload(&sandbox_driver_of(s)->archives, q->tenant, q->hash, &m, &why) < 0)
        bus_fail(stream, why.code, "%s", why.text);
    else
        bus_respond_pb(stream, &m.base);
}

void api__sandbox_build_upload(struct sched *s, struct bus_stream *stream,
                               const ProtobufCMessage *req) {
    struct err why = {0};
    if (archives_receive(&sandbox_driver_of(s)->archives, s->paths.state, (const void *) req,
                         stream, &why) < 0)
        bus_fail(stream, why.code, "%s", why.text);
}

// SPDX-License-Identifier: Apache-2.0
#include "info.h"

#include <errno.h>

#include "lifecycle.h"
#include "scheduler/api/redact.h"
#include "scheduler/features/snapshots/state/pb_list.h"
#include "scheduler/state/rows.h"

static char unavailable[] = "unavailable";

static void set_paused_info(struct arena *a, const struct state *s, const Orlop__Sandbox *m,
                            Orlop__SandboxInfo *info) {
    struct err why = {0};
    if (sandbox_check_saved_disk(s, m->tenant, m->snapshot, &why) == 0) return;
    info->state = unavailable;
    info->reason = arena_strdup(a, why.text);
}

static void set_running_info(struct arena *a, const struct state *s, const Orlop__Sandbox *m,
                             Orlop__SandboxInfo *info) {
    static char restarted[] = "its micro-VM has crashed, or its node has restarted";
    const struct task *t = sandbox_task(s, m);
    struct err why = {0};
    info->app = m->app;
    if (m->pause_failed_unix_ms && *m->error) {
        (void) err_say(&why, -EIO, "the last pause has failed: %.200s", m->error);
        info->reason = arena_strdup(a, why.text);
        why = (struct err){0};
    }
    if (t && t->node) info->node = t->node->name;
    if (t && m->phase == SANDBOX_STARTING) info->reason = t->status.reason;
    if (t && *t->more->not_resumed) info->memory_lost = t->more->not_resumed;
    if (t && (t->status.restarts || t->older)) info->memory_lost = restarted;
    if (m->phase != SANDBOX_RUNNING || lifecycle_running_task(s, m, &why)) return;
    info->state = unavailable;
    info->reason = arena_strdup(a, why.text);
}

Orlop__SandboxInfo *sandbox_info(struct arena *a, const struct state *s, const Orlop__Sandbox *m) {
    const Orlop__Resources *size = m->program->app->services[0]->resources;
    Orlop__SandboxInfo *info = pb_list_new(a, &orlop__sandbox_info__descriptor);
    if (!info || !(info->settings = arena_alloc(a, sizeof *info->settings))) return NULL;
    *info->settings = *m->settings;
    info->settings->n_environment = 0;
    info->id = m->id;
    info->template_ = m->template_;
    info->state = arena_strdup(a, m->phase == SANDBOX_STARTING || m->moving ? "starting"
                                  : m->phase == SANDBOX_RUNNING             ? "running"
                                  : m->phase == SANDBOX_PAUSING             ? "pausing"
                                                                            : "paused");
    info->reason = m->error;
    info->cpu_millis = size->cpu_limit_millis;
    info->memory_bytes = size->memory_limit_bytes;
    info->disk_bytes = size->root_bytes;
    info->created_unix_ms = m->created_unix_ms;
    info->started_unix_ms = m->started_unix_ms;
    info->deadline_unix_ms = m->phase == SANDBOX_STARTING
                                 ? m->started_unix_ms + (int64_t) m->timeout_ms
                                 : m->deadline_unix_ms;
    info->memory_lost = m->memory_lost;
    if (m->phase != SANDBOX_PAUSED) set_running_info(a, s, m, info);
    if (m->phase == SANDBOX_PAUSED) set_paused_info(a, s, m, info);
    return a->exhausted ? NULL : info;
}

Orlop__SandboxTemplateInfo *sandbox_template_info(struct arena *a, const struct state *s,
                                                  const Orlop__SandboxTemplate *t) {
    const Orlop__Service *d = t->program->app->services[0];
    Orlop__SandboxTemplateInfo *info = pb_list_new(a, &orlop__sandbox_template_info__descriptor);
    if (!info) return NULL;
    info->id = t->id;
    info->name = t->name;
    info->image = d->image;
    info->kernel = d->kernel;
    info->cpu_millis = d->resources->cpu_limit_millis;
    info->memory_bytes = d->resources->memory_limit_bytes;
    info->disk_bytes = d->resources->root_bytes;
    info->start = t->program->start;
    info->source = t->source;
    info->created_unix_ms = t->created_unix_ms;
    struct err why = {0};
    if (sandbox_check_template(s, t, &why) < 0) info->reason = arena_strdup(a, why.text);
    return a->exhausted ? NULL : info;
}

static void respond_with_list(struct bus_stream *stream, const struct arena *a,
                              const ProtobufCMessage *list, const struct err *why) {
    if (why->code)
        bus_fail(stream, why->code, "%s", why->text);
    else if (a->exhausted)
        bus_fail(stream, -ENOMEM, "out of memory");
    else
        bus_respond_pb(stream, list);
}

/* The full ID is a credential: it gives access to the sandbox's public ports. */
static void redact_sandbox(struct arena *a, Orlop__SandboxInfo *m) {
    char *reason = arena_strdup(a, m->reason), *id = reason ? strstr(reason, m->id) : NULL;
    if (id) memset(id + SANDBOX_SHORT_ID_LEN, '.', SANDBOX_ID_LEN - SANDBOX_SHORT_ID_LEN);
    m->reason = reason;
    m->id = arena_strndup(a, m->id, SANDBOX_SHORT_ID_LEN);
    m->settings->n_metadata = 0;
}

void api__sandbox_list(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    const Orlop__SandboxRequest *q = (const void *) req;
    Orlop__SandboxInfoList list = ORLOP__SANDBOX_INFO_LIST__INIT;
    struct err why = {0};
    SCOPED_ARENA(a, PB_LIST_BUDGET_BYTES);
    const Orlop__Sandbox *m = *q->id ? sandbox_lookup(&s->state, q->tenant, q->id, &why) : NULL;
    if (m) PB_LIST_ADD(&a, &list, sandboxes, sandbox_info(&a, &s->state, m));
    for (size_t i = 0; !*q->id && (m = rows_next(&s->state.sandboxes, &i));)
        if (str_eq(m->tenant, q->tenant) && m->phase != SANDBOX_REMOVING)
            PB_LIST_ADD(&a, &list, sandboxes, sandbox_info(&a, &s->state, m));
    for (size_t i = 0; q->without_values && !a.exhausted && i < list.n_sandboxes; i++)
        redact_sandbox(&a, list.sandboxes[i]);
    respond_with_list(stream, &a, &list.base, &why);
}

void api__sandbox_template_list(struct sched *s, struct bus_stream *stream,
                                const ProtobufCMessage *req) {
    const Orlop__SandboxTemplateRequest *q = (const void *) req;
    Orlop__SandboxTemplateList list = ORLOP__SANDBOX_TEMPLATE_LIST__INIT;
    struct err why = {0};
    SCOPED_ARENA(a, PB_LIST_BUDGET_BYTES);
    const Orlop__SandboxTemplate *t =
        *q->name ? sandbox_template_lookup(&s->state, q->tenant, q->name, &why) : NULL;
    if (t) PB_LIST_ADD(&a, &list, templates, sandbox_template_info(&a, &s->state, t));
    for (size_t i = 0; !*q->name && (t = rows_next(&s->state.sandbox_templates, &i));)
        if (str_eq(t->tenant, q->tenant) && !t->capturing && !t->expires_unix_ms)
            PB_LIST_ADD(&a, &list, templates, sandbox_template_info(&a, &s->state, t));
    for (size_t i = 0; q->without_values && !a.exhausted && i < list.n_templates; i++) {
        Orlop__SandboxTemplateInfo *m = list.templates[i];
        m->source = arena_strndup(&a, m->source, strnlen(m->source, SANDBOX_SHORT_ID_LEN));
        m->start = redact_command(&a, m->start);
    }
    respond_with_list(stream, &a, &list.base, &why);
}

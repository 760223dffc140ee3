// SPDX-License-Identifier: Apache-2.0
#include "info.h"

#include <errno.h>

#include "lifecycle.h"
#include "scheduler/features/ingress/own_routes.h"
#include "scheduler/features/snapshots/state/pb_list.h"
#include "warm.h"

static const char unavailable[] = "unavailable";

static void set_paused_info(struct arena *a, const struct state *s, const Orlop__Sandbox *m,
                            Orlop__SandboxInfo *info) {
    struct err why = {0};
    info->expires_unix_ms = sandbox_expiry_unix_ms(s, m);
    if (sandbox_check_saved_disk(s, m->tenant, m->snapshot, &why) == 0) return;
    info->state = unavailable;
    info->reason = arena_strdup(a, why.text);
}

static void set_running_info(struct arena *a, const struct state *s, const Orlop__Sandbox *m,
                             Orlop__SandboxInfo *info) {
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
    if (t && (t->status.restarts || t->older))
        info->memory_lost = "its micro-VM has crashed, or its node has restarted";
    if (m->phase != SANDBOX_RUNNING || lifecycle_running_task(s, m, &why)) return;
    info->state = unavailable;
    info->reason = arena_strdup(a, why.text);
}

Orlop__SandboxInfo *sandbox_info(struct arena *a, const struct state *s, const Orlop__Sandbox *m) {
    const Orlop__Resources *size = m->program->app->services[0]->resources;
    char domain[HTTP_PUBLISHED_URL_MAX];
    Orlop__SandboxInfo *info = pb_new(a, sandbox_info);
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
    info->files_lost_since_unix_ms = m->files_lost_since_unix_ms;
    if (m->files_lost_since_unix_ms && m->phase == SANDBOX_PAUSED)
        info->reason = arena_strdup(a, "its disk was lost, so it has returned to its last pause");
    info->copies =
        sandbox_count_copies(s, sandbox_find_snapshot(s, m->tenant, sandbox_saved_files(m)));
    info->domain = arena_strdup(a, own_routes_sandbox_domain(s, domain));
    if (m->phase != SANDBOX_PAUSED) set_running_info(a, s, m, info);
    if (m->phase == SANDBOX_PAUSED) set_paused_info(a, s, m, info);
    return a->exhausted ? NULL : info;
}

static const char *memory_of_template(const struct state *s, const Orlop__SandboxTemplate *t) {
    if (*t->source ? !t->without_memory : warm_is_available(s, t)) return "warm";
    return t->warming ? "warming" : "cold";
}

Orlop__SandboxTemplateInfo *sandbox_template_info(struct arena *a, const struct state *s,
                                                  const Orlop__SandboxTemplate *t) {
    const Orlop__Service *d = t->program->app->services[0];
    Orlop__SandboxTemplateInfo *info = pb_new(a, sandbox_template_info);
    if (!info) return NULL;
    info->id = t->id;
    info->name = t->name;
    info->image = d->image;
    info->kernel = d->kernel;
    info->cpu_millis = d->resources->cpu_limit_millis;
    info->memory_bytes = d->resources->memory_limit_bytes;
    info->disk_bytes = d->resources->root_bytes;
    info->start = t->program->start;
    info->ready = t->program->ready;
    info->share_memory = t->program->share_memory;
    info->source = t->source;
    info->tags = (const char **) (uintptr_t) sandbox_template_tags(t, &info->n_tags);
    info->memory = arena_strdup(a, memory_of_template(s, t));
    info->warm_error = t->warm_error;
    info->copies = sandbox_count_copies(s, sandbox_find_snapshot(s, t->tenant, t->snapshot));
    info->created_unix_ms = t->created_unix_ms;
    struct err why = {0};
    if (sandbox_check_template(s, t, &why) < 0) info->reason = arena_strdup(a, why.text);
    return a->exhausted ? NULL : info;
}

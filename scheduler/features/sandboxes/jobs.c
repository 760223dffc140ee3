// SPDX-License-Identifier: Apache-2.0
#include "jobs.h"

#include <jansson.h>
#include <stdio.h>

#include "driver_data.h"
#include "guest_call.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

enum { RETRY_MS = 200, POLL_MS = 50, STEP_NAME_MAX = 16 };

struct guest_job {
    struct sandbox_driver *driver;
    char sandbox[SANDBOX_ID_LEN + 1];
    struct guest_call *call;
    bool wanted;
    int64_t next_call_ms;
    uint64_t log_bytes;
    bool must_begin;  /* the builder lacks its steps */
    size_t next_step; /* whose archive it may lack */
    struct job_result result;
    char error[ERR_TEXT_MAX], step[STEP_NAME_MAX];
};

static void fail_job(struct guest_job *j, const char *error, const char *step) {
    snprintf(j->error, sizeof j->error, "%s", error);
    snprintf(j->step, sizeof j->step, "%s", step);
    j->result = (struct job_result){JOB_FAILED, j->error, j->step};
}

/* A guest can respond at once, so the pause limits what it costs the leader. */
static void continue_after(struct guest_job *j, int64_t ms) {
    j->next_call_ms = clock_mono_ms() + ms;
    sandbox_driver_poll_after(j->driver, ms);
}

/* --- following --- */

static void keep_log(struct guest_job *j, const char *text, size_t len) {
    struct sched *s = j->driver->sched;
    const Orlop__SandboxTemplate *t = map_get(&s->state.sandbox_templates, j->sandbox);
    if (t && t->capturing) build_logs_append(&j->driver->logs, t->id, text, len, sched_now_ms(s));
}

static void on_job_status(void *ctx, const struct guest_response *r) {
    struct guest_job *j = ctx;
    const uint32_t status = r ? r->status : 0;
    if (status == 200 || status == 202 || status == 500) {
        j->log_bytes += r->len;
        keep_log(j, r->body, r->len);
    }
    if (status == 200 || status == 500) keep_log(j, "\n", 1);

    if (status == 200) j->result.state = JOB_SUCCEEDED;
    if (status == 500) fail_job(j, r->error, r->step);
    j->must_begin = status == 404;
    j->next_step = 0;
    continue_after(j, !status ? RETRY_MS : j->result.state == JOB_PENDING ? POLL_MS : 0);
}

static int ask_for_status(struct guest_job *j, const struct task *t, const char *path) {
    char target[64];
    snprintf(target, sizeof target, "%s?start=%ju", path, (uintmax_t) j->log_bytes);
    const struct guest_request q = {.method = "GET", .target = target, .text = ""};
    return guest_call_start(j->driver->sched, t, &q, on_job_status, j, &j->call);
}

/* --- beginning a build --- */

static void on_build_request_done(void *ctx, const struct guest_response *r) {
    struct guest_job *j = ctx;
    if (r && r->status != 200) fail_job(j, r->error, r->step);
    if (!r) j->must_begin = false; /* the guest's status tells whether to begin again */
    continue_after(j, r ? 0 : RETRY_MS);
}

static int send_archive(struct guest_job *j, const struct task *t, const char *tenant,
                        const char *hash) {
    char target[ARCHIVE_HASH_MAX + 64], step[STEP_NAME_MAX];
    snprintf(target, sizeof target, SANDBOX_BUILD_FILE_PATH "?path=%s", hash);
    const struct guest_request q = {
        .method = "PUT", .target = target, .fd = archives_find(&j->driver->archives, tenant, hash)};
    if (q.fd >= 0)
        return guest_call_start(j->driver->sched, t, &q, on_build_request_done, j, &j->call);

    snprintf(step, sizeof step, "%zu", j->next_step);
    fail_job(j, "the files to copy have expired, or the leader has changed; build again", step);
    return q.fd;
}

static char *encode_steps(const Orlop__SandboxTemplate *t) {
    json_t *steps = json_array();
    for (size_t i = 0; i < t->recipe->n_steps; i++) {
        const Orlop__SandboxStep *step = t->recipe->steps[i];
        json_t *args = json_array();
        int r = 0;
        for (size_t k = 0; k < step->n_args; k++)
            r |= json_array_append_new(args, json_string(step->args[k]));
        r |= json_array_append_new(steps, json_pack("{s:s, s:o, s:s}", "type", step->type, "args",
                                                    args, "files", step->files_hash));
        if (r == 0) continue;
        json_decref(steps);
        return NULL;
    }
    json_auto_t *all =
        json_pack("{s:o, s:I}", "steps", steps, "free_bytes", (json_int_t) t->min_free_bytes);
    return json_dumps(all, JSON_COMPACT);
}

/* Each call sends one archive, and the last one the steps. */
static int begin_build(struct guest_job *j, const struct task *task,
                       const Orlop__SandboxTemplate *t) {
    while (j->next_step < t->recipe->n_steps) {
        const char *hash = t->recipe->steps[j->next_step++]->files_hash;
        if (*hash) return send_archive(j, task, t->tenant, hash);
    }

    auto_free char *text = encode_steps(t);
    const struct guest_request q = {.method = "POST", .target = SANDBOX_BUILD_PATH, .text = text};
    j->must_begin = false;
    return text ? guest_call_start(j->driver->sched, task, &q, on_build_request_done, j, &j->call)
                : -ENOMEM;
}

/* --- the table --- */

struct job_result jobs_result(struct sandbox_driver *d, const Orlop__Sandbox *m) {
    struct guest_job *j = m ? map_get(&d->jobs, m->app) : NULL;
    if (!j) return (struct job_result){.state = JOB_PENDING};
    j->wanted = true;
    return j->result;
}

static struct guest_job *find_or_add_job(struct sandbox_driver *d, const Orlop__Sandbox *m) {
    struct guest_job *j = map_get(&d->jobs, m->app);
    if (j) return j;
    if (!(j = mem_alloc(sizeof *j)) || map_set(&d->jobs, m->app, j) < 0) sched_die("out of memory");
    *j = (struct guest_job){.driver = d, .wanted = true};
    snprintf(j->sandbox, sizeof j->sandbox, "%s", m->id);
    return j;
}

void jobs_follow(struct sandbox_driver *d, const Orlop__Sandbox *m) {
    const struct state *s = &d->sched->state;
    const struct task *task = sandbox_task(s, m);
    const Orlop__SandboxTemplate *t =
        m->helper == SANDBOX_BUILDER ? map_get(&s->sandbox_templates, m->id) : NULL;
    struct guest_job *j = find_or_add_job(d, m);
    const int64_t wait_ms = j->next_call_ms - clock_mono_ms();
    if (j->call) return;
    if (wait_ms > 0) {
        sandbox_driver_poll_after(d, wait_ms);
        return;
    }

    const int r = t && j->must_begin
                      ? begin_build(j, task, t)
                      : ask_for_status(j, task, t ? SANDBOX_BUILD_PATH : SANDBOX_READY_PATH);
    if (r == 0) return;
    j->must_begin = false;
    continue_after(j, RETRY_MS);
}

void jobs_free_unused(struct sandbox_driver *d) {
    const char *app;
    void *value;
    for (size_t i = 0; map_next(&d->jobs, &i, &app, &value);) {
        struct guest_job *j = value;
        const bool keep = j->wanted;
        j->wanted = false;
        if (keep) continue;
        guest_call_cancel(j->call);
        mem_free(map_del(&d->jobs, app));
    }
}

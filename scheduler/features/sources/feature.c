// SPDX-License-Identifier: Apache-2.0
/* The methods and problems of Git sources. */
#include <errno.h>
#include <stdlib.h>

#include "keys.h"
#include "poller.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/codec/list_limit.h"
#include "proto/model/preview.h"
#include "proto/platform/host_programs.h"
#include "proto/platform/os.h"
#include "proto/validate/source_settings.h"
#include "scheduler/api/write.h"
#include "scheduler/features/descriptors.h"
#include "scheduler/problems/limits.h"
#include "scheduler/problems/problems.h"
#include "scheduler/state/previews.h"
#include "scheduler/state/rows.h"
#include "sources_data.h"
#include "state/age_keys.h"
#include "state/sources.h"

/* Repeating `source add` must not change the values of a running app, so only a new source gets the new default. */
static const char *default_sops_values(const struct state *s, const char *app) {
    static char compose[] = SOURCE_SOPS_COMPOSE;
    const Orlop__StoredSource *old = sources_find(s, app);
    return old ? old->settings->sops_values : compose;
}

static void source_add(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    static Orlop__SourceCredentials none = ORLOP__SOURCE_CREDENTIALS__INIT;
    Orlop__SourceAddRequest r = *(const Orlop__SourceAddRequest *) (const void *) req;
    uint8_t seed[sizeof s->state.source_seed];
    if (os_random(seed, sizeof seed) < 0) {
        bus_fail(stream, -EIO, "cannot generate a key");
        return;
    }
    if (!r.credentials) r.credentials = &none;
    if (r.settings && !*r.settings->sops_values)
        r.settings->sops_values = default_sops_values(&s->state, r.settings->app);
    pb_forget_unknown(&r.base);
    r.seed = (ProtobufCBinaryData){sizeof seed, seed};
    api__write(s, stream, ORLOP__ENTRY__WHAT_SOURCE_ADD, &r.base, r.request);
    explicit_bzero(seed, sizeof seed);
}

static const Orlop__StoredSource *find_source(const struct sched *s, struct bus_stream *stream,
                                              const char *app) {
    const Orlop__StoredSource *m = sources_find(&s->state, app);
    if (!m) bus_fail(stream, -ENOENT, "app %.64s has no source; see `orlop source ls`", app);
    return m;
}

static int compare_sources(const void *a, const void *b) {
    return strcmp((*(Orlop__SourceInfo *const *) a)->app, (*(Orlop__SourceInfo *const *) b)->app);
}

static void source_list(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    const char *app = ((const Orlop__SourceListRequest *) (const void *) req)->app;
    Orlop__SourceList list = ORLOP__SOURCE_LIST__INIT;
    auto_free Orlop__SourceInfo **infos = mem_array(map_len(&s->state.sources) + 1, sizeof(void *));
    const Orlop__StoredSource *m;
    auto_free struct {
        Orlop__SourceInfo info;
        struct source_info_storage storage;
    } *rows = mem_array(map_len(&s->state.sources) + 1, sizeof *rows);
    list.sources = infos;
    for (size_t i = 0, n = 0; rows && infos && (m = map_next_value(&s->state.sources, &i)); n++) {
        if (*app && !str_eq(app, m->settings->app)) continue;
        poller_describe(s, m, &rows[n].storage, &rows[n].info);
        infos[list.n_sources++] = &rows[n].info;
    }
    if (list.n_sources) qsort(infos, list.n_sources, sizeof *infos, compare_sources);
    LIST_TRUNCATE(&list, sources, LIST_FIRST);
    if (rows && infos)
        bus_respond_pb(stream, &list.base);
    else
        bus_fail(stream, -ENOMEM, "out of memory");
}

static void source_logs(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    const Orlop__StoredSource *m =
        find_source(s, stream, ((const Orlop__SourceListRequest *) (const void *) req)->app);
    Orlop__SourceRuns runs = ORLOP__SOURCE_RUNS__INIT;
    if (!m) return;
    SCOPED_ARENA(a, (size_t) 8 * SOURCE_RESULT_MAX);
    runs.runs = arena_alloc(&a, (m->n_runs + 1) * sizeof *runs.runs);
    if (!runs.runs) {
        bus_fail(stream, -ENOMEM, "out of memory");
        return;
    }
    Orlop__SourceRun *running = poller_running_deployment(s, m, &a);
    if (running) runs.runs[runs.n_runs++] = running;
    for (size_t i = 0; i < m->n_runs; i++) runs.runs[runs.n_runs++] = m->runs[i];
    bus_respond_pb(stream, &runs.base);
}

static void source_sync(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    const Orlop__SourceSyncRequest *r = (const void *) req;
    const Orlop__StoredSource *m = find_source(s, stream, r->app);
    if (!m) return;
    const Orlop__Preview *preview = state_preview(&s->state, r->app);
    pull_requests_trigger(s, r->app, true);
    if (m->paused)
        bus_fail(stream, -EBUSY, "the source of %s is paused; run `orlop source resume %s`", r->app,
                 preview ? preview->original : r->app);
    else if ((r->redeploy || *r->approve) && m->settings->promote_only && !m->promotion)
        bus_fail(stream, -ESTALE, "nothing was promoted to %s yet; run `orlop promote FROM %s`",
                 r->app, r->app);
    else if (*r->approve && !source_is_commit_id(r->approve))
        bus_fail(stream, -EINVAL, "approve a commit by its full ID, as `git rev-parse` prints it");
    else
        poller_add_sync_client(s, r, stream);
}

/* --- keys ------------------------------------------------------------------------------------ */

/* A key belongs to an app, or to all its previews. */
static int check_key_owner(const char *owner, struct err *why) {
    const size_t suffix = str_ends(owner, PREVIEW_ALL_SUFFIX) ? strlen(PREVIEW_ALL_SUFFIX) : 0;
    char app[128];
    snprintf(app, sizeof app, "%.*s", (int) (strlen(owner) - suffix), owner);
    return source_check_app_name(app, why);
}

struct key_call {
    struct sched *sched;
    struct bus_stream *stream; /* NULL: the client is gone */
    bool proposed;
    char app[];
};

static void send_age_key_and_hook_secret(const struct state *s, const char *app,
                                         struct bus_stream *stream) {
    struct source_age_keys keys;
    char secret[SOURCE_SECRET_TEXT_MAX] = "";
    const Orlop__StoredSource *source = sources_find(s, app);
    Orlop__SourceKey m = ORLOP__SOURCE_KEY__INIT;
    m.age_recipient = keys.recipient;
    m.previous_age_recipient = keys.previous_recipient;
    m.webhook_secret = secret;
    if (!sources_have_seed(s))
        bus_fail(stream, -EAGAIN, "the key cannot be written to the Raft log now; retry");
    else if (source_age_keys(s, app, &keys) &&
             (!source || source_webhook_secret(s, source, secret)))
        bus_respond_pb(stream, &m.base);
    else
        bus_fail(stream, -ENOMEM, "out of memory");
    explicit_bzero(&keys, sizeof keys);
}

static void on_key_client_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct key_call *k = ctx;
    (void) err;
    k->stream = NULL;
    if (!k->proposed) mem_free(k);
}

static void on_seed_logged(void *ctx, int, uint64_t) {
    struct key_call *k = ctx;
    k->proposed = false;
    if (k->stream)
        send_age_key_and_hook_secret(&k->sched->state, k->app, k->stream);
    else
        mem_free(k);
}

/* Users encrypt files before they add the first source, so a key request may have to create the seed. */
static void create_seed_and_send_keys(struct sched *s, const char *app, struct bus_stream *stream) {
    static const struct bus_stream_ops ops = {.closed = on_key_client_closed};
    Orlop__SourceProgress e = ORLOP__SOURCE_PROGRESS__INIT;
    uint8_t seed[sizeof s->state.source_seed];
    struct key_call *k = mem_zalloc(sizeof *k + strlen(app) + 1);
    if (!k) {
        bus_fail(stream, -ENOMEM, "out of memory");
        return;
    }
    *k = (struct key_call){.sched = s, .stream = stream, .proposed = true};
    memcpy(k->app, app, strlen(app) + 1);
    bus_stream_accept(stream, &ops, k);
    e.seed = (ProtobufCBinaryData){sizeof seed, seed};
    int r = os_random(seed, sizeof seed);
    if (!r) r = sched_propose_one(s, ORLOP__ENTRY__WHAT_SOURCE_PROGRESS, &e, on_seed_logged, k);
    explicit_bzero(seed, sizeof seed);
    if (r < 0) on_seed_logged(k, r, 0);
}

static void handle_source_key(struct sched *s, struct bus_stream *stream,
                              const ProtobufCMessage *req) {
    const char *app = ((const Orlop__SourceKeyRequest *) (const void *) req)->app;
    struct err why = {0};
    if (check_key_owner(app, &why) < 0)
        bus_fail(stream, why.code, "%s", why.text);
    else if (sources_have_seed(&s->state))
        send_age_key_and_hook_secret(&s->state, app, stream);
    else
        create_seed_and_send_keys(s, app, stream);
}

/* A random salt, unlike a counter, cannot bring back a retired key after the restore of an older backup. */
static void change_age_key(struct sched *s, struct bus_stream *stream,
                           const ProtobufCMessage *req) {
    Orlop__SourceKeyChangeRequest r = *(const Orlop__SourceKeyChangeRequest *) (const void *) req;
    uint8_t salt[AGE_KEY_SALT_LEN];
    struct err why = {0};
    pb_forget_unknown(&r.base);
    r.salt = (ProtobufCBinaryData){sizeof salt, salt};
    if (check_key_owner(r.app, &why) < 0)
        bus_fail(stream, why.code, "%s", why.text);
    else if (os_random(salt, sizeof salt) < 0)
        bus_fail(stream, -EIO, "cannot generate a key");
    else
        api__write(s, stream, ORLOP__ENTRY__WHAT_SOURCE_KEY_CHANGE, &r.base, r.request);
}

/* A webhook may be about any branch or pull request. */
static void trigger_with_previews(struct sched *s, const char *app) {
    poller_trigger(s, app);
    pull_requests_trigger(s, app, false);
    map_each (const Orlop__Preview, p, &s->state.previews)
        if (str_eq(p->original, app)) poller_trigger(s, p->app);
}

/* The body is only hashed. An unknown app gets the response of a wrong secret, so that unauthenticated clients cannot discover app names. */
static void handle_source_webhook(struct sched *s, struct bus_stream *stream,
                                  const ProtobufCMessage *req) {
    static const Orlop__Empty accepted = ORLOP__EMPTY__INIT;
    const Orlop__SourceHookRequest *r = (const void *) req;
    const Orlop__StoredSource *m = sources_find(&s->state, r->app);
    char secret[SOURCE_SECRET_TEXT_MAX];
    if (!m || !source_webhook_secret(&s->state, m, secret) ||
        !source_webhook_is_authentic(secret, r)) {
        bus_fail(stream, -ENOKEY,
                 "wrong secret, or no such source; `orlop source webhook APP` prints the secret");
    } else if (m->paused) {
        bus_fail(stream, -EBUSY, "the source is paused");
    } else {
        trigger_with_previews(s, r->app);
        bus_respond_pb(stream, &accepted.base);
    }
}

/* --- problems -------------------------------------------------------------------------------- */

static void report_source_problems(struct sched *s, const struct problem_sink *to,
                                   const Orlop__StoredSource *m) {
    const struct poller_jobs jobs = poller_jobs_of(s, m);
    const char *state = jobs.state ? jobs.state : "";
    struct finding f = {.app = m->settings->app};
    if (str_eq(state, "failed") || (str_eq(state, "deploying") && *jobs.detail)) {
        f.kind = PROBLEM_SOURCE_FAILED;
        problem_report(to, f, "app %s gets no new commits: %s", f.app, jobs.detail);
    } else if (str_eq(state, "stale")) {
        f.kind = PROBLEM_SOURCE_STALE;
        problem_report(to, f, "app %s gets no new commits: its source is waiting for others",
                       f.app);
    }
    /* This problem persists while a later commit is being deployed, and while the repository is unreachable. */
    if (m->paused || !m->n_runs || !source_run_is_rejected(m->runs[0])) return;
    char remedy[ERR_TEXT_MAX];
    snprintf(remedy, sizeof remedy,
             "review the commit, then run `orlop source sync %.64s --approve %.64s`", f.app,
             m->runs[0]->commit->id);
    if (strstr(m->runs[0]->error, SOURCE_NEEDS_APPROVAL)) f.remedy = remedy;
    if (strstr(m->runs[0]->error, SOURCE_NEEDS_LOGIN))
        f.remedy = "check the image name, or log in and repeat `orlop source add` with --replace "
                   "and --registry HOST";
    f.kind = PROBLEM_SOURCE_REJECTED;
    f.since_ms = m->runs[0]->time_unix_ms;
    problem_report(to, f, "commit %.7s was not deployed: %s", m->runs[0]->commit->id,
                   m->runs[0]->error);
}

static void report_all_source_problems(struct sched *s, const struct problem_sink *to) {
    static const struct limit_def limit = {"sources", "Git sources",
                                           "remove unused ones with `orlop source rm`"};
    map_each (const Orlop__StoredSource, m, &s->state.sources)
        if (!state_preview(&s->state, m->settings->app)) report_source_problems(s, to, m);
    limit_check(to, &limit,
                (struct limit_usage){map_len(&s->state.sources), sources_max(&s->state)});
}

/* A commit can be rejected before its files are read, so every retained run counts until one has been deployed. */
static bool has_encrypted_files(const Orlop__StoredSource *m) {
    for (size_t i = 0; i < m->n_runs; i++) {
        if (m->runs[i]->has_encrypted_files) return true;
        if (!source_run_is_rejected(m->runs[i])) break;
    }
    return false;
}

static int list_programs_of_sources(const struct state *s, struct strv *features) {
    if (!map_len(&s->sources)) return 0;
    if (strv_add(features, PROGRAMS_FOR_GIT) < 0) return -ENOMEM;
    map_each (const Orlop__StoredSource, m, &s->sources)
        if (has_encrypted_files(m)) return strv_add(features, PROGRAMS_FOR_SOPS);
    return 0;
}

static void tick_sources(struct sched *s, bool may_plan) {
    poller_tick(s, may_plan);
    pull_requests_tick(s, may_plan);
    status_reporter_tick(&sources_data_of(s)->reporter, s);
}

static void stop_sources(struct sched *s) {
    poller_stop(s);
    promotion_stop(s);
    pull_requests_stop(s);
    status_reporter_stop(&sources_data_of(s)->reporter);
}

static const struct method_binding methods[] = {
    {ORLOP__SOURCE_METHOD__SOURCE_ADD, .handler = source_add},
    {ORLOP__SOURCE_METHOD__SOURCE_CHANGE, .entry = ORLOP__ENTRY__WHAT_SOURCE_CHANGE},
    {ORLOP__SOURCE_METHOD__SOURCE_LIST, .handler = source_list},
    {ORLOP__SOURCE_METHOD__SOURCE_LOGS, .handler = source_logs},
    {ORLOP__SOURCE_METHOD__SOURCE_SYNC, .handler = source_sync},
    {ORLOP__SOURCE_METHOD__SOURCE_PROMOTE, .handler = promotion_handle_request},
    {ORLOP__SOURCE_METHOD__SOURCE_PROMOTE_PLAN, .handler = promotion_handle_plan_request},
    {ORLOP__SOURCE_METHOD__SOURCE_KEY, .handler = handle_source_key},
    {ORLOP__SOURCE_METHOD__SOURCE_KEY_CHANGE, .handler = change_age_key},
    {ORLOP__SOURCE_METHOD__SOURCE_HOOK, .handler = handle_source_webhook},
    {0},
};

const struct feature sources_feature = {
    .methods = methods,
    .data_size = sizeof(struct sources_data),
    .stop = stop_sources,
    .tick = tick_sources,
    .preview_errors = pull_requests_list_errors,
    .cluster_problems = report_all_source_problems,
    .leader_programs = list_programs_of_sources,
};

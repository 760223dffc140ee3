// SPDX-License-Identifier: Apache-2.0
/* `orlop up --detach` for uploaded files. The Compose loader can read no other files.
 * authorize -> load -> read the stored variables, and load again if there are any -> pin image digests
 * -> read the current app -> dry run or write
 * Nothing is built here. A registry resolves each tag, and the nodes pull later, unless the manifest needs the
 * volumes or ports of the image. */
#include <errno.h>

#include "bus.pb-c.h"
#include "cli/client/client.h"
#include "cli/compose/compose.h"
#include "cli/operations/up/apply_request.h"
#include "cli/operations/up/pipeline.h"
#include "cli/output/render.h"
#include "handlers.h"
#include "proto/base/image_name.h"
#include "proto/model/consequence.h"
#include "reply.h"

enum {
    DEPLOY_FILES_MAX = 1000,
    DEPLOY_BYTES = 16 << 20, /* maximum size of a manifest */
    DEPLOYS_MAX = 8,         /* concurrent; each holds its project in memory */
    DEPLOYS_OF_TENANTS_MAX = 4,
    DEPLOY_ISSUES_MAX = 400, /* image resolution stops at this count */
};

struct deploying {
    struct list link; /* in `under_way` once admitted */
    const Orlop__DeployRequest *wish;
    const Orlop__TokenInfo *who;
    struct compose_project *project;
    int load_result;
    const Orlop__AppVariables *variables;
    struct arena arena;
    Orlop__App *app;
    json_t *issues;
    struct strv pulls;

    struct pipeline pipeline;
    struct err why;

    const Orlop__AppStatusAnswer *before;
    const Orlop__DryRunAnswer *foreseen;
    const Orlop__AppApplyAnswer *applied;
};

static struct list under_way = {&under_way, &under_way};

/* --- issues and responses --------------------------------------------------------------------- */

/* Uses the heap, because responses may have filled the call's arena. */
static void add_issue(struct call *c, const struct compose_issue *issue) {
    Orlop__DeployIssue m = ORLOP__DEPLOY_ISSUE__INIT;
    auto_free char *file = need(mem_strdup(issue->file)), *path = need(mem_strdup(issue->path)),
                   *text = need(mem_strdup(issue->text));
    const char *const texts[] = {m.file = file, m.path = path, m.text = text};
    for (size_t i = 0; i < array_len(texts); i++) str_make_printable(str_writable(texts[i]), "");
    m.line = issue->line;
    m.column = issue->column;
    m.warning = issue->warning;
    ensure(json_array_append_new(((struct deploying *) c->data)->issues, render_json_of(&m.base)) ==
           0);
}

/* Adds an issue that was found after loading, with the file location of PATH. */
static void add_issue_at(struct call *c, const char *path, const char *text, bool warning) {
    struct compose_issue issue = {
        .path = str_writable(path), .text = str_writable(text), .warning = warning};
    const char *file = "";
    if (*path)
        (void) compose_locate(((struct deploying *) c->data)->project, path, &file, &issue.line,
                              &issue.column);
    issue.file = str_writable(file);
    add_issue(c, &issue);
}

/* Responds with an error unless all issues are warnings. Returns whether it did. */
static bool reject_if_errors(struct call *c) {
    const struct deploying *d = c->data;
    struct err err = {0};
    json_t *issue;
    size_t i;
    json_array_foreach(d->issues, i, issue) {
        const char *file = schema_text(issue, "file"), *text = schema_text(issue, "text");
        long long line = json_integer_value(json_object_get(issue, "line")),
                  column = json_integer_value(json_object_get(issue, "column"));
        if (json_is_true(json_object_get(issue, "warning"))) continue;
        (void) (line ? err_say(&err, -EINVAL, "%s:%lld:%lld: %s", file, line, column, text)
                     : err_say(&err, -EINVAL, "%s", text));
        json_t *answer = reply_error_json(&err);
        ensure(json_object_set(answer, "issues", d->issues) == 0);
        call_respond(c, 422, answer);
        return true;
    }
    return false;
}

static void reply_apply_error(struct call *c) {
    const struct deploying *d = c->data;
    char path[APPLY_PATH_MAX];
    if (d->why.code != -EINVAL) {
        call_fail(c, &d->why);
        return;
    }
    add_issue_at(c, apply_request_error_to_compose_key(d->why.text, path), d->why.text, false);
    (void) reject_if_errors(c);
}

static void warn_if_start_would_fail(struct call *c, const Orlop__DryRunChange *change) {
    const struct deploying *d = c->data;
    if ((!*change->error && !*change->unchecked) || json_array_size(d->issues) >= DEPLOY_ISSUES_MAX)
        return;
    auto_free char *path = need(mem_printf("services.%s", change->service));
    auto_free char *text = need(mem_printf(
        "%s %s%s%s: %s%s", change->name, *change->error ? "would not start" : "was not checked",
        *change->node ? " on " : "", change->node, change->error, change->unchecked));
    add_issue_at(c, path, text, true);
}

bool deploy_would_change(const Orlop__DryRunAnswer *m) {
    for (size_t i = 0; i < m->n_changes; i++)
        if (m->changes[i]->what != ORLOP__DRY_RUN_CHANGE__WHAT__KEPT || *m->changes[i]->text)
            return true;
    return false;
}

static void reply_deployed(struct call *c) {
    const struct deploying *d = c->data;
    Orlop__DeployAnswer m = ORLOP__DEPLOY_ANSWER__INIT;
    if (d->why.code) {
        reply_apply_error(c);
        return;
    }
    m.app = d->app->name;
    m.dry_run = d->wish->dry_run;
    m.pulls = d->pulls.v;
    m.n_pulls = d->pulls.n;
    if (d->foreseen) {
        m.changes = d->foreseen->changes;
        m.n_changes = d->foreseen->n_changes;
        m.revision = d->before->revision;
        m.consequences = d->foreseen->consequences;
        m.n_consequences = d->foreseen->n_consequences;
        m.plan = d->foreseen->plan;
        m.changed = !d->before->exists || deploy_would_change(d->foreseen);
        for (size_t i = 0; i < m.n_changes; i++) warn_if_start_would_fail(c, m.changes[i]);
        for (size_t i = 0; i < d->foreseen->n_warnings; i++)
            add_issue_at(c, "", d->foreseen->warnings[i], true);
    } else {
        m.revision = d->applied->revision;
        m.changed = d->applied->changed;
        m.consequences = d->applied->consequences;
        m.n_consequences = d->applied->n_consequences;
        for (size_t i = 0; i < d->applied->n_warnings; i++)
            add_issue_at(c, "", d->applied->warnings[i], true);
    }
    json_t *answer = render_json_of(&m.base);
    ensure(json_object_set(answer, "issues", d->issues) == 0);
    call_respond(c, 200, answer);
}

/* --- the write --------------------------------------------------------------------------------- */

static void send_apply_or_dry_run(struct call *c, Orlop__AppApplyRequest *q) {
    struct deploying *d = c->data;
    Orlop__DryRunRequest dry = ORLOP__DRY_RUN_REQUEST__INIT;
    dry.apply = q;
    dry.preflight = true;
    if (d->wish->dry_run)
        call_try(c, ORLOP__METHOD__DRY_RUN, &dry, &d->foreseen, &d->why);
    else
        call_try(c, ORLOP__METHOD__APP_APPLY, q, &d->applied, &d->why);
    call_then(c, reply_deployed);
}

/* Like `up --remove-orphans`, that option accepts the removal of another project's services. */
static Orlop__Consent *consent_of(struct call *c, const Orlop__DeployRequest *wish) {
    if (!wish->remove_orphans) return wish->consent;
    Orlop__Consent *m = need(pb_new(&c->arena, consent));
    if (wish->consent) *m = *wish->consent;

    const char **allow = need(arena_alloc(&c->arena, (m->n_allow + 1) * sizeof *allow));
    for (size_t i = 0; i < m->n_allow; i++) allow[i] = m->allow[i];
    allow[m->n_allow++] = consequence_kind_names[CONSEQUENCE_OTHER_PROJECT];
    m->allow = allow;
    return m;
}

static void build_and_send_apply(struct call *c) {
    const struct deploying *d = c->data;
    auto_strv struct strv keep = {0};
    struct apply_request request;
    if (d->before->removing_volumes) { /* cancelling the removal would keep the old data */
        reply_error_with_status(
            c, 409, -EBUSY,
            "%s is being removed with its volumes; retry when the removal is complete",
            d->app->name);
        return;
    }
    ensure(compose_inactive(d->project, &keep) == 0);
    const struct apply_options options = {.project = d->project,
                                          .app = d->app,
                                          .before = d->before,
                                          .keep = &keep,
                                          .remove_orphans = d->wish->remove_orphans};
    if (apply_request_init(&request, &options) < 0) {
        apply_request_fini(&request);
        reply_error_with_status(c, 413, -E2BIG, "the app is too large");
        return;
    }
    request.message.consent = consent_of(c, d->wish);
    request.message.request = call_next_request_id(c);
    request.message.files = "-";
    if (request.orphans.n)
        add_issue_at(
            c, "",
            "the app has services that are not in the file; set `remove_orphans` to remove them",
            true);
    send_apply_or_dry_run(c, &request.message);
    apply_request_fini(&request);
}

static void request_app_status(struct call *c) {
    struct deploying *d = c->data;
    Orlop__AppStatusRequest q = ORLOP__APP_STATUS_REQUEST__INIT;
    if (reject_if_errors(c)) return;
    q.app = d->app->name;
    call_request(c, ORLOP__METHOD__APP_STATUS, &q, &d->before);
    call_then(c, build_and_send_apply);
}

/* --- images ------------------------------------------------------------------------------------ */

static Orlop__RegistryLogin *find_registry_login(const struct deploying *d) {
    auto_free char *full = NULL;
    char hex[IMAGE_HEX_MAX];
    /* An invalid image name is reported elsewhere. */
    if (image_name_parse(d->pipeline.image, &full, hex, NULL) < 0) return NULL;
    full[strcspn(full, "/")] = 0;
    for (size_t i = 0; i < d->wish->n_logins; i++)
        if (str_eq(d->wish->logins[i]->registry, full)) return d->wish->logins[i];
    return NULL;
}

static void pin_images(struct call *c);

static void record_image_pull(struct deploying *d) {
    if (!strv_has(&d->pulls, d->pipeline.image))
        ensure(strv_add(&d->pulls, d->pipeline.image) == 0);
}

static void add_missing_image_issue(struct call *c) {
    const struct deploying *d = c->data;
    const struct pipeline *p = &d->pipeline;
    const char *why = p->policy.built ? "the API does not build images; run 'orlop build'"
                                      : "its `pull_policy` does not allow a pull";
    auto_free char *text = need(mem_printf("image '%s' not found on any node: %s", p->image, why));
    if (p->policy.built || !p->pull_failed) add_issue_at(c, p->path, text, false);
    if (p->pull_failed) add_issue_at(c, p->path, d->why.text, false);
}

static void ignore_progress(struct call *, const uint8_t *, size_t) {
}

static void on_pulled(struct call *c, const struct err *err) {
    struct deploying *d = c->data;
    d->why = *err;
    if (err->code) d->pipeline.response = NULL;
    pin_images(c);
}

static void pull_now(struct call *c) {
    const struct deploying *d = c->data;
    Orlop__ImagePullRequest q = ORLOP__IMAGE_PULL_REQUEST__INIT;
    q.name = d->pipeline.image;
    q.for_app = q.deployer_of = d->pipeline.app->name;
    q.platform = d->pipeline.policy.platform;
    q.login = find_registry_login(d);
    call_open_scheduler_stream(c, ORLOP__METHOD__IMAGE_PULL, &q.base, ignore_progress, on_pulled);
}

static void on_registry_response(struct call *c) {
    struct deploying *d = c->data;
    const Orlop__ImageInfo *m = d->pipeline.response;
    if (m && m->remote) record_image_pull(d);
    if (m && m->remote && pipeline_needs_image_config(&d->pipeline))
        pull_now(c);
    else
        pin_images(c);
}

static void query_registry(struct call *c) {
    struct deploying *d = c->data;
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    q.name = d->pipeline.image;
    q.for_app = q.deployer_of = d->pipeline.app->name;
    q.ask = ORLOP__IMAGE_REF__ASK__ALWAYS;
    q.platform = d->pipeline.policy.platform;
    q.login = find_registry_login(d);
    call_try_untyped(c, ORLOP__METHOD__IMAGE_RESOLVE, &q.base, &d->pipeline.response, &d->why);
    call_then(c, on_registry_response);
}

static void pin_images(struct call *c) {
    struct deploying *d = c->data;
    struct pipeline *p = &d->pipeline;
    for (;;) {
        bool full = json_array_size(d->issues) >= DEPLOY_ISSUES_MAX;
        if (full && reject_if_errors(c)) return;
        switch (pipeline_next(p)) {
        case PIPELINE_DONE:
            request_app_status(c);
            return;
        case PIPELINE_REQUEST:
            if (p->ref.ask) p->ref.login = find_registry_login(d);
            call_try_untyped(c, p->method, p->request, &p->response, &p->error);
            call_then(c, pin_images);
            return;
        case PIPELINE_PULL:
            query_registry(c);
            return;
        case PIPELINE_WOULD_PULL:
            record_image_pull(d);
            if (!full)
                add_issue_at(c, p->path, "not checked: whether the registry has this image", true);
            break;
        case PIPELINE_UNCHECKED:
            if (!full)
                add_issue_at(
                    c, p->path,
                    "not checked: the service is recreated if the registry has a newer image",
                    true);
            break;
        case PIPELINE_BUILD: /* excluded by no_build */
        case PIPELINE_WOULD_BUILD:
        case PIPELINE_MISSING:
            add_missing_image_issue(c);
            break;
        case PIPELINE_VOLUMES_UNKNOWN:
            add_issue_at(c, p->path, p->error.text, false);
            break;
        case PIPELINE_WARNING:
            if (!full) add_issue_at(c, p->path, p->error.text, true);
            break;
        case PIPELINE_FAILED:
            call_fail(c, &p->error);
            return;
        }
    }
}

/* --- the files --------------------------------------------------------------------------------- */

static const Orlop__AppVariables *fetched_variables(void *ctx, const char *) {
    return ((const struct deploying *) ctx)->variables;
}

static void load_uploaded_project(struct call *c) {
    struct deploying *d = c->data;
    const Orlop__DeployRequest *wish = d->wish;
    const struct strv executable = {.v = wish->executable, .n = wish->n_executable};
    struct compose_upload *sent = need(arena_alloc(&c->arena, (wish->n_files + 1) * sizeof *sent));
    for (size_t i = 0; i < wish->n_files; i++)
        sent[i] = (struct compose_upload){wish->files[i]->key, wish->files[i]->value,
                                          strv_has(&executable, wish->files[i]->key)};
    const struct compose_options o = {.sent = sent,
                                      .n_sent = wish->n_files,
                                      .time_ms = *d->who->tenant ? TENANT_PARSE_MS : 0,
                                      .project_name = wish->name,
                                      .stored = fetched_variables,
                                      .stored_ctx = d,
                                      .files = {.v = wish->compose, .n = wish->n_compose},
                                      .profiles = {.v = wish->profiles, .n = wish->n_profiles}};
    compose_project_free(d->project);
    d->load_result = compose_load(&o, &d->project);
}

static int convert_project(struct call *c) {
    struct deploying *d = c->data;
    int r = d->load_result;
    if (!r) r = compose_to_manifest(d->project, &d->arena, &d->app);
    const struct compose_issue *issues;
    for (size_t i = 0, n = compose_issues(d->project, &issues); i < n; i++)
        add_issue(c, &issues[i]);
    return r;
}

static bool is_below_deploy_limit(const struct deploying *d) {
    size_t all = 0, of_tenants = 0, own = 0;
    list_each (it, &under_way) {
        const char *tenant = list_entry(it, struct deploying, link)->who->tenant;
        all++;
        of_tenants += *tenant != 0;
        own += str_eq(tenant, d->who->tenant);
    }
    return all < DEPLOYS_MAX && (!*d->who->tenant || (!own && of_tenants < DEPLOYS_OF_TENANTS_MAX));
}

static void on_variables(struct call *c) {
    struct deploying *d = c->data;
    /* A client that may not read the variables may not deploy the app either. */
    if (d->why.code && !client_error_means_absent(d->why.code)) {
        call_fail(c, &d->why);
        return;
    }
    d->why = (struct err){0};
    if (d->variables && d->variables->n_variables) load_uploaded_project(c);

    int r = convert_project(c);
    if (reject_if_errors(c)) return;
    if (r < 0) {
        call_fail(c, &(struct err){.code = r});
        return;
    }
    d->app->logins = d->wish->logins;
    d->app->n_logins = d->wish->n_logins;
    d->pipeline = (struct pipeline){.project = d->project,
                                    .app = d->app,
                                    .arena = &d->arena,
                                    .flags.no_build = true,
                                    .dry_run = d->wish->dry_run,
                                    .offline = d->wish->dry_run};
    pin_images(c);
}

/* The files may name the app, so this needs a first load. */
static void request_variables(struct call *c) {
    struct deploying *d = c->data;
    Orlop__VariableRequest q = ORLOP__VARIABLE_REQUEST__INIT;
    q.app = *d->wish->name ? d->wish->name : compose_name(d->project);
    if (!*q.app) {
        on_variables(c);
        return;
    }
    call_try(c, ORLOP__VARIABLE_METHOD__VARIABLE_VALUES, &q, &d->variables, &d->why);
    call_then(c, on_variables);
}

/* Checks the role before the scheduler does, so that a viewer cannot make us parse files. */
static void authorize_and_load_project(struct call *c) {
    struct deploying *d = c->data;
    enum role role = role_of_name(d->who->role);
    if (role != ROLE_ADMIN && role != ROLE_TENANT && role != ROLE_DEPLOYER &&
        role != ROLE_DEVELOPER) {
        reply_error_with_status(c, 403, -EPERM, "token %s has the role %s; this needs admin",
                                d->who->id, d->who->role);
        return;
    }
    if (!is_below_deploy_limit(d)) {
        call_fail(c,
                  &(struct err){.code = -EAGAIN, .text = "too many concurrent deployments; retry"});
        return;
    }
    list_add_tail(&under_way, &d->link);
    load_uploaded_project(c);
    request_variables(c);
}

static void free_deploy_state(struct call *c) {
    struct deploying *d = c->data;
    list_del(&d->link);
    compose_project_free(d->project);
    arena_fini(&d->arena);
    json_decref(d->issues);
    strv_fini(&d->pulls);
}

void deploy_begin(struct call *c, const struct api_call *, ProtobufCMessage *request) {
    const Orlop__DeployRequest *wish = (void *) request;
    if (wish->n_files + wish->n_compose + wish->n_profiles + wish->n_logins + wish->n_executable >
        DEPLOY_FILES_MAX) {
        reply_error_with_status(c, 413, -E2BIG, "too many files, profiles and logins (at most %d)",
                                DEPLOY_FILES_MAX);
        return;
    }
    struct deploying *d = c->data = need(arena_alloc(&c->arena, sizeof *d));
    d->wish = need(arena_copy(&c->arena, request));
    d->issues = need(json_array());
    arena_init(&d->arena, DEPLOY_BYTES);
    c->fini = free_deploy_state;
    session_request_token_info(c, &d->who);
    call_then(c, authorize_and_load_project);
}

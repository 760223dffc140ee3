// SPDX-License-Identifier: Apache-2.0
/* `orlop env import` for an uploaded file: authorize -> parse -> write. */
#include <errno.h>

#include "cli/compose/compose.h"
#include "cli/core/cli.h"
#include "cli/output/render.h"
#include "handlers.h"
#include "reply.h"

struct importing {
    const Orlop__VariableImportRequest *request;
    const Orlop__TokenInfo *who;
    struct compose_project *issues;
    struct arena arena;
    Orlop__VariableChangeRequest change;
    const Orlop__WriteAnswer *written;
};

static void reply_imported(struct call *c) {
    const struct importing *x = c->data;
    auto_strv struct strv names = {0}, warnings = {0};
    const struct compose_issue *issues;
    for (size_t i = 0; i < x->change.n_set; i++)
        ensure(strv_add(&names, x->change.set[i]->name) == 0);
    for (size_t i = 0, n = compose_issues(x->issues, &issues); i < n; i++)
        ensure(strv_add(&warnings, issues[i].text) == 0);

    Orlop__VariableImportAnswer m = ORLOP__VARIABLE_IMPORT_ANSWER__INIT;
    m.names = names.v;
    m.n_names = names.n;
    m.warnings = warnings.v;
    m.n_warnings = warnings.n;
    call_respond(c, 200, render_json_of(&m.base));
}

static void reply_first_error(struct call *c, const struct compose_project *p) {
    const struct compose_issue *issues;
    size_t i = 0;
    const size_t n = compose_issues(p, &issues);
    while (i + 1 < n && issues[i].warning) i++;

    auto_free char *text = need(mem_strdup(issues[i].text));
    str_make_printable(text, "");
    if (issues[i].line)
        reply_error_with_status(c, 422, -EINVAL, "line %u: %s", issues[i].line, text);
    else
        reply_error_with_status(c, 422, -EINVAL, "%s", text);
}

/* Checks the role before the scheduler does, so that a viewer cannot make us parse files. */
static void authorize_and_import(struct call *c) {
    struct importing *x = c->data;
    const enum role role = role_of_name(x->who->role);
    if (role != ROLE_ADMIN && role != ROLE_TENANT && role != ROLE_DEVELOPER) {
        reply_error_with_status(c, 403, -EPERM, "token %s has the role %s; this needs admin",
                                x->who->id, x->who->role);
        return;
    }

    const ProtobufCBinaryData *file = &x->request->file;
    const struct compose_env_files from = {.upload = file->len ? (const char *) file->data : "",
                                           .upload_len = file->len,
                                           .time_ms = *x->who->tenant ? TENANT_PARSE_MS : 0};
    if (compose_import_env(&from, &x->arena, &x->change, &x->issues) < 0) {
        reply_first_error(c, x->issues);
        return;
    }

    x->change.request = call_next_request_id(c);
    x->change.app = x->request->app;
    call_request(c, ORLOP__VARIABLE_METHOD__VARIABLE_CHANGE, &x->change, &x->written);
    call_then(c, reply_imported);
}

static void free_import_state(struct call *c) {
    struct importing *x = c->data;
    compose_project_free(x->issues);
    arena_fini(&x->arena);
}

void variable_import_begin(struct call *c, const struct api_call *, ProtobufCMessage *request) {
    enum { VARIABLES_BYTES = 4 << 20 }; /* more than an app can store */
    struct importing *x = c->data = need(arena_alloc(&c->arena, sizeof *x));
    x->request = need(arena_copy(&c->arena, request));
    orlop__variable_change_request__init(&x->change);
    arena_init(&x->arena, VARIABLES_BYTES);
    c->fini = free_import_state;
    session_request_token_info(c, &x->who);
    call_then(c, authorize_and_import);
}

// SPDX-License-Identifier: Apache-2.0
/* The calls of E2B's template builder. A client creates a build, uploads the archives of its COPY steps, starts it, and polls
 * its status. */
#include <errno.h>

#include "cli/core/cli.h"
#include "cli/node/gateway/api/scheme.h"
#include "control.h"
#include "convert.h"
#include "e2b.h"
#include "proto/base/image_name.h"
#include "proto/model/sandbox.h"

#define UPLOAD_PATH "/template-files/"
#define DEFAULT_READY_COMMAND "sleep 20" /* E2B's, for a start command without one */

enum { CPUS_MAX = 1024, SIZE_MAX_MIB = 1 << 24, UPLOADS_MAX = 64 };

/* --- creating --- */

static void respond_created(struct call *c) {
    const Orlop__SandboxTemplateInfo *m = ((struct control *) c->data)->response;
    call_respond(c, 202,
                 json_pack("{s:s, s:s, s:b, s:[s], s:[s], s:o}", "templateID", m->name, "buildID",
                           m->id, "public", false, "names", m->name, "aliases", m->name, "tags",
                           e2b_texts_json(m->tags, m->n_tags)));
}

int builds_create(struct call *c, struct control *, struct err *err) {
    Orlop__SandboxTemplateRequest q = ORLOP__SANDBOX_TEMPLATE_REQUEST__INIT;
    uint64_t cpus = 0, memory_mib = 0, free_mib = 0;
    if (e2b_reject_unknown_members(c->body, "name alias tags cpuCount memoryMB minFreeDiskMb",
                                   err) < 0 ||
        e2b_read_text(&c->arena, c->body, "alias", &q.name, err) < 0 ||
        e2b_read_text(&c->arena, c->body, "name", &q.name, err) < 0 ||
        e2b_read_texts(&c->arena, c->body, "tags", &q.tags, &q.n_tags, err) < 0 ||
        e2b_read_number(c->body, "cpuCount", CPUS_MAX, &cpus, err) < 0 ||
        e2b_read_number(c->body, "memoryMB", SIZE_MAX_MIB, &memory_mib, err) < 0 ||
        e2b_read_number(c->body, "minFreeDiskMb", SIZE_MAX_MIB, &free_mib, err) < 0)
        return -EINVAL;

    q.request = call_next_request_id(c);
    q.for_build = true;
    q.cpu_millis = cpus * 1000;
    q.memory_bytes = memory_mib << 20;
    q.min_free_bytes = free_mib << 20;
    q.disk_bytes = (SANDBOX_DEFAULT_DISK_MIB + free_mib) << 20;
    control_call_then(c, ORLOP__SANDBOX_METHOD__SANDBOX_TEMPLATE_CREATE, &q.base, respond_created);
    return 0;
}

/* --- archives --- */

static void respond_upload_url(struct call *c) {
    const Orlop__SandboxBuildFile *m = ((struct control *) c->data)->response;
    json_t *url = json_sprintf("%s://%s" UPLOAD_PATH "%s", scheme_name(),
                               http_header(c->http, "Host"), m->ticket);
    call_respond(c, 201, json_pack("{s:b, s:o*}", "present", m->present, "url", url));
}

int builds_offer_upload(struct call *c, struct control *x, struct err *err) {
    Orlop__SandboxBuildFileRequest q = ORLOP__SANDBOX_BUILD_FILE_REQUEST__INIT;
    if (!http_header(c->http, "Host"))
        return err_say(err, -EINVAL, "the request has no Host header");
    q.hash = x->args[1];
    control_call_then(c, ORLOP__SANDBOX_METHOD__SANDBOX_BUILD_FILE, &q.base, respond_upload_url);
    return 0;
}

bool e2b_is_archive_upload(const struct http_request *r) {
    return str_eq(http_method(r), "PUT") && str_starts(http_path(r), UPLOAD_PATH);
}

/* Without that, the connection would be closed in the middle of a long upload. */
static void on_ticket_accepted(struct call *c, const uint8_t *, size_t) {
    if (http_mark_authenticated(c->http, E2B_GROUP_PREFIX "//uploads", UPLOADS_MAX)) return;
    call_cancel_scheduler_stream(c);
    e2b_respond_error(c, 429, "too many uploads at once");
}

static void on_upload_ended(struct call *c, const struct err *err) {
    http_deauthenticate_after_response(c->http);
    if (err->code)
        call_fail(c, err);
    else
        call_respond_text(c, 200, NULL, "");
}

void e2b_upload_archive(struct call *c) {
    Orlop__SandboxBuildUpload q = ORLOP__SANDBOX_BUILD_UPLOAD__INIT;
    const char *length = http_header(c->http, "Content-Length");
    c->refuse = e2b_refuse;
    if (!length || str_to_u64(length, INT64_MAX, &q.bytes) < 0) {
        e2b_respond_error(c, 411, "the upload needs a Content-Length header");
        return;
    }

    q.ticket = call_strdup(c, http_path(c->http) + strlen(UPLOAD_PATH));
    str_make_printable(str_writable(q.ticket), "");
    call_forward_request_body(c, true);
    call_open_scheduler_stream(c, ORLOP__SANDBOX_METHOD__SANDBOX_BUILD_UPLOAD, &q.base,
                               on_ticket_accepted, on_upload_ended);
    c->writable(c);
}

/* --- starting: find the image, [pull it], start; after an error, remove the build --- */

struct start {
    Orlop__SandboxBuildRequest request;
    Orlop__RegistryLogin *login;
    bool asks_registry, has_tried_other; /* the other place of an image is the cluster */
    const Orlop__ImageInfo *image;
    const Orlop__Empty *nothing;
    struct err failure, removal_failure; /* the build expires if its removal fails */
};

static struct start *start_of(const struct call *c) {
    return ((struct control *) c->data)->more;
}

static void respond_with_failure(struct call *c) {
    call_fail(c, &start_of(c)->failure);
}

static void respond_started(struct call *c) {
    struct start *s = start_of(c);
    Orlop__SandboxTemplateRequest removal = ORLOP__SANDBOX_TEMPLATE_REQUEST__INIT;
    const int code = -s->failure.code;
    if (!code) {
        call_respond_text(c, 202, NULL, "");
        return;
    }
    if (code != EINVAL && code != ENOENT && code != E2BIG && code != EPERM) {
        respond_with_failure(c); /* the client may try again */
        return;
    }

    removal.name = s->request.id;
    call_try(c, ORLOP__SANDBOX_METHOD__SANDBOX_TEMPLATE_REMOVE, &removal, &s->nothing,
             &s->removal_failure);
    call_then(c, respond_with_failure);
}

static void start_build(struct call *c) {
    struct start *s = start_of(c);
    call_try(c, ORLOP__SANDBOX_METHOD__SANDBOX_BUILD_START, &s->request, &s->nothing, &s->failure);
    call_then(c, respond_started);
}

static void ignore_progress(struct call *, const uint8_t *, size_t) {
}

static void on_pulled(struct call *c, const struct err *err) {
    start_of(c)->failure = *err;
    if (err->code)
        respond_started(c);
    else
        start_build(c);
}

static void resolve_image(struct call *c);

/* A node pulls a public image itself. Credentials are not stored, so a private one is pulled now. */
static void on_image_resolved(struct call *c) {
    struct start *s = start_of(c);
    Orlop__ImagePullRequest pull = ORLOP__IMAGE_PULL_REQUEST__INIT;
    if (!s->image && !s->has_tried_other) {
        s->asks_registry = !s->asks_registry;
        s->has_tried_other = true;
        resolve_image(c);
        return;
    }
    if (!s->image) {
        respond_started(c);
        return;
    }

    s->request.image_digest = s->image->digest;
    pull.name = s->request.image;
    pull.login = s->login;
    if (s->image->remote && s->login)
        call_open_scheduler_stream(c, ORLOP__METHOD__IMAGE_PULL, &pull.base, ignore_progress,
                                   on_pulled);
    else
        start_build(c);
}

static void resolve_image(struct call *c) {
    struct start *s = start_of(c);
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    q.name = s->request.image;
    q.ask = s->asks_registry ? ORLOP__IMAGE_REF__ASK__ALWAYS : ORLOP__IMAGE_REF__ASK__NEVER;
    q.known = !s->asks_registry;
    q.login = s->login;
    s->failure = (struct err){0};
    call_try(c, ORLOP__METHOD__IMAGE_RESOLVE, &q, &s->image, &s->failure);
    call_then(c, on_image_resolved);
}

static int read_login(struct call *c, struct start *s, struct err *err) {
    json_t *given = json_object_get(c->body, "fromImageRegistry");
    const char *type = json_string_value(json_object_get(given, "type"));
    auto_free char *full = NULL;
    char hex[IMAGE_HEX_MAX];
    if (!given || json_is_null(given)) return 0;
    if (!type || !str_eq(type, "registry"))
        return err_say(err, -EINVAL,
                       "Orlop supports only a user and a password for a registry, not `%.16s`",
                       type ? type : "");
    if (image_name_parse(s->request.image, &full, hex, err) < 0) return -EINVAL;

    s->login = need(pb_new(&c->arena, registry_login));
    s->login->registry = need(arena_strndup(&c->arena, full, strcspn(full, "/")));
    const int r = e2b_read_text(&c->arena, given, "username", &s->login->user, err);
    return r < 0 ? r : e2b_read_text(&c->arena, given, "password", &s->login->password, err);
}

/* No step is cached, so `force` only makes a difference for the image. */
static int read_start(struct call *c, struct start *s, struct err *err) {
    static char default_ready[] = DEFAULT_READY_COMMAND;
    Orlop__SandboxBuildRequest *q = &s->request;
    struct arena *a = &c->arena;
    bool force = false;
    if (e2b_reject_unknown_members(
            c->body, "fromImage fromTemplate fromImageRegistry steps startCmd readyCmd force",
            err) < 0 ||
        e2b_read_text(a, c->body, "fromImage", &q->image, err) < 0 ||
        e2b_read_text(a, c->body, "fromTemplate", &q->base_template, err) < 0 ||
        e2b_read_text(a, c->body, "startCmd", &q->start, err) < 0 ||
        e2b_read_text(a, c->body, "readyCmd", &q->ready, err) < 0 ||
        e2b_read_flag(c->body, "force", &force, err) < 0 ||
        e2b_read_recipe(a, c->body, &q->recipe, err) < 0)
        return -EINVAL;
    if (!*q->image == !*q->base_template)
        return err_say(err, -EINVAL, "a build needs either `fromImage` or `fromTemplate`");

    if (*q->start && !*q->ready) q->ready = default_ready;
    s->asks_registry = force;
    return *q->image ? read_login(c, s, err) : 0;
}

int builds_start(struct call *c, struct control *x, struct err *err) {
    struct start *s = x->more = need(arena_alloc(&c->arena, sizeof *s));
    *s = (struct start){.request = ORLOP__SANDBOX_BUILD_REQUEST__INIT};
    s->request.id = x->args[1];
    if (read_start(c, s, err) < 0) return -EINVAL;
    if (*s->request.image)
        resolve_image(c);
    else
        start_build(c);
    return 0;
}

/* --- status --- */

static void respond_status(struct call *c) {
    const struct control *x = c->data;
    const Orlop__SandboxBuildStatus *m = x->response;
    json_t *texts = need(json_array()), *entries = need(json_array()), *reason = NULL;
    for (size_t i = 0; i < m->n_lines; i++) {
        const Orlop__SandboxBuildLine *line = m->lines[i];
        (void) json_array_append_new(texts, json_string(line->text));
        (void) json_array_append_new(entries, json_pack("{s:o, s:s, s:s}", "timestamp",
                                                        e2b_time_json(line->unix_ms), "level",
                                                        "info", "message", line->text));
    }

    if (*m->error) reason = json_pack("{s:s, s:s}", "message", m->error, "step", m->failed_step);
    call_respond(c, 200,
                 json_pack("{s:s, s:s, s:s, s:o, s:o, s:o*}", "templateID", m->name, "buildID",
                           x->args[1], "status", m->state, "logs", texts, "logEntries", entries,
                           "reason", reason));
}

int builds_get_status(struct call *c, struct control *x, struct err *err) {
    Orlop__SandboxBuildStatusRequest q = ORLOP__SANDBOX_BUILD_STATUS_REQUEST__INIT;
    const char *offset = http_query(c->http, "logsOffset");
    if (offset && str_to_u32(offset, UINT32_MAX, &q.first_line) < 0)
        return err_say(err, -EINVAL, "`logsOffset` must be a number");
    q.id = x->args[1];
    control_call_then(c, ORLOP__SANDBOX_METHOD__SANDBOX_BUILD_STATUS, &q.base, respond_status);
    return 0;
}

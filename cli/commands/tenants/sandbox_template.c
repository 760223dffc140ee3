// SPDX-License-Identifier: Apache-2.0
/* `orlop sandbox template`. A template with a start command is a build without steps, which the scheduler finishes even if
 * this command is interrupted. */
#include <poll.h>
#include <stdio.h>

#include "cli/compose/compose.h"
#include "cli/core/quantity.h"
#include "cli/operations/up/app_images.h"
#include "cli/output/render.h"
#include "proto/base/mem.h"
#include "proto/model/sandbox.h"
#include "sandbox_commands.h"

enum { READY_TIMEOUT_S = 300, POLL_MS = 100, FAILURE_LINES = 40 };

static const struct usage create_usage = {
    .line = "sandbox template create [OPTIONS] NAME[:TAG]",
    .summary = "Define a template from an image, or replace it. With --start, run that command\n"
               "once, and keep the memory: each sandbox begins with the command running.",
    .examples = "orlop sandbox template create base --image base\n"
                "orlop sandbox template create web --image web --start 'npm start' --ready 'curl "
                "localhost:3000'",
    .min = 1,
    .max = 1};
static const struct usage ls_usage = {.line = "sandbox template ls [OPTIONS]",
                                      .summary =
                                          "List templates, including snapshots of sandboxes."};
static const struct usage rm_usage = {.line = "sandbox template rm NAME...",
                                      .summary = "Remove templates. Their sandboxes keep running.",
                                      .min = 1,
                                      .max = -1};

struct template_options {
    const char *cpus, *memory, *disk;
    char *ready;
    uint32_t timeout_s;
};

/* --- create --- */

/* Finds or pulls the image as `up` does. */
static int resolve_image_digest(struct cli *cli, struct client *c, Orlop__SandboxTemplateRequest *q,
                                struct arena *a) {
    json_auto_t *file = json_pack("{s:{s:{s:s}}}", "services", "template", "image", q->image);
    if (!file || strchr(q->image, '$'))
        return args_error(&create_usage, "--image: '%s' is not a valid image name", q->image);
    auto_free char *text = need(json_dumps(file, JSON_COMPACT));
    const struct compose_upload sent = {"compose.yaml", text, false};
    const struct compose_options o = {.sent = &sent, .n_sent = 1, .project_name = "sandbox"};
    const struct strv all = {0};
    struct app_images images = {
        .cli = cli, .client = c, .only = &all, .no_build = true, .origin = "--image"};
    Orlop__App *app;
    int r =
        compose_load(&o, &images.project) < 0 || compose_to_manifest(images.project, a, &app) < 0
            ? args_error(&create_usage, "--image: '%s' is not a valid image name", q->image)
            : app_images_pull_or_build(&images, app, a);
    if (!r) q->image_digest = need(arena_strdup(a, app->services[0]->image_digest));
    compose_project_free(images.project);
    return r;
}

/* Keeps the last lines in LOG. */
static int await_build(struct client *c, const char *id, struct strv *log) {
    Orlop__SandboxBuildStatusRequest q = ORLOP__SANDBOX_BUILD_STATUS_REQUEST__INIT;
    for (q.id = id;;) {
        SCOPED_ARENA(a, CLIENT_ARENA_MAX);
        const Orlop__SandboxBuildStatus *m;
        const int r = client_call(c, ORLOP__SANDBOX_METHOD__SANDBOX_BUILD_STATUS, &q, &a, &m);
        if (r || str_eq(m->state, "ready")) return r;
        for (size_t i = 0; i < m->n_lines; i++, q.first_line++)
            ensure(strv_add(log, m->lines[i]->text) == 0);
        if (m->n_lines) continue;

        if (*m->error) {
            for (size_t i = log->n > FAILURE_LINES ? log->n - FAILURE_LINES : 0; i < log->n; i++)
                fprintf(stderr, "%s\n", render_printable(log->v[i]));
            return cli_fail(EXIT_FAILED, "%s", m->error);
        }
        (void) poll(NULL, 0, POLL_MS);
    }
}

static int remove_template(struct client *c, const char *name, struct arena *a) {
    Orlop__SandboxTemplateRequest q = ORLOP__SANDBOX_TEMPLATE_REQUEST__INIT;
    Orlop__Empty *nothing;
    q.name = name;
    return client_call(c, ORLOP__SANDBOX_METHOD__SANDBOX_TEMPLATE_REMOVE, &q, a, &nothing);
}

static int build_warm_template(struct client *c, Orlop__SandboxTemplateRequest *q,
                               const struct template_options *o, struct arena *a) {
    Orlop__SandboxBuildRequest build = ORLOP__SANDBOX_BUILD_REQUEST__INIT;
    Orlop__SandboxTemplateRequest removal = ORLOP__SANDBOX_TEMPLATE_REQUEST__INIT;
    auto_strv struct strv log = {0};
    Orlop__SandboxTemplateInfo *made;
    Orlop__Empty *nothing;
    build.image = q->image;
    build.image_digest = q->image_digest;
    build.start = q->start;
    build.ready = o->ready;
    build.ready_timeout_ms = (uint64_t) o->timeout_s * 1000;
    q->image = q->image_digest = q->start = "";
    q->for_build = true;
    int r = client_call_write(c, ORLOP__SANDBOX_METHOD__SANDBOX_TEMPLATE_CREATE, q, a, &made);
    if (r) return r;

    build.id = removal.name = made->id;
    r = client_call(c, ORLOP__SANDBOX_METHOD__SANDBOX_BUILD_START, &build, a, &nothing);
    if (!r) r = await_build(c, made->id, &log);
    if (r == EXIT_FAILED || r == EXIT_USAGE) /* it would expire too, but counts until then */
        (void) !client_try(c, ORLOP__SANDBOX_METHOD__SANDBOX_TEMPLATE_REMOVE, &removal, a, &nothing,
                           &(struct err){0});
    return r;
}

static int create_template(struct cli *cli, Orlop__SandboxTemplateRequest *q, const char *name,
                           const struct template_options *o) {
    auto_client struct client *c = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__SandboxTemplateInfo *made;
    q->name = name;
    int r = client_open(cli, &c);
    if (!r) r = resolve_image_digest(cli, c, q, &a);
    if (r) return r;
    return *q->start
               ? build_warm_template(c, q, o, &a)
               : client_call_write(c, ORLOP__SANDBOX_METHOD__SANDBOX_TEMPLATE_CREATE, q, &a, &made);
}

static int parse_resource_options(const struct template_options *o,
                                  Orlop__SandboxTemplateRequest *q) {
    if (o->cpus && (quantity_cpus(o->cpus, &q->cpu_millis) < 0 || !q->cpu_millis))
        return args_error(&create_usage, "--cpus: invalid number '%s' (examples: 2, 0.5)", o->cpus);
    if (o->memory && (quantity_bytes(o->memory, &q->memory_bytes) < 0 || !q->memory_bytes))
        return args_error(&create_usage, "--memory: invalid size '%s' (examples: 512m, 4g)",
                          o->memory);
    if (o->disk && (quantity_bytes(o->disk, &q->disk_bytes) < 0 || !q->disk_bytes))
        return args_error(&create_usage, "--disk: invalid size '%s' (examples: 512m, 4g)", o->disk);
    return 0;
}

static int template_create(struct cli *cli, int argc, char **argv) {
    Orlop__SandboxTemplateRequest q = ORLOP__SANDBOX_TEMPLATE_REQUEST__INIT;
    struct template_options o = {.timeout_s = READY_TIMEOUT_S};
    auto_args struct args args = {0};
    bool shares = false;
    const struct opt opts[] = {
        {0, "image", "IMAGE", OPT_TEXT, &q.image,
         "the image (required); the SDK needs /bin/bash in it"},
        {0, "cpus", "N", OPT_TEXT, &o.cpus, "CPUs of each sandbox (default 1)"},
        {0, "memory", "SIZE", OPT_TEXT, &o.memory, "its memory (default 512m)"},
        {0, "disk", "SIZE", OPT_TEXT, &o.disk, "room for the files that it writes (default 2g)"},
        {'u', "user", "USER", OPT_TEXT, &q.user, "user of commands (default: user, else root)"},
        {0, "kernel", "NAME", OPT_TEXT, &q.kernel,
         "an installed guest kernel (default: the node's)"},
        {0, "start", "COMMAND", OPT_TEXT, &q.start, "a shell command to start; needs --ready"},
        {0, "ready", "COMMAND", OPT_TEXT, &o.ready,
         "with --start: succeeds once the memory should be kept"},
        {0, "timeout", "TIME", OPT_SECONDS, &o.timeout_s, "how long to wait for that (default 5m)"},
        {0, "share-memory", NULL, OPT_FLAG, &shares,
         "let its sandboxes and their forks share unchanged memory"},
        {0}};
    int r = args_parse(cli, &create_usage, opts, false, argc, argv, &args);
    if (r) return args_exit(r);
    if (!*q.image || !*args.operands[0])
        return args_error(&create_usage, "a name and --image are required");
    if (!*q.start != str_empty(o.ready))
        return args_error(&create_usage, "--start and --ready need each other");
    q.share_memory = shares;
    r = parse_resource_options(&o, &q);
    if (!r) r = create_template(cli, &q, args.operands[0], &o);
    if (!r) puts(args.operands[0]);
    return r;
}

/* --- ls and rm --- */

static json_t *show_name(json_t *value, const struct field_of *of) {
    return json_incref(json_string_length(value) ? value : json_object_get(of->row, "id"));
}

static json_t *show_cpus(json_t *value, const struct field_of *) {
    return need(json_sprintf("%g", (double) json_integer_value(value) / 1000));
}

static json_t *show_tags(json_t *value, const struct field_of *) {
    struct buf text;
    buf_init(&text, SIZE_MAX / 2);
    for (size_t i = 0; i < json_array_size(value); i++)
        buf_printf(&text, "%s%s", i ? "," : "", json_string_value(json_array_get(value, i)));
    json_t *joined = need(json_string(buf_str(&text)));
    buf_fini(&text);
    return joined;
}

static json_t *show_error(json_t *value, const struct field_of *of) {
    const json_t *warm_error = json_object_get(of->row, "warm_error");
    if (json_string_length(value) || !json_string_length(warm_error)) return json_incref(value);
    return need(json_sprintf("cannot warm it: %s", json_string_value(warm_error)));
}

static const struct field fields[] = {{"Name", "name", show_name, COLUMN, NULL},
                                      {"Tags", "tags", show_tags, COLUMN, NULL},
                                      {"ID", "id", NULL, COLUMN_NONE, NULL},
                                      {"Image", "image", NULL, COLUMN, NULL},
                                      {"CPUs", "cpu_millis", show_cpus, COLUMN, "CPUS"},
                                      {"Memory", "memory_bytes", rows_bytes, COLUMN, NULL},
                                      {"Disk", "disk_bytes", rows_bytes, COLUMN, NULL},
                                      {"Kernel", "kernel", NULL, COLUMN_NONE, NULL},
                                      {"Start", "start", NULL, COLUMN_NONE, NULL},
                                      {"Ready", "ready", NULL, COLUMN_NONE, NULL},
                                      {"Starts", "memory", NULL, COLUMN, NULL},
                                      {"Copies", "copies", NULL, COLUMN_NONE, NULL},
                                      {"Source", "source", NULL, COLUMN, "SNAPSHOT OF"},
                                      {"CreatedAt", "created_unix_ms", rows_age, COLUMN, "CREATED"},
                                      {"Error", "reason", show_error, COLUMN, NULL},
                                      {0}};

static int template_ls(struct cli *cli, int argc, char **argv) {
    const Orlop__SandboxTemplateRequest q = ORLOP__SANDBOX_TEMPLATE_REQUEST__INIT;
    const struct list_command list = {.usage = &ls_usage,
                                      .method = ORLOP__SANDBOX_METHOD__SANDBOX_TEMPLATE_LIST,
                                      .request = &q.base,
                                      .fields = fields};
    return list_run(cli, &list, argc, argv);
}

static int remove_and_print(void *, struct client *c, const char *name, struct arena *a) {
    int r = remove_template(c, name, a);
    if (!r) puts(name);
    return r;
}

static int template_rm(struct cli *cli, int argc, char **argv) {
    return each_run(cli, &rm_usage, NULL, remove_and_print, NULL, argc, argv);
}

static const struct cli_command subcommands[] = {{"create", "define a template", template_create},
                                                 {"ls", "list templates", template_ls},
                                                 {"rm", "remove templates", template_rm},
                                                 {0}};

int cmd_sandbox_template(struct cli *cli, int argc, char **argv) {
    static char name[] = "sandbox template";
    argv[0] = name; /* for the usage */
    return cli_group(cli, argc, argv, subcommands);
}

// SPDX-License-Identifier: Apache-2.0
/* orlop volumes: the volumes of an app. `orlop volume ls` lists all volumes. */
#include <stdio.h>
#include <stdlib.h>

#include "cli/client/client.h"
#include "cli/client/open.h"
#include "cli/core/args.h"
#include "cli/core/mode.h"
#include "cli/core/project.h"
#include "cli/output/render.h"
#include "cli/output/rows.h"
#include "proto/base/mem.h"
#include "proto/model/template.h"

static const struct usage usage = {
    .dry_run = true,
    .line = "volumes [OPTIONS] [SERVICE...]",
    .summary = "List the volumes of an app, or of all apps if there is no Compose file.",
    .max = -1,
};

struct volumes {
    char *app;
    struct rows rows;
    struct strv only; /* with service operands: pairs of volume name and service */
};

static bool is_mounted(const Orlop__Service *s, const char *key) {
    for (size_t i = 0; i < s->n_mounts; i++)
        if (s->mounts[i]->kind == ORLOP__MOUNT__KIND__VOLUME && str_eq(s->mounts[i]->source, key))
            return true;
    return false;
}

/* A template such as "data-{{.Task.Slot}}" matches several volumes. */
static bool selected_service_uses_volume(const struct volumes *q, const char *volume) {
    for (size_t i = 0; i < q->only.n; i += 2)
        if (template_gives_volume(q->only.v[i], q->only.v[i + 1], volume)) return true;
    return false;
}

static int add_volumes_of(struct volumes *q, const Orlop__App *app, const char *name) {
    const Orlop__Service *s = NULL;
    for (size_t i = 0; i < app->n_services; i++)
        if (str_eq(app->services[i]->name, name)) s = app->services[i];
    if (!s) return cli_fail(EXIT_NOT_FOUND, "app %s has no service %s", q->app, name);
    for (size_t i = 0; i < app->n_volumes; i++)
        if (is_mounted(s, app->volumes[i]->key)) {
            ensure(strv_add(&q->only, app->volumes[i]->name) == 0);
            ensure(strv_add(&q->only, name) == 0);
        }
    return 0;
}

static int collect_volumes_of_services(struct client *c, struct volumes *q,
                                       const struct args *services, struct arena *a) {
    Orlop__AppSpecAnswer *answer;
    Orlop__AppSpecRequest m = ORLOP__APP_SPEC_REQUEST__INIT;
    if (!services->n) return 0;
    if (!q->app) return args_error(&usage, "no app selected; specify one with -p");
    m.app = q->app;
    int r = client_call(c, ORLOP__METHOD__APP_SPEC, &m, a, &answer);
    for (int i = 0; i < services->n && !r; i++)
        r = add_volumes_of(q, answer->app, services->operands[i]);
    return r;
}

static int by_name(const void *a, const void *b) {
    return strcmp((*(Orlop__VolumeInfo *const *) a)->name, (*(Orlop__VolumeInfo *const *) b)->name);
}

/* With Docker's field names. */
static json_t *row(const Orlop__VolumeInfo *v) {
    struct buf labels;
    buf_init(&labels, 1 << 20);
    json_t *label = need(json_object());
    for (size_t i = 0; i < v->n_labels; i++) {
        const char *key = v->labels[i]->key, *value = v->labels[i]->value;
        buf_printf(&labels, "%s%s=%s", i ? "," : "", key, value);
        ensure(json_object_set_new(label, key, json_string(value)) == 0);
    }
    json_t *j = need(json_pack("{s:s, s:s, s:s, s:s, s:s, s:o}", "Driver", "local", "Name", v->name,
                               "Labels", buf_str(&labels), "Mountpoint", v->path, "Scope", "local",
                               "Label", label));
    buf_fini(&labels);
    return j;
}

static const struct field fields[] = {{"Driver", NULL, NULL, COLUMN, NULL},
                                      {"Name", NULL, NULL, COLUMN, "VOLUME NAME"},
                                      {"Labels", NULL, NULL, COLUMN_NONE, NULL},
                                      {"Label", NULL, NULL, COLUMN_NONE, NULL},
                                      {"Mountpoint", NULL, NULL, COLUMN_NONE, NULL},
                                      {"Scope", NULL, NULL, COLUMN_NONE, NULL},
                                      {0}};

static int print_volume_rows(const struct volumes *q, bool some, const Orlop__VolumeListAnswer *a) {
    json_t *rows = need(json_array());
    if (a->n_volumes) qsort(a->volumes, a->n_volumes, sizeof(void *), by_name);
    for (size_t i = 0; i < a->n_volumes; i++) {
        const Orlop__VolumeInfo *v = a->volumes[i];
        bool wanted = some     ? selected_service_uses_volume(q, v->name)
                      : q->app ? str_eq(v->app, q->app)
                               : *v->app != 0;
        if (wanted) ensure(json_array_append_new(rows, row(v)) == 0);
    }
    return rows_print(&q->rows, rows);
}

static int list_volumes(struct cli *cli, struct volumes *q, const struct args *services) {
    auto_client struct client *c = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__VolumeListAnswer *answer;
    Orlop__VolumeListRequest m = ORLOP__VOLUME_LIST_REQUEST__INIT;
    int r = client_open(cli, &c);
    if (!r) r = collect_volumes_of_services(c, q, services, &a);
    if (!r) r = client_call(c, ORLOP__METHOD__VOLUME_LIST, &m, &a, &answer);
    if (!r) r = print_volume_rows(q, services->n > 0, answer);
    return r;
}

int cmd_volumes(struct cli *cli, int argc, char **argv) {
    struct volumes q = {
        .rows = {.usage = &usage,
                 .fields = fields,
                 .json = mode_of(cli)->json_lines ? ROWS_DOCKER_LINES : ROWS_ARRAY}};
    bool quiet = false;
    auto_args struct args args = {0};
    const struct opt opts[] = {{'q', "quiet", NULL, OPT_FLAG, &quiet, "print only names"},
                               ROWS_FORMAT(&q.rows.format),
                               {0}};
    int r = args_parse(cli, &usage, opts, true, argc, argv, &args);
    if (r) return args_exit(r);
    if (quiet) q.rows.only = "Name";
    r = rows_check_format(&usage, q.rows.format);
    if (!r) r = project_app(cli, true, &q.app);
    if (!r) r = list_volumes(cli, &q, &args);
    strv_fini(&q.only);
    mem_free(q.app);
    return r;
}

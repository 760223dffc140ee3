// SPDX-License-Identifier: Apache-2.0
#include "app_history.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "cli/client/client.h"
#include "cli/client/open.h"
#include "cli/core/args.h"
#include "cli/core/duration.h"
#include "cli/core/project.h"
#include "cli/output/render.h"
#include "cli/output/rows.h"
#include "proto/base/mem.h"
#include "proto/model/revision.h"

enum { IMAGES_SHOWN = 3 };

static const struct usage history_usage = {
    .line = "app history [OPTIONS] [APP]",
    .summary = "List an app's retained revisions, newest first: when and by whom each was\n"
               "deployed, its new images, and its changes. 'orlop app diff' shows the details.",
    .max = 1};
static const struct usage diff_usage = {
    .line = "app diff [OPTIONS] [APP]",
    .summary = "Show the difference between two revisions. Environment values and command\n"
               "arguments are redacted by default; the contents of secrets and configs always.",
    .examples = "orlop app diff shop\n"
                "orlop app diff shop --from 3 --to 7",
    .max = 1};

/* --- history --------------------------------------------------------------------------------- */

static int get_history(struct client *c, char *app, struct arena *a, Orlop__AppHistory *ret) {
    Orlop__AppHistoryRequest q = ORLOP__APP_HISTORY_REQUEST__INIT;
    Orlop__AppHistory *response;
    q.app = app;
    const int r = client_call(c, ORLOP__HISTORY_METHOD__APP_HISTORY, &q, a, &response);
    if (!r) *ret = *response;
    return r;
}

static const Orlop__RevisionImage *image_of(const Orlop__RevisionInfo *m, const char *service) {
    for (size_t i = 0; m && i < m->n_images; i++)
        if (str_eq(m->images[i]->service, service)) return m->images[i];
    return NULL;
}

static bool uses_image(const Orlop__RevisionInfo *m, const Orlop__RevisionImage *image) {
    for (size_t i = 0; m && i < m->n_images; i++)
        if (str_eq(m->images[i]->image, image->image) &&
            str_eq(m->images[i]->digest, image->digest))
            return true;
    return false;
}

static bool is_pinned_by(const Orlop__RevisionInfo *m, const char *digest) {
    for (size_t i = 0; i < m->n_images; i++)
        if (str_eq(m->images[i]->digest, digest)) return true;
    return false;
}

/* Garbage collection never removes the newest revision's images. */
static bool is_superseded(const Orlop__AppHistory *h, const Orlop__RevisionImage *image) {
    return *image->digest && !is_pinned_by(h->revisions[0], image->digest);
}

static bool has_superseded_images(const Orlop__AppHistory *h) {
    for (size_t i = 0; i < h->n_revisions; i++)
        for (size_t k = 0; k < h->revisions[i]->n_images; k++)
            if (is_superseded(h, h->revisions[i]->images[k])) return true;
    return false;
}

/* The images of all nodes. NULL: they are not needed, a node did not respond, or the caller may not list them. */
static const Orlop__ImageListAnswer *
list_stored_images(struct client *c, const Orlop__AppHistory *h, struct arena *a) {
    Orlop__ImageListRequest q = ORLOP__IMAGE_LIST_REQUEST__INIT;
    Orlop__ImageListAnswer *response;
    struct err err = {0};
    if (!h->images_listed || !has_superseded_images(h)) return NULL;
    if (client_try(c, ORLOP__METHOD__IMAGE_LIST, &q, a, &response, &err) < 0) return NULL;
    return *response->left_out ? NULL : response;
}

static bool is_stored(const Orlop__ImageListAnswer *stored, const char *digest) {
    for (size_t i = 0; i < stored->n_images; i++)
        if (str_eq(stored->images[i]->digest, digest)) return true;
    return false;
}

static json_t *services_with_removed_images(const Orlop__AppHistory *h,
                                            const Orlop__RevisionInfo *m,
                                            const Orlop__ImageListAnswer *stored) {
    json_t *list = need(json_array());
    for (size_t i = 0; stored && i < m->n_images; i++)
        if (is_superseded(h, m->images[i]) && !is_stored(stored, m->images[i]->digest))
            ensure(json_array_append_new(list, json_string(m->images[i]->service)) == 0);
    return list;
}

/* The images that differ from BEFORE's. A tag that has moved is shown with the start of its digest. */
static json_t *changed_image_names(const Orlop__RevisionInfo *now,
                                   const Orlop__RevisionInfo *before) {
    auto_strv struct strv names = {0};
    json_t *list = need(json_array());
    for (size_t i = 0; i < now->n_images; i++) {
        const Orlop__RevisionImage *m = now->images[i], *old = image_of(before, m->service);
        bool same_tag = old && str_eq(old->image, m->image);
        if (old ? same_tag && str_eq(old->digest, m->digest) : uses_image(before, m)) continue;
        auto_free char *name =
            need(same_tag ? mem_printf("%s@%.19s", m->image, m->digest) : mem_strdup(m->image));
        if (strv_has(&names, name)) continue;
        ensure(strv_add(&names, name) == 0);
        ensure(json_array_append_new(list, json_string(name)) == 0);
    }
    return list;
}

static json_t *show_images(json_t *value, const struct field_of *) {
    size_t n = json_array_size(value);
    struct buf text;
    buf_init(&text, 64 << 10);
    for (size_t i = 0; i < n && i < IMAGES_SHOWN; i++)
        buf_printf(&text, "%s%s", i ? ", " : "", json_string_value(json_array_get(value, i)));
    if (n > IMAGES_SHOWN) buf_printf(&text, " and %zu more", n - IMAGES_SHOWN);
    json_t *shown = json_string(n ? buf_str(&text) : "-");
    buf_fini(&text);
    return shown;
}

/* In the form that `logs --since` accepts. */
static json_t *show_time(json_t *value, const struct field_of *) {
    char stamp[DURATION_STAMP_MAX];
    int64_t ms = json_integer_value(value);
    return ms ? json_sprintf("%.19sZ", duration_stamp(ms * 1000000, stamp))
              : json_string("unknown");
}

static json_t *format_deploy_result(json_t *value, const struct field_of *of) {
    size_t n = json_array_size(value);
    const char *cause = json_string_value(json_object_get(of->row, "cause"));
    const bool is_candidate = json_is_true(json_object_get(of->row, "candidate"));
    if (!n) return json_string(is_candidate ? "in progress" : "-");
    /* A revert's revision still has the rejected definitions, which do not run. */
    if (cause && str_eq(cause, "revert")) return json_string("reverted");
    if (json_array_size(json_object_get(of->row, "superseded"))) return json_string("superseded");
    return json_sprintf("%s%s failed", json_string_value(json_array_get(value, 0)),
                        n > 1 ? " and others" : "");
}

static json_t *show_result(json_t *value, const struct field_of *of) {
    json_auto_t *result = need(format_deploy_result(value, of));
    const char *text = json_string_value(result);
    if (!json_array_size(json_object_get(of->row, "images_removed"))) return json_incref(result);
    return str_eq(text, "-") ? json_string("images removed")
                             : json_sprintf("%s, images removed", text);
}

static json_t *show_commit(json_t *value, const struct field_of *) {
    const char *id = json_string_value(json_object_get(value, "id"));
    if (!id) return json_string("-");
    return json_sprintf("%.7s %s: %s", id, json_string_value(json_object_get(value, "author")),
                        json_string_value(json_object_get(value, "subject")));
}

static json_t *show_user(json_t *value, const struct field_of *) {
    return json_string_length(value) ? json_incref(value) : json_string("unknown");
}

static const struct field fields[] = {{"Revision", "revision", NULL, COLUMN, NULL},
                                      {"Time", "time_unix_ms", show_time, COLUMN, NULL},
                                      {"User", "user", show_user, COLUMN, NULL},
                                      {"Services", "services", NULL, COLUMN, NULL},
                                      {"NewImages", "new_images", show_images, COLUMN, NULL},
                                      {"Result", "failed", show_result, COLUMN, NULL},
                                      {"Changes", "changes", NULL, COLUMN, NULL},
                                      {"Commit", "commit", show_commit, COLUMN_OF_SEVERAL, NULL},
                                      {0}};

static json_t *history_rows(const Orlop__AppHistory *h, const Orlop__ImageListAnswer *stored) {
    json_t *all = need(json_array());
    for (size_t i = 0; i < h->n_revisions; i++) {
        const Orlop__RevisionInfo *m = h->revisions[i];
        const Orlop__RevisionInfo *before = i + 1 < h->n_revisions ? h->revisions[i + 1] : NULL;
        json_t *row = need(render_json_of(&m->base));
        ensure(json_object_set_new(row, "services", json_integer((json_int_t) m->n_images)) == 0);
        ensure(json_object_set_new(row, "new_images", changed_image_names(m, before)) == 0);
        ensure(json_object_set_new(row, "images_removed",
                                   services_with_removed_images(h, m, stored)) == 0);
        ensure(json_array_append_new(all, row) == 0);
    }
    return all;
}

int app_history(struct cli *cli, int argc, char **argv) {
    struct rows rows = {.usage = &history_usage, .fields = fields};
    bool quiet = false;
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {'q', "quiet", NULL, OPT_FLAG, &quiet, "print only revision numbers"},
        ROWS_FORMAT(&rows.format),
        {0}};
    int r = args_parse(cli, &history_usage, opts, true, argc, argv, &args);
    if (r) return args_exit(r);
    auto_free char *app = args.n ? need(mem_strdup(args.operands[0])) : NULL;
    auto_client struct client *c = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__AppHistory history = ORLOP__APP_HISTORY__INIT;
    if (quiet) rows.only = "Revision";
    r = rows_check_format(&history_usage, rows.format);
    if (!r && !app) r = project_app(cli, false, &app);
    if (!r) r = client_open(cli, &c);
    if (!r) r = get_history(c, app, &a, &history);
    for (size_t i = 0; i < history.n_revisions; i++) rows.several |= !!history.revisions[i]->commit;
    if (r) return r;

    const Orlop__ImageListAnswer *stored = quiet ? NULL : list_stored_images(c, &history, &a);
    return rows_print(&rows, history_rows(&history, stored));
}

/* --- diff ------------------------------------------------------------------------------------ */

static void print_change(char sign, const char *path, const char *value) {
    printf("%c %s: %s\n", sign, render_printable(path), render_printable(value));
}

static void print_diff(const Orlop__AppDiff *d) {
    printf("--- revision %" PRIu64 "\n+++ revision %" PRIu64 "\n", d->from, d->to);
    for (size_t i = 0; i < d->n_changes; i++) {
        const Orlop__AppChange *m = d->changes[i];
        if (!str_eq(m->kind, "added"))
            print_change('-', m->path, m->redacted ? "(redacted)" : m->before);
        if (!str_eq(m->kind, "removed"))
            print_change('+', m->path, m->redacted ? "(redacted)" : m->after);
    }
    if (d->truncated)
        fprintf(stderr, "orlop: only the first %zu changes are shown\n", d->n_changes);
}

int app_diff(struct cli *cli, int argc, char **argv) {
    uint32_t from = 0, to = 0;
    bool values = false, json = false;
    const char *format = NULL;
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {0, "from", "REVISION", OPT_NUMBER, &from, "old revision (default: the one before --to)"},
        {0, "to", "REVISION", OPT_NUMBER, &to, "new revision (default: the newest)"},
        {0, "show-values", NULL, OPT_FLAG, &values,
         "show environment values and arguments, except to viewers"},
        {0, "format", "text|json", OPT_TEXT, &format, "output format"},
        {0}};
    int r = args_parse(cli, &diff_usage, opts, true, argc, argv, &args);
    if (r) return args_exit(r);
    json = format && str_eq(format, "json");
    if (format && !json && !str_eq(format, "text"))
        return args_error(&diff_usage, "--format: '%s' is neither text nor json", format);
    auto_free char *app = args.n ? need(mem_strdup(args.operands[0])) : NULL;
    auto_client struct client *c = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__AppDiffRequest q = ORLOP__APP_DIFF_REQUEST__INIT;
    Orlop__AppDiff *response;
    if (!app) r = project_app(cli, false, &app);
    if (!r) r = client_open(cli, &c);
    if (r) return r;
    q.app = app;
    q.from = from;
    q.to = to;
    q.show_values = values;
    r = client_call(c, ORLOP__HISTORY_METHOD__APP_DIFF, &q, &a, &response);
    if (r) return r;
    if (json) return render_json(render_json_of(&response->base));
    print_diff(response);
    return 0;
}

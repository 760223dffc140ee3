// SPDX-License-Identifier: Apache-2.0
#include "image_store.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cli/client/client.h"
#include "cli/client/open.h"
#include "cli/commands/subcommand.h"
#include "cli/core/args.h"
#include "cli/core/atomic_file.h"
#include "cli/core/duration.h"
#include "cli/core/local_node.h"
#include "cli/images/image_filter.h"
#include "cli/images/image_import.h"
#include "cli/images/image_pull.h"
#include "cli/output/render.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/timestamp.h"

/* ---- load, save ---- */

static const struct usage load_usage = {
    .line = "image load [OPTIONS]",
    .summary = "Load images from an archive written by 'orlop image save' or 'docker save'."};
static const struct usage save_usage = {
    .line = "image save [OPTIONS] IMAGE...",
    .summary = "Save images and their tags to a tar archive for 'load' or 'docker load'.",
    .min = 1,
    .max = -1};

int cmd_image_load(struct cli *cli, int argc, char **argv) {
    const char *input = "-";
    bool quiet = false;
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {'i', "input", "FILE", OPT_TEXT, &input, "read from this file instead of stdin"},
        {'q', "quiet", NULL, OPT_FLAG, &quiet, NULL},
        {0}};
    int r = args_parse(cli, &load_usage, opts, false, argc, argv, &args);
    if (r) return args_exit(r);
    auto_client struct client *c = NULL;
    auto_free char *source = need(mem_strdup(input));
    if (str_eq(input, "-") && isatty(STDIN_FILENO))
        r = args_error(&load_usage, "the standard input is a terminal: use --input FILE");
    if (!r) r = client_open(cli, &c);
    if (!r) r = image_import_run(c, source, NULL, IMPORT_PRINT_LOADED);
    return r;
}

static int write_archive_chunk(void *ctx, const uint8_t *body, size_t len) {
    return fd_write_all(*(const int *) ctx, body, len);
}

/* Warns about missing platforms, in case the archive is meant for another architecture. */
static void warn_of_missing_platforms(struct client *c, const Orlop__ImageSaveRequest *saved) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    for (size_t i = 0; i < saved->n_names; i++) {
        Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
        Orlop__ImageInfo *answer;
        q.name = saved->names[i];
        if (client_try(c, ORLOP__METHOD__IMAGE_INSPECT, &q, &a, &answer, NULL) == 0)
            image_warn_missing_platforms(q.name, answer, "saved");
    }
}

/* PATH NULL: to the standard output. */
static int save_to(struct client *c, const Orlop__ImageSaveRequest *q, const char *path) {
    struct err err = {0};
    struct atomic_file f = {.fd = STDOUT_FILENO};
    int r = path ? atomic_file_open(&f, path, 0666, &err) : 0;
    if (r < 0) return cli_fail(EXIT_FAILED, "%s", err.text);
    client_catch_interrupt(c); /* so that Ctrl-C removes the partial file */
    r = client_stream(c, ORLOP__METHOD__IMAGE_SAVE, &q->base, write_archive_chunk, &f.fd, &err);
    if (path) r = atomic_file_end(&f, r, &err);
    if (client_interrupted(c)) return EXIT_INTERRUPTED;
    return r < 0 ? cli_fail(cli_exit_of(r), "%s", *err.text ? err.text : err_text(r)) : 0;
}

int cmd_image_save(struct cli *cli, int argc, char **argv) {
    const char *output = NULL;
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {'o', "output", "FILE", OPT_TEXT, &output, "write to this file instead of stdout"}, {0}};
    int r = args_parse(cli, &save_usage, opts, false, argc, argv, &args);
    if (r) return args_exit(r);
    Orlop__ImageSaveRequest q = ORLOP__IMAGE_SAVE_REQUEST__INIT;
    q.names = args.operands;
    q.n_names = (size_t) args.n;
    auto_client struct client *c = NULL;
    if (!output && isatty(STDOUT_FILENO))
        r = args_error(&save_usage, "the standard output is a terminal: use --output FILE");
    if (!r) r = client_open(cli, &c);
    if (!r) r = save_to(c, &q, output);
    if (!r) warn_of_missing_platforms(c, &q);
    return r;
}

/* ---- tag ---- */

static const struct usage tag_usage = {
    .line = "image tag IMAGE NAME", .summary = "Add a tag to IMAGE.", .min = 2, .max = 2};

int cmd_image_tag(struct cli *cli, int argc, char **argv) {
    auto_args struct args args = {0};
    const struct opt opts[] = {{0}};
    int r = args_parse(cli, &tag_usage, opts, false, argc, argv, &args);
    if (r) return args_exit(r);
    Orlop__ImageTagRequest q = ORLOP__IMAGE_TAG_REQUEST__INIT;
    q.name = args.operands[0];
    q.to = args.operands[1];
    auto_client struct client *c = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__ImageTagAnswer *answer;
    r = client_open(cli, &c);
    if (!r) r = client_call(c, ORLOP__METHOD__IMAGE_TAG, &q, &a, &answer);
    return r;
}

/* ---- history ---- */

static const struct usage history_usage = {.line = "image history [OPTIONS] IMAGE",
                                           .summary =
                                               "Show an image's build history, newest first.",
                                           .min = 1,
                                           .max = 1};

enum { STEP_SHOWN = 45 };

static int64_t parse_timestamp_ms(const char *text) {
    int64_t ms;
    return timestamp_parse_ms(text, &ms) == 0 ? ms : 0;
}

static json_t *format_history_command(json_t *value, const struct field_of *of) {
    static const char metadata_prefix[] = "/bin/sh -c #(nop) ";
    const char *text = json_string_value(value);
    size_t n = strlen(text);
    if (str_starts(text, metadata_prefix)) {
        text += sizeof metadata_prefix - 1;
        n -= sizeof metadata_prefix - 1;
    }
    if (of->whole || n <= STEP_SHOWN) return need(json_string(text));
    for (n = STEP_SHOWN - 3; (text[n] & 0xc0) == 0x80;) n--; /* keeps UTF-8 characters whole */
    return need(json_pack("s#+", text, (int) n, "..."));
}

static const struct field history_fields[] = {
    {"CreatedSince", "created_unix_ms", rows_age, COLUMN, "CREATED"},
    {"CreatedAt", "created_unix_ms", rows_time, COLUMN_NONE, NULL},
    {"CreatedBy", "created_by", format_history_command, COLUMN, NULL},
    {"Comment", "comment", NULL, COLUMN, NULL},
    {0}};

static const char *json_string_or_empty(const json_t *step, const char *key) {
    const char *text = json_string_value(json_object_get(step, key));
    return text ? text : "";
}

static int print_history(const struct rows *rows, const Orlop__ImageInfo *m) {
    json_auto_t *config = json_loads(m->config_json, 0, NULL);
    json_t *steps = json_object_get(config, "history"), *list = need(json_array());
    for (size_t i = json_array_size(steps); i-- > 0;) {
        const json_t *step = json_array_get(steps, i);
        json_t *row =
            json_pack("{s:I, s:s, s:s}", "created_unix_ms",
                      (json_int_t) parse_timestamp_ms(json_string_or_empty(step, "created")),
                      "created_by", json_string_or_empty(step, "created_by"), "comment",
                      json_string_or_empty(step, "comment"));
        ensure(json_array_append_new(list, row) == 0);
    }
    return rows_print(rows, list);
}

static int history_one(void *ctx, struct client *c, const char *name, struct arena *a) {
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    q.name = name;
    Orlop__ImageInfo *answer;
    int r = rows_check_format(&history_usage, ((const struct rows *) ctx)->format);
    if (!r) r = client_call(c, ORLOP__METHOD__IMAGE_INSPECT, &q, a, &answer);
    return r ? r : print_history(ctx, answer);
}

int cmd_image_history(struct cli *cli, int argc, char **argv) {
    struct rows rows = {.usage = &history_usage, .fields = history_fields};
    const struct opt opts[] = {
        {0, "no-trunc", NULL, OPT_FLAG, &rows.whole, "do not truncate commands"},
        ROWS_FORMAT(&rows.format),
        {0}};
    return each_run(cli, &history_usage, opts, history_one, &rows, argc, argv);
}

/* ---- prune ---- */

static const struct usage prune_usage = {
    .line = "image prune [OPTIONS]",
    .summary = "Remove untagged images that no container or app revision uses. With --all,\n"
               "remove unused tagged images too."};

struct prune {
    bool all, force, builds, quiet;
    const char *unused;
    struct strv filters;
};

static int prune_builds(struct cli *cli, uint64_t *freed) {
    int r = cli_paths(cli);
    return r ? r : local_node_prune_builds(&cli->paths, freed);
}

/* Protects the images that the filters do not match. An image that is added after the listing
 * counts as recently used. */
static int keep_unmatched_images(struct client *c, const struct strv *filters, struct arena *a,
                                 Orlop__ImagePruneRequest *q) {
    Orlop__ImageListRequest request = ORLOP__IMAGE_LIST_REQUEST__INIT;
    Orlop__ImageListAnswer *answer;
    int64_t began_ms = clock_mono_ms();
    int r = client_call(c, ORLOP__METHOD__IMAGE_LIST, &request, a, &answer);
    if (r) return r;
    Orlop__ImageListAnswer *list = answer, meant = *list;
    meant.images = need(arena_alloc(a, (list->n_images + 1) * sizeof *meant.images));
    if (list->n_images) memcpy(meant.images, list->images, list->n_images * sizeof *meant.images);
    r = image_filter_apply(filters, clock_unix_ms(), &meant);
    image_filter_fill_prune_request(&meant, a, q);
    uint64_t since_ms = (uint64_t) (clock_mono_ms() - began_ms);
    if (q->unused_ms < since_ms) q->unused_ms = since_ms;
    return r;
}

static int prune_images(struct cli *cli, const struct prune *p, uint64_t unused_ms,
                        uint64_t *freed) {
    Orlop__ImagePruneRequest q = ORLOP__IMAGE_PRUNE_REQUEST__INIT;
    q.all = p->all;
    q.unused_ms = unused_ms;
    auto_client struct client *c = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    const Orlop__ImageRemoveAnswer *done;
    int r = client_open(cli, &c);
    if (!r && p->filters.n) r = keep_unmatched_images(c, &p->filters, &a, &q);
    if (!r) r = client_call(c, ORLOP__METHOD__IMAGE_PRUNE, &q, &a, &done);
    if (!r) {
        for (size_t i = 0; i < done->n_untagged && !p->quiet; i++)
            printf("untagged %s\n", render_printable(done->untagged[i]));
        for (size_t i = 0; i < done->n_deleted && !p->quiet; i++)
            printf("deleted %s\n", render_printable(done->deleted[i]));
        *freed = done->freed_bytes;
    }
    return r;
}

static int prune(struct cli *cli, const struct prune *p) {
    int64_t unused_ns = 0;
    uint64_t freed = 0;
    char text[RENDER_BYTES_MAX];
    int r = image_filter_check(&prune_usage, &p->filters, true);
    if (r) return r;
    if (p->unused && duration_parse(p->unused, &unused_ns) < 0)
        return args_error(&prune_usage, "--unused: invalid duration '%s'", p->unused);
    if (p->unused && !p->unused[strspn(p->unused, "0123456789")])
        fprintf(stderr, "orlop: --unused %s is %s seconds: %sd would be days\n", p->unused,
                p->unused, p->unused);
    if (p->builds && p->filters.n)
        return args_error(&prune_usage, "--filter is for images, not for --builds");
    const char *what = p->builds ? "the build cache"
                       : p->all  ? "all unused images"
                                 : "all unused untagged images";
    if (!p->force && !subcommand_confirm(what)) return EXIT_OK;
    r = p->builds ? prune_builds(cli, &freed)
                  : prune_images(cli, p, (uint64_t) (unused_ns / 1000000), &freed);
    if (!r) printf("freed %s\n", render_bytes(freed, text));
    return r;
}

int image_prune_replaced(struct cli *cli) {
    const struct prune unnamed = {.quiet = true};
    uint64_t freed;
    return prune_images(cli, &unnamed, 0, &freed);
}

int cmd_image_prune(struct cli *cli, int argc, char **argv) {
    struct prune p = {0};
    struct args args;
    const struct opt opts[] = {
        {'a', "all", NULL, OPT_FLAG, &p.all, "also remove unused tagged images"},
        {0, "builds", NULL, OPT_FLAG, &p.builds, "remove this machine's build cache instead"},
        {0, "unused", "TIME", OPT_TEXT, &p.unused,
         "only images unused for this long, such as 72h or 30d"},
        {'f', "force", NULL, OPT_FLAG, &p.force, "do not prompt for confirmation"},
        {0, "filter", "KEY=VALUE", OPT_LIST, &p.filters,
         "filter by creation time (until=24h), label=KEY[=VALUE] or label!=..."},
        {0}};
    int r = args_parse(cli, &prune_usage, opts, false, argc, argv, &args);
    if (!r) mem_free(args.operands);
    if (!r) r = prune(cli, &p);
    strv_fini(&p.filters);
    return args_exit(r);
}

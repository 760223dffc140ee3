// SPDX-License-Identifier: Apache-2.0
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "cli/client/client.h"
#include "cli/client/open.h"
#include "cli/commands/subcommand.h"
#include "cli/core/args.h"
#include "cli/docker/image.h"
#include "cli/images/image_filter.h"
#include "cli/images/image_import.h"
#include "cli/output/go_template.h"
#include "cli/output/render.h"
#include "image_store.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

static const struct usage ls_usage = {
    .line = "image ls [OPTIONS]",
    .summary = "List the images on all nodes. --filter accepts dangling=true, reference=PATTERN,\n"
               "label=KEY[=VALUE], before=IMAGE, since=IMAGE and until=TIME."};
static const struct usage import_usage = {
    .line = "image import [OPTIONS] FILE|DIR|- [NAME]",
    .summary = "Import an OCI layout (directory or tar), a 'docker save' archive, or a root file\n"
               "system (directory or tar). '-' reads a tar archive from stdin. NAME defaults to\n"
               "the name in the archive.",
    .examples = "docker save web | orlop image import -\n"
                "orlop image import rootfs.tar base",
    .min = 1,
    .max = 2};
static const struct usage inspect_usage = {
    .line = "image inspect [OPTIONS] IMAGE...",
    .summary = "Show image details as JSON, or through a template with Docker's field names.",
    .min = 1,
    .max = -1};
static const struct usage rm_usage = {
    .line = "image rm [OPTIONS] IMAGE...",
    .summary = "Remove images. An image that a container uses cannot be removed. One that only\n"
               "jobs, services or snapshots need loses its tag, and keeps its files.",
    .min = 1,
    .max = -1};

enum { DIGEST_SHOWN = 19 }; /* "sha256:" and twelve digits */

/* It is a node's word, and may be cut within a character. */
static json_t *digest(json_t *value, const struct field_of *of) {
    auto_free char *text =
        need(mem_printf("%.*s", of->whole ? INT_MAX : DIGEST_SHOWN, json_string_value(value)));
    return need(json_string(render_printable(text)));
}

/* A node's word, too, and each name of the image repeats it. */
static json_t *architecture(json_t *value, const struct field_of *of) {
    enum { SHOWN = 32 };
    auto_free char *text = need(mem_printf("%.*s", SHOWN, json_string_value(value)));
    (void) of;
    return need(json_string(render_printable(text)));
}

/* "nginx:1.27" in its two parts; a port of a registry has a colon, too. */
static json_t *repository(json_t *value, const struct field_of *of) {
    const char *name = json_string_value(value), *tag = strrchr(name, ':');
    (void) of;
    return need(tag && !strchr(tag, '/') ? json_stringn(name, (size_t) (tag - name))
                                         : json_string(name));
}

static json_t *tag(json_t *value, const struct field_of *of) {
    const char *name = json_string_value(value), *colon = strrchr(name, ':');
    (void) of;
    return need(json_string(colon && !strchr(colon, '/') ? colon + 1 : "<none>"));
}

static const struct field fields[] = {
    {"Name", "name", NULL, COLUMN, "IMAGE"},
    {"Repository", "name", repository, COLUMN_NONE, NULL},
    {"Tag", "name", tag, COLUMN_NONE, NULL},
    {"ID", "digest", digest, COLUMN, "DIGEST"},
    {"Digest", "digest", NULL, COLUMN_NONE, NULL},
    {"Size", "size_bytes", rows_bytes, COLUMN, NULL},
    {"Arch", "arch", architecture, COLUMN, NULL},
    {"InUse", "in_use", rows_format_yes_no, COLUMN, NULL},
    {"CreatedAt", "created_unix_ms", rows_time, COLUMN_NONE, NULL},
    {"CreatedSince", "created_unix_ms", rows_age, COLUMN, "CREATED"},
    {0}};

/* How many names of each image are shown. A row takes kilobytes, and a node may say a million names. */
static size_t names_shown(const json_t *list) {
    enum { NAMES_MAX = 65536 };
    const json_t *image;
    size_t i, n = 0;
    json_array_foreach(list, i, image) n += json_array_size(json_object_get(image, "names"));
    if (n <= NAMES_MAX) return SIZE_MAX;
    render_message("orlop: list truncated: the images have %zu names; --format json shows all", n);
    return NAMES_MAX / json_array_size(list) + 1;
}

/* To people each name of an image is a row. */
static json_t *spread(json_t *list) {
    json_t *all = need(json_array()), *image, *name;
    size_t i, k, most = names_shown(list);
    json_array_foreach(list, i, image) {
        json_t *names = json_object_get(image, "names");
        if (!json_array_size(names))
            ensure(json_array_append_new(names, json_string("<none>")) == 0);
        json_array_foreach(names, k, name) {
            if (k == most) break;
            json_t *one = need(json_copy(image));
            ensure(json_object_set(one, "name", name) == 0);
            ensure(json_array_append_new(all, one) == 0);
        }
    }
    json_decref(list);
    return all;
}

static int filter(const struct usage *u, const struct strv *texts, void *answer) {
    return answer ? image_filter_apply(texts, clock_unix_ms(), answer)
                  : image_filter_check(u, texts, false);
}

static int image_ls(struct cli *cli, int argc, char **argv) {
    Orlop__Empty q = ORLOP__EMPTY__INIT;
    const struct list_command verb = {
        .usage = &ls_usage,
        .method = ORLOP__METHOD__IMAGE_LIST,
        .request = &q.base,
        .fields = fields,
        .key = "Digest",
        .spread = spread,
        .filter = filter,
        .filter_words = "KEY=VALUE",
        .all = "ignored: there are no intermediate images",
    };
    return list_run(cli, &verb, argc, argv);
}

static int image_import(struct cli *cli, int argc, char **argv) {
    auto_args struct args args = {0};
    bool quiet = false;
    const struct opt opts[] = {{'q', "quiet", NULL, OPT_FLAG, &quiet, "only the digest"}, {0}};
    int r = args_parse(cli, &import_usage, opts, false, argc, argv, &args);
    if (r) return args_exit(r);
    auto_client struct client *c = NULL;
    r = client_open(cli, &c);
    if (!r)
        r = image_import_run(c, args.operands[0], args.n > 1 ? args.operands[1] : NULL,
                             quiet ? IMPORT_PRINT_DIGEST : IMPORT_PRINT_ALL);
    return r;
}

static int print_template(const char *template, const Orlop__ImageInfo *m) {
    struct err err = {0};
    struct buf out;
    json_auto_t *image = docker_image_inspect(m);
    buf_init(&out, GO_TEMPLATE_OUT_MAX);
    int r = go_template_run(template, image, &out, &err);
    if (r < 0)
        r = cli_fail(EXIT_USAGE, "--format: %s", err.text);
    else
        puts(buf_str(&out));
    buf_fini(&out);
    return r;
}

static int inspect_one(void *ctx, struct client *c, const char *name, struct arena *a) {
    const char *const *format = ctx;
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    q.name = name;
    Orlop__ImageInfo *answer;
    int r = client_call(c, ORLOP__METHOD__IMAGE_INSPECT, &q, a, &answer);
    if (r) return r;
    if (*format && !rows_is_json(*format)) return print_template(*format, answer);
    json_t *j = render_json_of(&answer->base);
    json_t *config = json_loads(answer->config_json, 0, NULL);
    if (config) ensure(json_object_set_new(j, "config", config) == 0);
    (void) json_object_del(j, "config_json"); /* -1: it was not there */
    (void) json_object_del(j, "manifest");    /* empty: the scheduler keeps it */
    return render_json(j);
}

static int image_inspect(struct cli *cli, int argc, char **argv) {
    const char *format = NULL;
    const struct opt opts[] = {{'f', "format", "json|TEMPLATE", OPT_TEXT, &format,
                                "Go template, such as '{{.Id}} {{.Config.Labels}}'"},
                               {0}};
    return each_run(cli, &inspect_usage, opts, inspect_one, &format, argc, argv);
}

static int remove_one(void *ctx, struct client *c, const char *name, struct arena *a) {
    const bool *force = ctx;
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    q.name = name;
    q.force = *force;
    const Orlop__ImageRemoveAnswer *done;
    char freed[RENDER_BYTES_MAX];
    int r = client_call(c, ORLOP__METHOD__IMAGE_REMOVE, &q, a, &done);
    if (r) return r;
    for (size_t i = 0; i < done->n_untagged; i++)
        printf("untagged %s\n", render_printable(done->untagged[i]));
    for (size_t i = 0; i < done->n_deleted; i++)
        printf("deleted %s\n", render_printable(done->deleted[i]));
    if (done->kept && *force)
        render_message("%s is not deleted: a container, service or snapshot needs it", name);
    else if (done->kept)
        render_message(
            "%s is not deleted: an earlier revision or a stopped app needs it; --force deletes it",
            name);
    if (done->freed_bytes) printf("freed %s\n", render_bytes(done->freed_bytes, freed));
    return 0;
}

static int image_rm(struct cli *cli, int argc, char **argv) {
    bool force = false;
    const struct opt opts[] = {{'f', "force", NULL, OPT_FLAG, &force,
                                "untag an image in use; by ID, delete an earlier revision's"},
                               {0}};
    return each_run(cli, &rm_usage, opts, remove_one, &force, argc, argv);
}

static const struct cli_command verbs[] = {
    {"ls", "list the images", image_ls},
    {"build", "build an image from a Dockerfile", cmd_build},
    {"pull", "pull images from a registry", cmd_pull},
    {"push", "push images to a registry", cmd_push},
    {"import", "import an image from an archive or directory", image_import},
    {"load", "load an archive written by 'save' or 'docker save'", cmd_image_load},
    {"save", "save images to a tar archive", cmd_image_save},
    {"tag", "tag an image", cmd_image_tag},
    {"inspect", "show image details", image_inspect},
    {"history", "show an image's build history", cmd_image_history},
    {"outdated", "list services whose tag has moved in its registry", cmd_image_outdated},
    {"rm", "remove images", image_rm},
    {"prune", "remove unused images", cmd_image_prune},
    {0}};

int cmd_image(struct cli *cli, int argc, char **argv) {
    return cli_group(cli, argc, argv, verbs);
}

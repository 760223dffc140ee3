// SPDX-License-Identifier: Apache-2.0
/* orlop images: the images of an app's containers. `orlop image ls` lists all stored images. */
#include <errno.h>
#include <stdio.h>

#include "cli/client/client.h"
#include "cli/client/open.h"
#include "cli/core/args.h"
#include "cli/core/project.h"
#include "cli/operations/containers/containers.h"
#include "cli/output/render.h"
#include "cli/output/rows.h"
#include "proto/base/image_name.h"
#include "proto/base/mem.h"

static const struct usage usage = {
    .dry_run = true,
    .line = "images [OPTIONS] [SERVICE|CONTAINER...]",
    .summary = "List the images of an app's containers, or of all apps if there is no Compose\n"
               "file. 'orlop image ls' lists all stored images.",
    .max = -1,
};

enum { ID_SHOWN = 12 };

struct image {
    const char *container, *id; /* hex; "" = not known yet */
    char *repository, *tag;
    uint64_t bytes; /* 0: no node has the image */
};

static void split_repository_and_tag(struct image *m, const char *text) {
    struct err err = {0};
    char hex[IMAGE_HEX_MAX], *full = NULL;
    if (image_name_parse(text, &full, hex, &err) < 0) full = need(mem_strdup(text));
    const char *name = image_name_short(full), *tag = strrchr(name, ':');
    size_t len = tag && !strchr(tag, '/') ? (size_t) (tag - name) : strlen(name);
    m->repository = need(mem_strndup(name, len));
    m->tag = need(mem_strdup(name[len] ? name + len + 1 : "<none>"));
    mem_free(full);
}

static struct image image_of(const Orlop__TaskInfo *t, const Orlop__ImageListAnswer *all) {
    const char *colon = strchr(t->image_digest, ':');
    struct image m = {.container = t->name, .id = colon ? colon + 1 : t->image_digest};
    split_repository_and_tag(&m, t->image);
    for (size_t i = 0; i < all->n_images; i++)
        if (str_eq(all->images[i]->digest, t->image_digest)) m.bytes = all->images[i]->size_bytes;
    return m;
}

static json_t *short_id(json_t *value, const struct field_of *) {
    return need(json_sprintf("%.*s", ID_SHOWN, json_string_value(value)));
}

static json_t *show_size(json_t *value, const struct field_of *) {
    char text[RENDER_BYTES_MAX];
    uint64_t n = (uint64_t) json_integer_value(value);
    return need(json_string(n ? render_si(n, text) : "-"));
}

static const struct field fields[] = {{"ContainerName", NULL, NULL, COLUMN, "CONTAINER"},
                                      {"Repository", NULL, NULL, COLUMN, NULL},
                                      {"Tag", NULL, NULL, COLUMN, NULL},
                                      {"ID", NULL, short_id, COLUMN, "IMAGE ID"},
                                      {"Digest", "ID", NULL, COLUMN_NONE, NULL},
                                      {"Size", NULL, show_size, COLUMN, NULL},
                                      {0}};

struct images {
    struct rows rows;
    struct containers_query of;
};

static int print_image_rows(const struct images *q, const Orlop__TaskListAnswer *tasks,
                            const Orlop__ImageListAnswer *all) {
    json_t *list = need(json_array());
    for (size_t i = 0; i < tasks->n_tasks; i++) {
        struct image m = image_of(tasks->tasks[i], all);
        json_t *j =
            json_pack("{s:s, s:s, s:s, s:s, s:I}", "ID", m.id, "ContainerName", m.container,
                      "Repository", m.repository, "Tag", m.tag, "Size", (json_int_t) m.bytes);
        ensure(json_array_append_new(list, j) == 0);
        mem_free(m.repository);
        mem_free(m.tag);
    }
    return rows_print(&q->rows, list);
}

static int list_images(struct cli *cli, const struct images *q) {
    auto_client struct client *c = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    static Orlop__ImageListAnswer none = ORLOP__IMAGE_LIST_ANSWER__INIT;
    Orlop__ImageListAnswer *all = &none;
    struct err err = {0};
    Orlop__TaskListAnswer *tasks;
    Orlop__ImageListRequest request = ORLOP__IMAGE_LIST_REQUEST__INIT;
    int r = client_open(cli, &c);
    if (!r) r = containers_list(c, &q->of, &a, &tasks);
    int e = r ? 0 : client_try(c, ORLOP__METHOD__IMAGE_LIST, &request, &a, &all, &err);
    if (e == -EPERM) all = &none; /* tenants cannot list the nodes' images */
    if (e < 0 && e != -EPERM) r = cli_fail(cli_exit_of(e), "%s", err.text);
    if (!r) r = print_image_rows(q, tasks, all);
    return r;
}

int cmd_images(struct cli *cli, int argc, char **argv) {
    struct images q = {.rows = {.usage = &usage, .fields = fields}, .of = {.all = true}};
    bool quiet = false;
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {'q', "quiet", NULL, OPT_FLAG, &quiet, "print only IDs"}, ROWS_FORMAT(&q.rows.format), {0}};
    int r = args_parse(cli, &usage, opts, true, argc, argv, &args);
    if (r) return args_exit(r);
    q.of.names = &args;
    if (quiet) q.rows.only = "Digest";
    r = rows_check_format(&usage, q.rows.format);
    auto_free char *app = NULL;
    if (!r) r = project_app(cli, true, &app);
    q.of.app = app;
    if (!r) r = list_images(cli, &q);
    return r;
}

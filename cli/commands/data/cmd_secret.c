// SPDX-License-Identifier: Apache-2.0
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>

#include "cli/client/client.h"
#include "cli/client/open.h"
#include "cli/commands/subcommand.h"
#include "cli/core/args.h"
#include "cli/output/inspect_print.h"
#include "cli/output/render.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/validate/check.h"

static const struct usage create_usage = {
    .line = "secret create [OPTIONS] NAME [FILE|-]",
    .summary = "Create a secret from FILE or stdin, for apps that declare it with\n"
               "`external: true`. Its content cannot be displayed or changed afterwards.",
    .examples = "orlop secret create db_password ./password.txt",
    .min = 1,
    .max = 2};
static const struct usage ls_usage = {.line = "secret ls [OPTIONS]",
                                      .summary = "List external secrets and configs."};
static const struct usage inspect_usage = {.line = "secret inspect [OPTIONS] NAME...",
                                           .summary =
                                               "Show the metadata of secrets and configs as JSON.",
                                           .min = 1,
                                           .max = -1};
static const struct usage rm_usage = {
    .line = "secret rm [OPTIONS] NAME...",
    .summary = "Remove secrets. A secret that an app uses cannot be removed.",
    .min = 1,
    .max = -1};

static int read_content(const char *path, char **ret, size_t *ret_len) {
    bool in = !path || strcmp(path, "-") == 0;
    int r = fd_read_file(AT_FDCWD, in ? "/dev/stdin" : path, CHECK_CONTENT_BYTES, ret, ret_len);
    if (r == -EFBIG)
        return cli_fail(EXIT_USAGE, "a secret can be at most %d KiB", CHECK_CONTENT_BYTES >> 10);
    if (r < 0)
        return cli_fail(EXIT_USAGE, "read %s: %s", in ? "the standard input" : path, err_text(r));
    return 0;
}

static int create(struct cli *cli, Orlop__StoredContent *content) {
    auto_client struct client *c = NULL;
    int r = client_open(cli, &c);
    if (!r) {
        Orlop__ContentCreateRequest q = ORLOP__CONTENT_CREATE_REQUEST__INIT;
        q.content = content;
        r = client_write(c, ORLOP__METHOD__CONTENT_CREATE, &q);
    }
    if (!r) puts(content->name);
    return r;
}

static int secret_create(struct cli *cli, int argc, char **argv) {
    Orlop__StoredContent content = ORLOP__STORED_CONTENT__INIT;
    bool config = false;
    auto_strv struct strv labels = {0};
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {0, "config", NULL, OPT_FLAG, &config, "a config, not a secret"},
        {'l', "label", "KEY=VALUE", OPT_LIST, &labels, "set a label (repeatable)"},
        {0}};
    int r = args_parse(cli, &create_usage, opts, false, argc, argv, &args);
    if (r) return args_exit(r);
    char *data = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    r = read_content(args.operands[1], &data, &content.data.len);
    if (!r && !content.data.len && !config)
        r = cli_fail(EXIT_USAGE, "the secret is empty; check the file or command that supplies it");
    if (!r) {
        content.name = args.operands[0];
        content.config = config;
        content.data.data = (uint8_t *) data;
        content.labels = subcommand_pairs(&labels, &a);
        content.n_labels = labels.n;
        r = create(cli, &content);
        explicit_bzero(data, content.data.len);
    }
    mem_free(data);
    return r;
}

static const struct field fields[] = {
    {"Name", "name", NULL, COLUMN, NULL},
    {"ID", "name", NULL, COLUMN_NONE, NULL},
    {"Kind", "kind", NULL, COLUMN, NULL},
    {"Size", "size_bytes", rows_bytes, COLUMN, NULL},
    {"Apps", "apps", rows_format_first_item, COLUMN, "USED BY"},
    {"Labels", "labels", rows_labels_to_string, COLUMN_NONE, NULL},
    {"Label", "labels", rows_labels_to_object, COLUMN_NONE, NULL},
    {"CreatedAt", "created_unix_ms", rows_age, COLUMN, "CREATED"},
    {0}};

static int secret_ls(struct cli *cli, int argc, char **argv) {
    Orlop__ContentListRequest q = ORLOP__CONTENT_LIST_REQUEST__INIT;
    const struct list_command verb = {
        .usage = &ls_usage,
        .method = ORLOP__METHOD__CONTENT_LIST,
        .of_tenants = true,
        .request = &q.base,
        .fields = fields,
    };
    return list_run(cli, &verb, argc, argv);
}

/* A secret and a config can have the same name. */
static int inspect_one(void *format, struct client *c, const char *name, struct arena *a) {
    Orlop__ContentListRequest q = ORLOP__CONTENT_LIST_REQUEST__INIT;
    q.name = name;
    const Orlop__ContentListAnswer *m;
    int r = client_call(c, ORLOP__METHOD__CONTENT_LIST, &q, a, &m);
    for (size_t i = 0; !r && i < m->n_contents; i++)
        r = inspect_print(&inspect_usage, *(const char **) format,
                          render_json_of(&m->contents[i]->base),
                          need(json_pack("{s:s}", "Name", m->contents[i]->name)));
    return r;
}

static int remove_one(void *ctx, struct client *c, const char *name, struct arena *a) {
    const bool *config = ctx;
    Orlop__ContentRemoveRequest q = ORLOP__CONTENT_REMOVE_REQUEST__INIT;
    (void) a;
    q.name = name;
    q.config = *config;
    int r = client_write(c, ORLOP__METHOD__CONTENT_REMOVE, &q);
    if (!r) puts(name);
    return r;
}

static int secret_inspect(struct cli *cli, int argc, char **argv) {
    return inspect_run(cli, &inspect_usage, inspect_one, argc, argv);
}

static int secret_rm(struct cli *cli, int argc, char **argv) {
    bool config = false;
    const struct opt opts[] = {{0, "config", NULL, OPT_FLAG, &config, "configs, not secrets"}, {0}};
    return each_run(cli, &rm_usage, opts, remove_one, &config, argc, argv);
}

static const struct cli_command verbs[] = {
    {"create", "create an external secret or config", secret_create},
    {"ls", "list secrets and configs", secret_ls},
    {"inspect", "show their metadata", secret_inspect},
    {"rm", "remove them", secret_rm},
    {0}};

int cmd_secret(struct cli *cli, int argc, char **argv) {
    return cli_group(cli, argc, argv, verbs);
}

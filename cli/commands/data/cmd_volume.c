// SPDX-License-Identifier: Apache-2.0
#include <errno.h>
#include <stdio.h>

#include "cli/client/client.h"
#include "cli/client/open.h"
#include "cli/commands/subcommand.h"
#include "cli/core/args.h"
#include "cli/docker/inspect.h"
#include "cli/output/inspect_print.h"
#include "cli/output/render.h"
#include "proto/base/hex.h"
#include "proto/base/mem.h"
#include "proto/platform/os.h"

static const struct usage create_usage = {
    .line = "volume create [OPTIONS] [VOLUME]",
    .summary = "Create a volume that apps can use with `external: true`. It exists until\n"
               "'volume rm'.",
    .max = 1};
static const struct usage ls_usage = {.line = "volume ls [OPTIONS]",
                                      .summary = "List the named volumes."};
static const struct usage inspect_usage = {.line = "volume inspect [OPTIONS] VOLUME...",
                                           .summary = "Show volume details as JSON.",
                                           .min = 1,
                                           .max = -1};
static const struct usage prune_usage = {
    .line = "volume prune [OPTIONS]",
    .summary = "Remove volumes that no app or retained revision refers to. By default, only\n"
               "volumes created without a name are removed."};
static const struct usage rm_usage = {
    .line = "volume rm [OPTIONS] VOLUME...",
    .summary = "Remove named volumes and their data. A volume that is in use cannot be removed.",
    .min = 1,
    .max = -1};

static json_t *driver(json_t *value, const struct field_of *of) {
    (void) value;
    (void) of;
    return need(json_string("local")); /* `volume create` has no other */
}

static const struct field fields[] = {
    {"Name", "name", NULL, COLUMN, NULL},
    {"App", "app", NULL, COLUMN, NULL},
    {"Node", "node", NULL, COLUMN_OF_SEVERAL, NULL},
    {"Driver", NULL, driver, COLUMN_NONE, NULL},
    {"Mountpoint", "path", NULL, COLUMN_NONE, NULL},
    {"InUse", "in_use", rows_format_yes_no, COLUMN, NULL},
    {"Labels", "labels", rows_labels_to_string, COLUMN_NONE, NULL},
    {"Label", "labels", rows_labels_to_object, COLUMN_NONE, NULL},
    {"CreatedAt", "created_unix_ms", rows_time, COLUMN_NONE, NULL},
    {"CreatedSince", "created_unix_ms", rows_age, COLUMN, "CREATED"},
    {0}};

static bool has_nodes(const void *answer) {
    const Orlop__VolumeListAnswer *a = answer;
    return a->n_volumes && *a->volumes[0]->node;
}

static int volume_ls(struct cli *cli, int argc, char **argv) {
    Orlop__Empty q = ORLOP__EMPTY__INIT;
    const struct list_command verb = {
        .usage = &ls_usage,
        .method = ORLOP__METHOD__VOLUME_LIST,
        .of_tenants = true,
        .sorted = true,
        .request = &q.base,
        .fields = fields,
        .several = has_nodes,
    };
    return list_run(cli, &verb, argc, argv);
}

static int list(struct client *c, struct arena *a, Orlop__VolumeListAnswer **ret) {
    Orlop__VolumeListRequest q = ORLOP__VOLUME_LIST_REQUEST__INIT;
    Orlop__VolumeListAnswer *answer;
    int r = client_call(c, ORLOP__METHOD__VOLUME_LIST, &q, a, &answer);
    if (!r) *ret = answer;
    return r;
}

static int inspect_one(void *ctx, struct client *c, const char *name, struct arena *a) {
    const char *const *format = ctx;
    Orlop__VolumeListAnswer *m;
    int r = list(c, a, &m);
    if (r) return r;
    for (size_t i = 0; i < m->n_volumes; i++)
        if (str_eq(m->volumes[i]->name, name))
            return inspect_print(&inspect_usage, *format, render_json_of(&m->volumes[i]->base),
                                 docker_volume(m->volumes[i]));
    return cli_fail(EXIT_NOT_FOUND, "no such volume %s", name);
}

static int volume_inspect(struct cli *cli, int argc, char **argv) {
    return inspect_run(cli, &inspect_usage, inspect_one, argc, argv);
}

/* --- create ---------------------------------------------------------------------------------- */

/* As long as Docker's, which scripts may tell from names by that. */
static char *made_up_name(struct arena *a) {
    uint8_t random[32];
    char *name = need(arena_alloc(a, 2 * sizeof random + 1));
    ensure(os_random(random, sizeof random) == 0);
    return hex_encode(random, sizeof random, name);
}

static int create(struct cli *cli, const char *name, const struct strv *labels,
                  const struct strv *options) {
    auto_client struct client *c = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__VolumeCreateRequest q = ORLOP__VOLUME_CREATE_REQUEST__INIT;
    q.unnamed = !name;
    q.name = name ? need(arena_strdup(&a, name)) : made_up_name(&a);
    q.labels = subcommand_pairs(labels, &a);
    q.n_labels = labels->n;
    q.options = subcommand_pairs(options, &a);
    q.n_options = options->n;
    Orlop__Empty *answer;
    int r = client_open(cli, &c);
    if (!r) r = client_call(c, ORLOP__METHOD__VOLUME_CREATE, &q, &a, &answer);
    if (!r) puts(q.name);
    return r;
}

static int volume_create(struct cli *cli, int argc, char **argv) {
    const char *driver = "local", *name = NULL;
    auto_strv struct strv labels = {0}, options = {0};
    struct args args;
    const struct opt opts[] = {
        {'d', "driver", "local", OPT_TEXT, &driver, "only the local driver is supported"},
        {'o', "opt", "KEY=VALUE", OPT_LIST, &options,
         "mount option (type, device or o), as in driver_opts"},
        {0, "label", "KEY=VALUE", OPT_LIST, &labels, "set a label (repeatable)"},
        {0, "name", "VOLUME", OPT_TEXT, &name, NULL},
        {0}};
    int r = args_parse(cli, &create_usage, opts, false, argc, argv, &args);
    if (!r) {
        if (args.n) name = args.operands[0];
        r = str_eq(driver, "local")
                ? create(cli, name, &labels, &options)
                : cli_fail(EXIT_USAGE, "--driver %s is not supported; use local", driver);
        mem_free(args.operands);
    }
    return args_exit(r);
}

/* --- rm, prune ------------------------------------------------------------------------------- */

static int try_remove(struct client *c, const Orlop__VolumeRef *q, struct arena *a,
                      struct err *err) {
    Orlop__Empty *answer;
    return client_try(c, ORLOP__METHOD__VOLUME_REMOVE, q, a, &answer, err);
}

struct volume_removal {
    bool force;
    const char *node;
};

static int remove_one(void *ctx, struct client *c, const char *name, struct arena *a) {
    const struct volume_removal *how = ctx;
    struct err err = {0};
    Orlop__VolumeRef q = ORLOP__VOLUME_REF__INIT;
    if (how->node && !*how->node) return args_error(&rm_usage, "--node needs a node's name");
    q.name = name;
    if (how->node) q.node = need(arena_strdup(a, how->node));
    int r = try_remove(c, &q, a, &err);
    if (r == 0) puts(name);
    if (r == 0 || (r == -ENOENT && how->force)) return 0;
    return cli_fail(cli_exit_of(r), "%s", err.text);
}

static int volume_rm(struct cli *cli, int argc, char **argv) {
    struct volume_removal how = {0};
    const struct opt opts[] = {
        {'f', "force", NULL, OPT_FLAG, &how.force, "ignore names that do not exist"},
        {0, "node", "NODE", OPT_TEXT, &how.node, "remove only from this node (default: all nodes)"},
        {0}};
    return each_run(cli, &rm_usage, opts, remove_one, &how, argc, argv);
}

/* What a node says of a volume decides about its own copy alone. */
static int prune(struct cli *cli, bool all, struct arena *a) {
    auto_client struct client *c = NULL;
    Orlop__VolumeListAnswer *m = NULL;
    auto_strv struct strv told = {0};
    int r = client_open(cli, &c);
    if (!r) r = list(c, a, &m);
    for (size_t i = 0; !r && i < m->n_volumes; i++) {
        struct err err = {0};
        if (m->volumes[i]->in_use || !(all || m->volumes[i]->unnamed)) continue;
        Orlop__VolumeRef q = ORLOP__VOLUME_REF__INIT;
        q.name = m->volumes[i]->name;
        q.node = m->volumes[i]->node;
        q.unless_named = true;
        int e = try_remove(c, &q, a, &err);
        if (e == 0 && !strv_has(&told, q.name)) {
            ensure(strv_add(&told, q.name) == 0);
            puts(render_printable(q.name));
        }
        if (e < 0 && e != -EBUSY && e != -ENOENT) /* an app names it; removed meanwhile */
            r = cli_fail(cli_exit_of(e), "%s", err.text);
    }
    return r;
}

static int volume_prune(struct cli *cli, int argc, char **argv) {
    bool force = false, all = false;
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {'a', "all", NULL, OPT_FLAG, &all, "also remove named volumes and their data"},
        {'f', "force", NULL, OPT_FLAG, &force, "do not prompt for confirmation"},
        {0}};
    int r = args_parse(cli, &prune_usage, opts, false, argc, argv, &args);
    if (r) return args_exit(r);
    if (!force && !subcommand_confirm(all ? "all volumes that no app refers to, with their data"
                                          : "all unnamed volumes that no app refers to"))
        return 0;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    return prune(cli, all, &a);
}

static const struct cli_command verbs[] = {{"create", "create an external volume", volume_create},
                                           {"ls", "list the named volumes", volume_ls},
                                           {"inspect", "show volume details", volume_inspect},
                                           {"rm", "remove named volumes", volume_rm},
                                           {"prune", "remove unused volumes", volume_prune},
                                           {0}};

int cmd_volume(struct cli *cli, int argc, char **argv) {
    return cli_group(cli, argc, argv, verbs);
}

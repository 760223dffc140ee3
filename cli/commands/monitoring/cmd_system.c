// SPDX-License-Identifier: Apache-2.0
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "cli/client/client.h"
#include "cli/client/context.h"
#include "cli/client/dial_stdio.h"
#include "cli/client/open.h"
#include "cli/client/ssh_transport.h"
#include "cli/core/args.h"
#include "cli/core/local_node.h"
#include "cli/output/render.h"
#include "proto/base/mem.h"
#include "proto/model/app_disk_usage.h"
#include "proto/model/disk_space.h"
#include "proto/platform/program.h"

static const struct usage df_usage = {
    .line = "system df [OPTIONS]",
    .summary = "Show what the nodes' state directories occupy, which command frees it, and\n"
               "how much space and how many inodes their disks have left."};

struct totals {
    uint64_t free_bytes;
    size_t used;
};

static void total_and_print_image_usage(const Orlop__ImageUsageAnswer *m, bool each,
                                        struct totals *t) {
    static const char *const head[] = {"IMAGE", "DIGEST", "SHARED", "OWN", "IN USE", "NODE"};
    struct table_out out;
    char shared[RENDER_BYTES_MAX], own[RENDER_BYTES_MAX];
    bool nodes = false; /* several nodes: one row per copy */
    for (size_t i = 1; i < m->n_images; i++)
        nodes |= !str_eq(m->images[i]->node, m->images[0]->node);
    if (each) table_begin(&out, head, array_len(head) - !nodes);
    for (size_t i = 0; i < m->n_images; i++) {
        const Orlop__ImageUsage *u = m->images[i];
        t->used += u->in_use ? 1 : 0;
        t->free_bytes += u->in_use ? 0 : u->own_bytes;
        if (!each) continue;
        table_cell(&out, "%s%s", u->n_names ? u->names[0] : "<none>",
                   u->n_names > 1 ? ", ..." : "");
        table_cell(&out, "%.19s", u->digest);
        table_cell(&out, "%s", render_bytes(u->shared_bytes, shared));
        table_cell(&out, "%s", render_bytes(u->own_bytes, own));
        table_cell(&out, "%s", u->in_use ? "yes" : "no");
        if (nodes) table_cell(&out, "%s", u->node);
    }
    if (each) table_print(&out);
    if (each) putchar('\n');
}

static struct disk_usage sum_usage_of_type(const Orlop__ImageUsageAnswer *m, const char *type) {
    struct disk_usage sum = {0};
    for (size_t i = 0; i < m->n_nodes; i++)
        for (size_t k = 0; k < m->nodes[i]->n_parts; k++) {
            const Orlop__StateUsage__Part *p = m->nodes[i]->parts[k];
            if (!str_eq(p->type, type)) continue;
            sum.bytes += p->bytes;
            sum.inodes += p->inodes;
        }
    return sum;
}

static void add_usage_row(struct table_out *t, const char *type, struct disk_usage u,
                          const char *remedy) {
    char size[RENDER_BYTES_MAX];
    table_cell(t, "%s", type);
    table_cell(t, "%s", "");
    table_cell(t, "%s", "");
    table_cell(t, "%s", render_bytes(u.bytes, size));
    table_cell(t, "%s", remedy);
    table_cell(t, "%" PRIu64, u.inodes);
}

/* Without ALL, lists only the volumes of nodes whose disk is nearly full. */
static void print_largest_volumes(const Orlop__ImageUsageAnswer *m, bool all) {
    static const char *const head[] = {"LARGEST VOLUMES", "SIZE", "INODES", "NODE"};
    char size[RENDER_BYTES_MAX];
    struct table_out t;
    size_t rows = 0;
    bool named = *m->nodes[0]->node;
    for (size_t i = 0; i < m->n_nodes; i++) {
        const Orlop__StateUsage *n = m->nodes[i];
        struct disk_space d = disk_space_from_pb(n->disk);
        for (size_t k = 0; k < n->n_largest && (all || disk_level(&d) != DISK_OK); k++) {
            if (!rows++) table_begin(&t, head, array_len(head) - !named);
            table_cell(&t, "%s", n->largest[k]->name);
            table_cell(&t, "%s", render_bytes(n->largest[k]->bytes, size));
            table_cell(&t, "%" PRIu64, n->largest[k]->inodes);
            if (named) table_cell(&t, "%s", n->node);
        }
    }
    if (!rows) return;
    putchar('\n');
    table_print(&t);
}

/* Without ALL, lists only the largest apps of each node. */
static void print_apps(const Orlop__ImageUsageAnswer *m, bool all) {
    enum { LARGEST_APPS = 10 };
    static const char *const head[] = {"APP",        "SIZE", "IMAGES", "VOLUMES",
                                       "CONTAINERS", "LOGS", "NODE"};
    char size[RENDER_BYTES_MAX];
    struct table_out t;
    size_t rows = 0, omitted = 0;
    bool named = *m->nodes[0]->node;
    for (size_t i = 0; i < m->n_nodes; i++) {
        const Orlop__StateUsage *n = m->nodes[i];
        const size_t shown = all || n->n_apps < LARGEST_APPS ? n->n_apps : LARGEST_APPS;
        omitted += n->n_apps - shown;
        for (size_t k = 0; k < shown; k++) {
            const Orlop__AppDiskUsage *app = n->apps[k];
            if (!rows++) table_begin(&t, head, array_len(head) - !named);
            table_cell(&t, "%s", app->app);
            table_cell(&t, "%s", render_bytes(app_disk_usage_total(app), size));
            table_cell(&t, "%s", render_bytes(app->image_bytes, size));
            table_cell(&t, "%s", render_bytes(app->volume_bytes, size));
            table_cell(&t, "%s", render_bytes(app->container_bytes, size));
            table_cell(&t, "%s", render_bytes(app->log_bytes, size));
            if (named) table_cell(&t, "%s", n->node);
        }
    }
    if (!rows) return;
    putchar('\n');
    table_print(&t);
    if (omitted) printf("and %zu smaller; --verbose lists all\n", omitted);
}

static void print_disks(const Orlop__ImageUsageAnswer *m) {
    static const char *const head[] = {"DISK", "SIZE",        "USED BY ORLOP",
                                       "FREE", "FREE INODES", "NODE"};
    char size[RENDER_BYTES_MAX];
    struct table_out t;
    bool named = *m->nodes[0]->node;
    table_begin(&t, head, array_len(head) - !named);
    for (size_t i = 0; i < m->n_nodes; i++) {
        const Orlop__StateUsage *n = m->nodes[i];
        struct disk_space d = disk_space_from_pb(n->disk);
        uint64_t used = 0;
        for (size_t k = 0; k < n->n_parts; k++) used += n->parts[k]->bytes;
        table_cell(&t, "%s", disk_level_name(disk_level(&d)));
        table_cell(&t, "%s", render_bytes(d.bytes, size));
        table_cell(&t, "%s%s", render_bytes(used, size), n->partial ? " or more" : "");
        table_cell(&t, "%s", render_bytes(d.free_bytes, size));
        if (d.inodes)
            table_cell(&t, "%" PRIu64, d.free_inodes);
        else
            table_cell(&t, "unlimited");
        if (named) table_cell(&t, "%s", n->node);
    }
    putchar('\n');
    table_print(&t);
}

/* Reclaimable space counts only unshared layers, so removing several images may free more. */
static void print_table(const Orlop__ImageUsageAnswer *m, bool each, uint64_t builds) {
    static const char *const head[] = {"TYPE", "TOTAL", "IN USE", "SIZE", "FREED BY", "INODES"};
    static const struct {
        const char *type, *remedy;
    } types[] = {{"volumes", "orlop down -v, orlop volume rm"},
                 {"snapshots", "orlop snapshot rm"},
                 {"containers", "orlop down, orlop rm --stop"},
                 {"logs", "orlop down"},
                 {"cluster", "-"},
                 {"other", "-"}};
    struct table_out t;
    struct totals sum = {0};
    char size[RENDER_BYTES_MAX], text[RENDER_BYTES_MAX];
    total_and_print_image_usage(m, each, &sum);
    table_begin(&t, head, array_len(head));
    table_cell(&t, "images");
    table_cell(&t, "%zu", m->n_images);
    table_cell(&t, "%zu", sum.used);
    /* The directory also holds partial downloads, but a response may lack the nodes' measurements. */
    struct disk_usage images = sum_usage_of_type(m, "images"),
                      cache = sum_usage_of_type(m, "builds");
    if (images.bytes < m->bytes) images.bytes = m->bytes;
    if (cache.bytes < builds) cache.bytes = builds;
    table_cell(&t, "%s", render_bytes(images.bytes, size));
    table_cell(&t, "orlop image prune --all: %s or more", render_bytes(sum.free_bytes, text));
    table_cell(&t, "%" PRIu64, images.inodes);
    add_usage_row(&t, "builds", cache, "orlop image prune --builds");
    for (size_t i = 0; m->n_nodes && i < array_len(types); i++)
        add_usage_row(&t, types[i].type, sum_usage_of_type(m, types[i].type), types[i].remedy);
    table_print(&t);
    if (!m->n_nodes) return;
    print_apps(m, each);
    print_largest_volumes(m, each);
    print_disks(m);
}

static int print_json(const Orlop__ImageUsageAnswer *m, uint64_t builds) {
    json_t *j = render_json_of(&m->base);
    ensure(json_object_set_new(j, "builds_bytes", json_integer((json_int_t) builds)) == 0);
    return render_json(j);
}

static int system_df(struct cli *cli, int argc, char **argv) {
    const char *format = NULL;
    bool each = false, json;
    auto_args struct args args = {0};
    const struct opt opts[] = {{'v', "verbose", NULL, OPT_FLAG, &each,
                                "each image and app, and each node's largest volumes"},
                               {0, "format", "table|json", OPT_TEXT, &format, "output format"},
                               {0}};
    int r = args_parse(cli, &df_usage, opts, false, argc, argv, &args);
    if (r) return args_exit(r);
    Orlop__ImageUsageRequest q = ORLOP__IMAGE_USAGE_REQUEST__INIT;
    q.state = true;
    auto_client struct client *c = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__ImageUsageAnswer *answer;
    r = args_format(&df_usage, format, &json);
    if (!r) r = cli_paths(cli);
    if (!r) r = client_open(cli, &c);
    if (!r) r = client_call(c, ORLOP__METHOD__IMAGE_USAGE, &q, &a, &answer);
    char context[CONTEXT_NAME_MAX];
    uint64_t builds =
        r || context_current(cli, context) ? 0 : local_node_build_cache_bytes(&cli->paths);
    if (!r && json)
        r = print_json(answer, builds);
    else if (!r)
        print_table(answer, each, builds);
    return r;
}

/* The remote end of an SSH context. */
static int relay_stdio_to_api_socket(struct cli *cli) {
    char path[PATHS_FULL_MAX], self[PROGRAM_PATH_MAX];
    struct err err = {0};
    int r = dial_stdio(paths_run(&cli->paths, "api.sock", path), SSH_TRANSPORT_READY, &err);
    if (r == -EACCES && geteuid() != 0 && program_self(self, NULL) == 0)
        execlp("sudo", "sudo", "-n", self, "system", "dial-stdio", "--api", "--run-dir",
               cli->paths.run, (char *) NULL);
    return r < 0 ? cli_fail(r == -EACCES ? EXIT_NOT_PERMITTED : EXIT_NOT_RUNNING, "%s", err.text)
                 : 0;
}

static int system_dial_stdio(struct cli *cli, int argc, char **argv) {
    static const struct usage usage = {
        .line = "system dial-stdio [OPTIONS]",
        .summary =
            "Connect stdin and stdout to the local docker.sock. 'docker -H ssh://HOST' runs\n"
            "'docker system dial-stdio' on HOST, where 'docker' can be a link to 'orlop'."};
    char path[PATHS_FULL_MAX];
    struct err err = {0};
    auto_args struct args args = {0};
    bool api = false;
    const struct opt opts[] = {
        {0, "api", NULL, OPT_FLAG, &api,
         "connect to Orlop's own API instead, with sudo if necessary; for SSH contexts"},
        {0}};
    int r = args_parse(cli, &usage, opts, false, argc, argv, &args);
    if (r) return args_exit(r);
    if (cli->context || cli->tenant)
        return args_error(&usage, "dial-stdio does not support --context or --tenant");
    r = cli_paths(cli);
    if (r) return r;
    if (api) return relay_stdio_to_api_socket(cli);
    r = dial_stdio(paths_run(&cli->paths, "docker.sock", path), NULL, &err);
    if (r == -ENOENT || r == -ECONNREFUSED)
        return cli_fail(EXIT_NOT_RUNNING, "%s: Docker's API needs ORLOP_DOCKER_API=1", err.text);
    return r < 0 ? cli_fail(r == -EACCES ? EXIT_NOT_PERMITTED : EXIT_FAILED, "%s", err.text) : 0;
}

static const struct cli_command verbs[] = {
    {"df", "show disk use", system_df},
    {"dial-stdio", "proxy stdio to docker.sock, for Docker clients using SSH", system_dial_stdio},
    {0}};

int cmd_system(struct cli *cli, int argc, char **argv) {
    return cli_group(cli, argc, argv, verbs);
}

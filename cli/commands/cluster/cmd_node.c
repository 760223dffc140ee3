// SPDX-License-Identifier: Apache-2.0
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/client/client.h"
#include "cli/client/open.h"
#include "cli/commands/subcommand.h"
#include "cli/core/args.h"
#include "cli/docker/inspect.h"
#include "cli/output/inspect_print.h"
#include "cli/output/render.h"
#include "node_change.h"
#include "node_placement.h"
#include "node_setup.h"
#include "proto/model/disk_space.h"

static const struct usage ls_usage = {.line = "node ls [OPTIONS]", .summary = "List the nodes."};
static const struct usage inspect_usage = {.line = "node inspect [OPTIONS] NODE",
                                           .summary = "Show node details as JSON.",
                                           .min = 1,
                                           .max = 1};

static const struct usage label_usage = {
    .line = "node label NODE KEY=VALUE|KEY-...",
    .summary = "Set node labels, or remove them with KEY-. `deploy.placement.constraints` can\n"
               "match node.labels.KEY, and 'orlop node inspect' shows the labels. Running\n"
               "containers are not moved.",
    .examples = "orlop node label web2 disk=ssd",
    .min = 2,
    .max = -1};

static const char *text_at(const struct field_of *of, const char *key) {
    const char *s = json_string_value(json_object_get(of->row, key));
    return s ? s : "";
}

static json_int_t number_at(const struct field_of *of, const char *key) {
    return json_integer_value(json_object_get(of->row, key));
}

static json_t *state(json_t *value, const struct field_of *of) {
    const char *mode = text_at(of, "mode");
    const char *more = str_eq(mode, "node_cordoned")   ? ", cordoned"
                       : str_eq(mode, "node_draining") ? ", draining"
                                                       : "";
    return need(json_sprintf("%s%s", json_string_value(value), more));
}

static json_t *cpus(json_t *value, const struct field_of *of) {
    return need(json_sprintf("%.1f/%.1f", (double) number_at(of, "cpu_reserved_millis") / 1000,
                             (double) json_integer_value(value) / 1000));
}

static json_t *memory(json_t *value, const struct field_of *of) {
    char used[RENDER_BYTES_MAX], all[RENDER_BYTES_MAX];
    return need(json_sprintf("%s/%s",
                             render_bytes((uint64_t) number_at(of, "memory_reserved_bytes"), used),
                             render_bytes((uint64_t) json_integer_value(value), all)));
}

/* In Docker's words, for its scripts. */
static json_t *status(json_t *value, const struct field_of *of) {
    (void) of;
    return need(json_string(str_eq(json_string_value(value), "up") ? "Ready" : "Down"));
}

static json_t *availability(json_t *value, const struct field_of *of) {
    const char *mode = json_string_value(value);
    (void) of;
    return need(json_string(str_eq(mode, "node_cordoned")   ? "Pause"
                            : str_eq(mode, "node_draining") ? "Drain"
                                                            : "Active"));
}

static json_t *manager(json_t *value, const struct field_of *of) {
    const char *role = json_string_value(value);
    (void) of;
    return need(json_string(str_empty(role)          ? ""
                            : str_eq(role, "leader") ? "Leader"
                            : str_eq(role, "silent") ? "Unreachable"
                                                     : "Reachable"));
}

static const struct field fields[] = {
    {"Name", "name", NULL, COLUMN, NULL},
    {"ID", "name", NULL, COLUMN_NONE, NULL},
    {"Hostname", "name", NULL, COLUMN_NONE, NULL},
    {"State", "state", state, COLUMN, NULL},
    {"Status", "state", status, COLUMN_NONE, NULL},
    {"Availability", "mode", availability, COLUMN_NONE, NULL},
    {"Scheduler", "scheduler", NULL, COLUMN_OF_SEVERAL, NULL},
    {"ManagerStatus", "scheduler", manager, COLUMN_NONE, NULL},
    {"Tasks", "tasks", NULL, COLUMN, NULL},
    {"CPUs", "inventory.cpu_millis", cpus, COLUMN, "CPU"},
    {"Memory", "inventory.memory_bytes", memory, COLUMN, NULL},
    {"Kernel", "inventory.kernel", NULL, COLUMN, NULL},
    {"EngineVersion", "inventory.version", NULL, COLUMN, "VERSION"},
    {"Labels", "labels", rows_labels_to_string, COLUMN_NONE, NULL},
    {"Label", "labels", rows_labels_to_object, COLUMN_NONE, NULL},
    {0}};

static json_t *by_name(json_t *list) {
    return rows_sort(list, "name");
}

static bool is_cluster(const void *answer) {
    return ((const Orlop__NodeListAnswer *) answer)->n_nodes > 1;
}

static void say_note(const void *answer) {
    const Orlop__NodeListAnswer *a = answer;
    if (is_cluster(a) && *a->note) render_message("%s", a->note);
    for (size_t i = 0; i < a->n_nodes; i++) {
        char text[DISK_TEXT_MAX];
        struct disk_space d = disk_space_from_pb(a->nodes[i]->disk);
        if (disk_level(&d) != DISK_OK)
            render_message("the disk of node %s is %s: %s; see 'orlop system df'",
                           a->nodes[i]->name, disk_level_name(disk_level(&d)),
                           disk_describe(&d, text));
    }
    node_placement_print_limits(a->placing);
}

static int node_ls(struct cli *cli, int argc, char **argv) {
    Orlop__Empty q = ORLOP__EMPTY__INIT;
    const struct list_command verb = {
        .usage = &ls_usage,
        .method = ORLOP__METHOD__NODE_LIST,
        .request = &q.base,
        .fields = fields,
        .several = is_cluster,
        .spread = by_name,
        .after = say_note,
    };
    return list_run(cli, &verb, argc, argv);
}

static int inspect_one(void *ctx, struct client *c, const char *name, struct arena *a) {
    const char *const *format = ctx;
    Orlop__NodeInspectRequest q = ORLOP__NODE_INSPECT_REQUEST__INIT;
    q.node = name;
    Orlop__NodeInfo *answer;
    int r = client_call(c, ORLOP__METHOD__NODE_INSPECT, &q, a, &answer);
    return r ? r
             : inspect_print(&inspect_usage, *format, render_json_of(&answer->base),
                             docker_node(answer));
}

static int node_inspect(struct cli *cli, int argc, char **argv) {
    return inspect_run(cli, &inspect_usage, inspect_one, argc, argv);
}

/* "KEY=VALUE", or "KEY-": without it. */
static int parse_label(char *text, Orlop__NodeLabelRequest *q, struct arena *a) {
    char *eq = strchr(text, '='), *end = text + strlen(text);
    if (!eq && end > text + 1 && end[-1] == '-') {
        end[-1] = 0;
        q->remove[q->n_remove++] = text;
        return 0;
    }
    if (!eq || eq == text) return args_error(&label_usage, "'%s' is not KEY=VALUE or KEY-", text);
    Orlop__KeyValue *kv = need(arena_alloc(a, sizeof *kv));
    orlop__key_value__init(kv);
    *eq = 0;
    kv->key = text;
    kv->value = eq + 1;
    q->set[q->n_set++] = kv;
    return 0;
}

static int node_label(struct cli *cli, int argc, char **argv) {
    auto_args struct args args = {0};
    int r = args_parse(cli, &label_usage, NULL, false, argc, argv, &args);
    if (r) return args_exit(r);
    auto_client struct client *c = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__NodeLabelRequest q = ORLOP__NODE_LABEL_REQUEST__INIT;
    Orlop__RequestId id;
    q.node = args.operands[0];
    q.set = need(arena_alloc(&a, (size_t) args.n * sizeof *q.set));
    q.remove = need(arena_alloc(&a, (size_t) args.n * sizeof *q.remove));
    for (int i = 1; i < args.n && !r; i++) r = parse_label(str_writable(args.operands[i]), &q, &a);
    Orlop__WriteAnswer *answer;
    if (!r) r = client_open(cli, &c);
    if (!r) {
        client_request_id(c, &id);
        q.request = &id;
        r = client_call(c, ORLOP__METHOD__NODE_LABEL, &q, &a, &answer);
    }
    return r;
}

static const struct cli_command verbs[] = {
    {"ls", "list the nodes", node_ls},
    {"add", "install Orlop on a machine through ssh, and add it", node_add},
    {"upgrade", "upgrade the nodes through ssh, one at a time", node_upgrade},
    {"label", "set or remove node labels", node_label},
    {"inspect", "show node details", node_inspect},
    {"drain", "move all containers away from a node", node_drain},
    {"cordon", "mark a node as unschedulable", node_cordon},
    {"activate", "mark a node as schedulable again", node_activate},
    {"rebalance", "move containers to nodes that have joined", node_rebalance},
    {"placement", "spread or pack containers; overcommit", node_placement},
    {"demote", "turn a scheduler into a worker node", node_demote},
    {"rm", "remove a node from the cluster", node_rm},
    {0}};

int cmd_node(struct cli *cli, int argc, char **argv) {
    return cli_group(cli, argc, argv, verbs);
}

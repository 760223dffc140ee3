// SPDX-License-Identifier: Apache-2.0
/* `network create` accepts the options of `docker network create`, so that existing instructions work. An option
 * that affects connectivity is implemented or rejected, never ignored. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "cli/client/client.h"
#include "cli/client/open.h"
#include "cli/client/pools.h"
#include "cli/commands/subcommand.h"
#include "cli/compose/network_options.h"
#include "cli/core/args.h"
#include "cli/docker/inspect.h"
#include "cli/output/inspect_print.h"
#include "cli/output/render.h"
#include "proto/base/mem.h"

static const struct usage create_usage = {
    .line = "network create [OPTIONS] NETWORK",
    .summary = "Create a network that apps can join with `external: true`. It exists until\n"
               "'network rm'.",
    .min = 1,
    .max = 1};
static const struct usage ls_usage = {.line = "network ls [OPTIONS]",
                                      .summary = "List networks, including those of apps."};
static const struct usage inspect_usage = {.line = "network inspect [OPTIONS] NETWORK...",
                                           .summary = "Show networks and their containers as JSON.",
                                           .min = 1,
                                           .max = -1};
static const struct usage rm_usage = {
    .line = "network rm [OPTIONS] NETWORK...",
    .summary = "Remove manually created networks. A network that an app uses cannot be removed.",
    .min = 1,
    .max = -1};
static const struct usage pool_usage = {
    .line = "network pool CIDR",
    .summary =
        "Enlarge the address pool of networks to CIDR, which must contain the current pool.\n"
        "Containers cannot reach other hosts in the pool.",
    .examples = "orlop network pool 10.64.0.0/10",
    .min = 1,
    .max = 1};
static const struct usage prune_usage = {
    .line = "network prune [OPTIONS]",
    .summary = "Remove unused networks that were created manually or left behind by an app."};

/* --- create ---------------------------------------------------------------------------------- */

struct creation {
    const char *driver, *scope, *ipam_driver, *config_from;
    struct strv subnets, gateways, ranges, aux, labels, options, ipam_options;
    bool internal, attachable, ipv6, ingress, config_only;
};

static void creation_fini(struct creation *k) {
    struct strv *const lists[] = {&k->subnets, &k->gateways, &k->ranges,      &k->aux,
                                  &k->labels,  &k->options,  &k->ipam_options};
    for (size_t i = 0; i < array_len(lists); i++) strv_fini(lists[i]);
}

static bool is_unset_or_one_of(const char *s, const char *a, const char *b, const char *c) {
    return !s || str_eq(s, a) || str_eq(s, b) || str_eq(s, c);
}

static bool is_macvlan(const struct creation *k) {
    return k->driver && str_eq(k->driver, "macvlan");
}

/* Returns the reason why the options are unsupported, or NULL. */
static const char *unsupported_option_reason(const struct creation *k, const char *name) {
    if (!is_unset_or_one_of(k->driver, "bridge", "overlay", "default") && !is_macvlan(k))
        return "--driver: only bridge, overlay and macvlan are supported";
    if (!is_unset_or_one_of(k->scope, "local", "swarm", "global"))
        return "--scope must be local, swarm or global";
    if (!is_unset_or_one_of(k->ipam_driver, "default", "", "") || k->ipam_options.n)
        return "--ipam-driver, --ipam-opt: addresses come from Orlop's own pool";
    if (k->ingress) return "--ingress: published ports are reached on every node without it";
    if (k->config_only || k->config_from)
        return "--config-only, --config-from: give each network its options";
    if (str_eq(name, "host") || str_eq(name, "none") || str_eq(name, "bridge"))
        return "host, none and bridge are reserved names: set `network_mode` on the service";
    return NULL;
}

static int apply_driver_options(const struct creation *k, Orlop__Network *n, struct arena *a) {
    Orlop__KeyValue **options = subcommand_pairs(&k->options, a);
    for (size_t i = 0; i < k->options.n; i++) {
        const Orlop__KeyValue *o = options[i];
        const char *why;
        enum network_option result = network_option_apply(n, o->key, o->value, &why);
        if (result == NETWORK_OPTION_IGNORED)
            fprintf(stderr, "orlop: --opt %s has no effect: %s\n", o->key, why);
        else if (result != NETWORK_OPTION_APPLIED)
            return cli_fail(EXIT_USAGE, "--opt %s=%s is not supported: %s", o->key, o->value, why);
    }
    return 0;
}

static int check_options(const struct creation *k, const char *name) {
    const char *why = unsupported_option_reason(k, name);
    if (why) return cli_fail(EXIT_USAGE, "%s", why);
    if (k->attachable) fputs("orlop: --attachable has no effect: apps join by name\n", stderr);
    return 0;
}

/* Sets *RET to the value in L of one family, or "". Returns how many there are. */
static size_t pick_by_family(const struct strv *l, bool v6, const char **ret) {
    size_t n = 0;
    *ret = "";
    for (size_t i = 0; i < l->n; i++)
        if ((strchr(l->v[i], ':') != NULL) == v6 && n++ == 0) *ret = l->v[i];
    return n;
}

static int set_subnet(const struct creation *k, bool v6, Orlop__Network *n, struct arena *a) {
    struct network_subnet c = {.aux_addresses =
                                   need(arena_alloc(a, (k->aux.n + 1) * sizeof(char *)))};
    if (pick_by_family(&k->subnets, v6, &c.subnet) > 1 ||
        pick_by_family(&k->gateways, v6, &c.gateway) > 1 ||
        pick_by_family(&k->ranges, v6, &c.ip_range) > 1)
        return cli_fail(EXIT_USAGE, "a network can have only one subnet of each address family");
    for (size_t i = 0; i < k->aux.n; i++) { /* NAME=ADDRESS; the name is not stored */
        const char *equals = strchr(k->aux.v[i], '='), *address = equals ? equals + 1 : k->aux.v[i];
        if ((strchr(address, ':') != NULL) == v6) c.aux_addresses[c.n_aux_addresses++] = address;
    }
    bool given = *c.subnet || *c.gateway || *c.ip_range || c.n_aux_addresses;
    const char *why = given ? network_set_subnet(n, v6, &c) : NULL;
    return why ? cli_fail(EXIT_USAGE, "%s", why) : 0;
}

static int create(struct cli *cli, const struct creation *k, const char *name, struct arena *a) {
    Orlop__Network n = ORLOP__NETWORK__INIT;
    Orlop__Macvlan macvlan = ORLOP__MACVLAN__INIT;
    Orlop__Ipv6Config ipv6 = ORLOP__IPV6_CONFIG__INIT;
    if (k->ipv6) n.ipv6 = &ipv6;
    if (is_macvlan(k)) n.macvlan = &macvlan;
    n.name = n.key = name;
    n.internal = k->internal;
    n.labels = subcommand_pairs(&k->labels, a);
    n.n_labels = k->labels.n;
    auto_client struct client *c = NULL;
    int r = apply_driver_options(k, &n, a);
    if (!r) r = set_subnet(k, false, &n, a);
    if (!r) r = set_subnet(k, true, &n, a);
    if (!r) r = client_open(cli, &c);
    if (!r) {
        Orlop__NetworkCreateRequest q = ORLOP__NETWORK_CREATE_REQUEST__INIT;
        q.network = &n;
        r = client_write(c, ORLOP__METHOD__NETWORK_CREATE, &q);
    }
    if (!r) puts(name);
    return r;
}

static int network_create(struct cli *cli, int argc, char **argv) {
    struct creation k = {0};
    struct args args;
    const struct opt opts[] = {
        {'d', "driver", "DRIVER", OPT_TEXT, &k.driver,
         "bridge or overlay (the same), or macvlan with --subnet and -o parent=INTERFACE"},
        {0, "subnet", "CIDR", OPT_LIST, &k.subnets,
         "subnet, once for each address family (default: from the cluster's pool)"},
        {0, "gateway", "ADDRESS", OPT_LIST, &k.gateways,
         "gateway (default: the subnet's first address)"},
        {0, "ip-range", "CIDR", OPT_LIST, &k.ranges,
         "allocate container addresses from this part of the subnet"},
        {0, "aux-address", "NAME=ADDRESS", OPT_LIST, &k.aux, "reserve this address"},
        {0, "internal", NULL, OPT_FLAG, &k.internal, "block external access"},
        {0, "label", "KEY=VALUE", OPT_LIST, &k.labels, "set a label (repeatable)"},
        {'o', "opt", "KEY=VALUE", OPT_LIST, &k.options,
         "Docker driver option; most are unsupported"},
        {0, "attachable", NULL, OPT_FLAG, &k.attachable, "ignored: networks are always attachable"},
        {0, "scope", "SCOPE", OPT_TEXT, &k.scope, "ignored: networks always span all nodes"},
        {0, "ipv6", NULL, OPT_FLAG, &k.ipv6, "also give containers IPv6 addresses"},
        {0, "ingress", NULL, OPT_FLAG, &k.ingress, NULL},
        {0, "ipam-driver", "NAME", OPT_TEXT, &k.ipam_driver, NULL},
        {0, "ipam-opt", "KEY=VALUE", OPT_LIST, &k.ipam_options, NULL},
        {0, "config-only", NULL, OPT_FLAG, &k.config_only, NULL},
        {0, "config-from", "NETWORK", OPT_TEXT, &k.config_from, NULL},
        {0}};
    int r = args_parse(cli, &create_usage, opts, false, argc, argv, &args);
    if (!r) {
        struct arena a;
        arena_init(&a, CLIENT_ARENA_MAX);
        r = check_options(&k, args.operands[0]);
        if (!r) r = create(cli, &k, args.operands[0], &a);
        arena_fini(&a);
        mem_free(args.operands);
    }
    creation_fini(&k);
    return args_exit(r);
}

/* --- ls, inspect ----------------------------------------------------------------------------- */

/* The driver name that `network create` accepts. */
static json_t *driver(json_t *, const struct field_of *of) {
    return need(
        json_string(json_is_object(json_object_get(of->row, "macvlan")) ? "macvlan" : "overlay"));
}

static const struct field fields[] = {
    {"Name", "name", NULL, COLUMN, NULL},
    {"ID", "name", NULL, COLUMN_NONE, "NETWORK ID"},
    {"App", "app", NULL, COLUMN, NULL},
    {"Subnet", "subnet", NULL, COLUMN, NULL},
    {"Gateway", "gateway", NULL, COLUMN_NONE, NULL},
    {"Internal", "internal", NULL, COLUMN_NONE, NULL},
    {"Driver", NULL, driver, COLUMN_NONE, NULL},
    {"Apps", "apps", rows_format_first_item, COLUMN, "USED BY"},
    {"Labels", "labels", rows_labels_to_string, COLUMN_NONE, NULL},
    {"Label", "labels", rows_labels_to_object, COLUMN_NONE, NULL},
    {"CreatedAt", "created_unix_ms", rows_time, COLUMN_NONE, NULL},
    {"CreatedSince", "created_unix_ms", rows_age, COLUMN, "CREATED"},
    {0}};

static int network_ls(struct cli *cli, int argc, char **argv) {
    Orlop__NetworkListRequest q = ORLOP__NETWORK_LIST_REQUEST__INIT;
    const struct list_command verb = {
        .usage = &ls_usage,
        .method = ORLOP__METHOD__NETWORK_LIST,
        .of_tenants = true,
        .sorted = true,
        .request = &q.base,
        .fields = fields,
    };
    return list_run(cli, &verb, argc, argv);
}

static int fetch_networks(struct client *c, const char *name, struct arena *a,
                          Orlop__NetworkListAnswer **ret) {
    Orlop__NetworkListRequest q = ORLOP__NETWORK_LIST_REQUEST__INIT;
    if (name) q.name = name;
    Orlop__NetworkListAnswer *answer;
    int r = client_call(c, ORLOP__METHOD__NETWORK_LIST, &q, a, &answer);
    if (!r) *ret = answer;
    return r;
}

static int inspect_one(void *ctx, struct client *c, const char *name, struct arena *a) {
    const char *const *format = ctx;
    Orlop__NetworkListAnswer *m;
    int r = fetch_networks(c, name, a, &m);
    for (size_t i = 0; !r && i < m->n_networks; i++)
        r = inspect_print(&inspect_usage, *format, render_json_of(&m->networks[i]->base),
                          docker_network(m->networks[i]));
    return r;
}

static int network_inspect(struct cli *cli, int argc, char **argv) {
    return inspect_run(cli, &inspect_usage, inspect_one, argc, argv);
}

/* --- rm, prune ------------------------------------------------------------------------------- */

static int try_remove(struct client *c, const char *name, struct arena *a, struct err *err) {
    Orlop__NetworkRemoveRequest q = ORLOP__NETWORK_REMOVE_REQUEST__INIT;
    Orlop__RequestId id;
    client_request_id(c, &id);
    q.request = &id;
    q.name = name;
    Orlop__WriteAnswer *answer;
    int r = client_try(c, ORLOP__METHOD__NETWORK_REMOVE, &q, a, &answer, err);
    if (!r) puts(name);
    return r;
}

static int remove_one(void *ctx, struct client *c, const char *name, struct arena *a) {
    const bool *force = ctx;
    struct err err = {0};
    int r = try_remove(c, name, a, &err);
    if (r == 0 || (r == -ENOENT && *force)) return 0;
    return cli_fail(cli_exit_of(r), "%s", err.text);
}

static int network_rm(struct cli *cli, int argc, char **argv) {
    bool force = false;
    const struct opt opts[] = {
        {'f', "force", NULL, OPT_FLAG, &force, "ignore names that do not exist"}, {0}};
    return each_run(cli, &rm_usage, opts, remove_one, &force, argc, argv);
}

static int prune(struct cli *cli, struct arena *a) {
    auto_client struct client *c = NULL;
    Orlop__NetworkListAnswer *m = NULL;
    int r = client_open(cli, &c);
    if (!r) r = fetch_networks(c, NULL, a, &m);
    for (size_t i = 0; !r && i < m->n_networks; i++) {
        struct err err = {0};
        if (*m->networks[i]->app || m->networks[i]->n_apps) continue;
        int e = try_remove(c, m->networks[i]->name, a, &err);
        if (e < 0 && e != -EBUSY && e != -ENOENT) /* joined or removed meanwhile */
            r = cli_fail(cli_exit_of(e), "%s", err.text);
    }
    return r;
}

static int network_prune(struct cli *cli, int argc, char **argv) {
    bool force = false;
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {'f', "force", NULL, OPT_FLAG, &force, "do not prompt for confirmation"}, {0}};
    int r = args_parse(cli, &prune_usage, opts, false, argc, argv, &args);
    if (r) return args_exit(r);
    if (!force && !subcommand_confirm("all unused manually created networks")) return 0;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    return prune(cli, &a);
}

static int network_pool(struct cli *cli, int argc, char **argv) {
    auto_args struct args args = {0};
    int r = args_parse(cli, &pool_usage, NULL, false, argc, argv, &args);
    if (r) return args_exit(r);
    const struct pools_options pools = {.networks = args.operands[0]};
    if (!*pools.networks) return args_error(&pool_usage, "CIDR must not be empty");
    r = pools_check_options(&pools, &pool_usage);
    if (!r) r = pools_connect_and_set(cli, &pools);
    if (!r) printf("the network pool is now %s\n", pools.networks);
    return r;
}

static const struct cli_command verbs[] = {
    {"create", "create a network for apps to join", network_create},
    {"ls", "list the networks", network_ls},
    {"inspect", "show networks and their containers", network_inspect},
    {"rm", "remove manually created networks", network_rm},
    {"prune", "remove unused networks", network_prune},
    {"pool", "enlarge the address pool of networks", network_pool},
    {0}};

int cmd_network(struct cli *cli, int argc, char **argv) {
    return cli_group(cli, argc, argv, verbs);
}

// SPDX-License-Identifier: Apache-2.0
/* orlop node upgrade. It checks all hosts before it changes any. A node that already has the archive is only awaited,
 * so the same command continues an interrupted upgrade, and stops again at a node that has not recovered. */
#include <stdio.h>

#include "cli/client/context.h"
#include "cli/client/open.h"
#include "cli/core/args.h"
#include "cli/operations/hosts/membership.h"
#include "node_setup.h"
#include "proto/base/mem.h"
#include "proto/model/upgrade.h"
#include "proto/platform/host_programs.h"

static const struct usage usage = {
    .line = "node upgrade [OPTIONS] [NODE|USER@HOST...]",
    .summary = "Upgrade Orlop on all nodes, or the given ones, through ssh: one at a time, with\n"
               "the leader last. Containers keep running. Stops at the first failure; run it\n"
               "again to continue. Give the SSH address of a node that was not set up with\n"
               "'orlop node add' from this machine. See 'orlop help ssh'.",
    .examples = "orlop node upgrade --release ~/Downloads",
    .max = -1};

/* The order of the upgrade. Upgrading the leader last causes only one election. */
enum turn { TURN_UNFINISHED, TURN_WORKER, TURN_FOLLOWER, TURN_LEADER, TURN__COUNT };

struct target {
    struct host host;
    enum turn turn;
};

struct upgrade {
    struct release_source release;
    uint32_t timeout_s;
    char context[CONTEXT_NAME_MAX];
    struct client *client;
    const Orlop__Cluster *cluster;
    const Orlop__NodeListAnswer *nodes;
};

/* NAME is a node or an SSH address. */
static int resolve_and_probe_host(const struct upgrade *u, const char *name, bool is_operand,
                                  struct host *ret) {
    auto_strv struct strv known = {0};
    auto_free char *prefix = need(mem_printf("%s ", name));
    const char *address = NULL;
    context_read_list_file(u->context, CONTEXT_HOSTS, &known);
    for (size_t i = 0; i < known.n; i++)
        if (str_starts(known.v[i], prefix)) address = known.v[i] + strlen(prefix);
    if (!address && !is_operand)
        return cli_fail(
            EXIT_FAILED,
            "the SSH address of node %s is unknown; 'orlop node add USER@HOST' records it", name);
    int r = host_init(ret, address ? address : name);
    if (!r) r = host_probe(ret);
    if (!r) r = membership_check_host_is_member(u->cluster, ret);
    if (r || !address || str_eq(ret->identity.name, name)) return r;
    return cli_fail(EXIT_FAILED,
                    "%s is now node %s, not %s; 'orlop node add USER@HOST' records a new address",
                    host_label(ret), ret->identity.name, name);
}

/* A rebuild for a security update may change the guest kernel alone. */
static bool has_release(const struct host *h, const struct release_files *release) {
    return str_eq(h->installed, release->archive.sha256) &&
           str_eq(h->kernel, release->kernel.sha256);
}

static int check_target_and_set_order(const struct upgrade *u, struct target *t) {
    auto_release struct release_files release = {0};
    const struct host *h = &t->host;
    const Orlop__NodeInfo *n = membership_find(u->nodes, h->identity.name);
    if (h->packaged)
        return cli_fail(EXIT_FAILED,
                        "node %s has Orlop in /usr/bin; upgrade it with its package manager",
                        h->identity.name);
    int r = host_load_release(h, &u->release, &release);
    if (r) return r;
    if (n && n->inventory && version_is_older(release.version, n->inventory->version))
        return cli_fail(
            EXIT_FAILED,
            "node %s runs %s, which is newer than %s; 'orlop help install' explains downgrades",
            n->name, n->inventory->version, release.version);
    if (n && n->inventory && version_is_older(n->inventory->version, RELEASE_PREVIOUS) &&
        version_is_older(RELEASE_PREVIOUS, release.version))
        return cli_fail(
            EXIT_FAILED,
            "node %s runs %s, which cannot run beside %s; upgrade all nodes to " RELEASE_PREVIOUS
            " first",
            n->name, n->inventory->version, release.version);
    if (!n || !membership_is_ready(n) || !*h->installed || has_release(h, &release))
        t->turn = TURN_UNFINISHED;
    else if (*n->scheduler)
        t->turn = str_eq(n->scheduler, "leader") ? TURN_LEADER : TURN_FOLLOWER;
    else
        t->turn = TURN_WORKER;
    return membership_save_host_in_context(u->context, h);
}

/* Restarting a working scheduler while another is unavailable could cost the quorum. After an election, the others
 * need a moment to reconnect. */
static int await_other_schedulers(const struct upgrade *u, const char *name) {
    int r = 0;
    for (size_t i = 0; !r && i < u->nodes->n_nodes; i++) {
        const Orlop__NodeInfo *n = u->nodes->nodes[i];
        if (*n->scheduler && !str_eq(n->name, name))
            r = membership_wait_node_ready(u->client, n->name, NULL, u->timeout_s);
    }
    return r;
}

static int upgrade_one(const struct upgrade *u, const struct host *h) {
    auto_release struct release_files release = {0};
    const char *name = h->identity.name;
    const Orlop__NodeInfo *n = membership_find(u->nodes, name);
    int r = host_load_release(h, &u->release, &release);
    bool current = !r && has_release(h, &release);
    if (!r && !current && n && *n->scheduler && membership_is_ready(n))
        r = await_other_schedulers(u, name);
    if (!r && !current) r = host_install(h, &release);
    if (!r) r = membership_wait_node_ready(u->client, name, release.version, u->timeout_s);
    if (r) return cli_fail((enum exit_code) r, "the upgrade stopped at node %s", name);
    host_print_progress(h, "%s %s %s", name, current ? "already runs" : "now runs",
                        release.version);
    return 0;
}

static int upgrade_nodes_in_order(const struct upgrade *u, const struct args *args) {
    size_t n = args->n ? (size_t) args->n : u->nodes->n_nodes;
    auto_free struct target *targets = need(mem_array(n + 1, sizeof *targets));
    bool all_have_keys = true;
    int r = 0;
    for (size_t i = 0; !r && i < n; i++) {
        r = resolve_and_probe_host(u, args->n ? args->operands[i] : u->nodes->nodes[i]->name,
                                   args->n, &targets[i].host);
        if (!r) r = check_target_and_set_order(u, &targets[i]);
        all_have_keys &= *targets[i].host.signing_keys != 0;
    }
    if (!r && !u->release.public_key && !all_have_keys) release_files_note_unchecked_signature();
    for (enum turn turn = TURN_UNFINISHED; turn < TURN__COUNT; turn++)
        for (size_t i = 0; !r && i < n; i++)
            if (targets[i].turn == turn) r = upgrade_one(u, &targets[i].host);
    return r;
}

int node_upgrade(struct cli *cli, int argc, char **argv) {
    struct upgrade u = {.timeout_s = NODE_SETUP_TIMEOUT_S};
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    auto_args struct args args = {0};
    const struct opt opts[] = {{0, "release", "DIR", OPT_TEXT, &u.release.dir,
                                "directory with the release's files (default: the current one)"},
                               {0, "public-key", "FILE", OPT_TEXT, &u.release.public_key,
                                "require the release to be signed with this SSH key"},
                               {0, "wait-timeout", "TIME", OPT_SECONDS, &u.timeout_s,
                                "maximum time for each node to become ready (default 2m)"},
                               {0}};
    int r = args_parse(cli, &usage, opts, false, argc, argv, &args);
    if (r) return args_exit(r);
    if (!context_current(cli, u.context)) snprintf(u.context, sizeof u.context, "default");
    r = client_open(cli, &u.client);
    if (!r) r = membership_fetch_cluster(u.client, &a, &u.cluster);
    if (!r) r = membership_fetch_nodes(u.client, &a, &u.nodes);
    if (!r) r = upgrade_nodes_in_order(&u, &args);
    client_close(u.client);
    return r;
}

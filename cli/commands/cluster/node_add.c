// SPDX-License-Identifier: Apache-2.0
/* orlop node add. Each run probes the host and does only the steps that are missing, so it can be repeated. */
#include <errno.h>
#include <stdio.h>

#include "cli/client/context.h"
#include "cli/client/enroll.h"
#include "cli/client/node_programs.h"
#include "cli/client/open.h"
#include "cli/client/token_create.h"
#include "cli/core/args.h"
#include "cli/operations/hosts/membership.h"
#include "cli/output/render.h"
#include "node_setup.h"

#define NEW_CONTEXT "cluster"

enum { SCHEDULERS_WANTED = 3, RECONNECT_S = 10, TOKEN_TTL_MS = 15 * 60 * 1000 };

static const struct usage usage = {
    .line = "node add [OPTIONS] [USER@]HOST[:PORT]",
    .summary = "Install Orlop on a machine through ssh, and add it to the current cluster. If\n"
               "there is none, start one and create a context for it. The user must be root or\n"
               "have sudo without a password. Safe to run again. See 'orlop help ssh'.",
    .examples = "orlop node add --release ~/Downloads root@192.0.2.1\n"
                "orlop --context staging node add ann@192.0.2.9  # starts a second cluster",
    .min = 1,
    .max = 1};

struct add {
    struct release_source release;
    const char *role, *address;
    char context[CONTEXT_NAME_MAX];
    bool microvm;
    bool selects; /* the context becomes the default */
    struct host host;
};

static const Orlop__Empty empty = ORLOP__EMPTY__INIT;

static bool has_local_cluster(struct cli *cli) {
    auto_client struct client *c = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    const Orlop__MemberListAnswer *list;
    int r = client_try_open(cli, 0, &c, NULL);
    if (r < 0) return r != -ENOENT && r != -ECONNREFUSED; /* client_open reports other errors */
    if (client_try(c, ORLOP__METHOD__MEMBER_LIST, &empty, &a, &list, NULL) < 0) return true;
    return list->n_members && list->members[0]->member && *list->members[0]->member->address;
}

/* *RET_FIRST: the host starts the cluster, or did so in an earlier run. */
static int choose_context(struct cli *cli, struct add *add, bool *ret_first) {
    auto_strv struct strv urls = {0};
    if (!context_current(cli, add->context)) {
        add->selects = !has_local_cluster(cli);
        snprintf(add->context, sizeof add->context, "%s", add->selects ? NEW_CONTEXT : "default");
        if (!add->selects) return 0;
    }
    int r = context_check_name(add->context);
    if (r) return r;
    context_read_list_file(add->context, CONTEXT_SSH, &urls);
    *ret_first = !context_exists(add->context) || (urls.n == 1 && str_eq(urls.v[0], add->host.url));
    if (*ret_first || !add->selects) return 0;
    return cli_fail(EXIT_USAGE,
                    "no cluster is selected: use '--context " NEW_CONTEXT
                    "' to join that one, or --context with a new name to start another");
}

static int install_if_missing(struct add *add) {
    auto_release struct release_files release = {0};
    struct host *h = &add->host;
    if (h->packaged || (*h->installed && (h->microvm || !add->microvm))) return 0;
    h->microvm |= add->microvm;
    int r = host_load_release(h, &add->release, &release);
    if (!r && *h->installed && !str_eq(h->installed, release.archive.sha256))
        return cli_fail(EXIT_FAILED,
                        "%s has another release; name that one with --release, or run 'orlop node "
                        "upgrade' first",
                        host_label(h));
    if (!r && !release.signature) release_files_note_unchecked_signature();
    if (!r) r = host_install(h, &release);
    if (!r) memcpy(h->installed, release.archive.sha256, sizeof h->installed);
    return r;
}

static int check_microvm_host(const struct host *h) {
    if (!str_eq(h->arch, "amd64"))
        return cli_fail(EXIT_FAILED, "%s is %s, but micro-VMs need amd64", host_label(h), h->arch);
    if (!h->packaged) return 0;
    return cli_fail(
        EXIT_FAILED,
        "%s has Orlop as a package, so --microvm cannot add to it; see 'orlop help microvms'",
        host_label(h));
}

/* A link is encrypted only if both ends have WireGuard. host.sh discards the same warning of `join`. */
static void warn_of_unencrypted_traffic(const Orlop__NodeListAnswer *nodes,
                                        const Orlop__NodeInfo *added) {
    if (nodes->n_nodes < 2) return;
    const Orlop__NodeInfo *without = added->inventory->wireguard_key.len ? NULL : added;
    for (size_t i = 0; !without && i < nodes->n_nodes; i++) {
        const Orlop__NodeInfo *n = nodes->nodes[i];
        if (n->connected && n->inventory && !n->inventory->wireguard_key.len) without = n;
    }
    if (without)
        render_message("orlop: warning: container traffic to and from node %s is not encrypted, "
                       "because its kernel has no WireGuard",
                       without->name);
}

/* A distribution may lack a package, or have too old a version. */
static int warn_of_missing_node_features(struct client *c, const struct add *add) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    const char *name = add->host.identity.name;
    const Orlop__NodeListAnswer *nodes;
    node_programs_warn_missing(c, name, "");
    if (add->microvm) node_programs_warn_missing(c, name, PROGRAMS_FOR_MICROVMS);
    int r = membership_fetch_nodes(c, &a, &nodes);
    const Orlop__NodeInfo *n = r ? NULL : membership_find(nodes, name);
    if (!n || !n->inventory) return r;
    warn_of_unencrypted_traffic(nodes, n);
    if (!add->microvm || *n->inventory->microvms) return 0;
    render_printable(n->inventory->no_microvms);
    fprintf(stderr, "orlop: warning: node %s cannot run micro-VMs: %s\n", name,
            n->inventory->no_microvms);
    return 0;
}

/* A machine that has lost its disk must not replace the cluster that the context is for. */
static int check_host_can_start_cluster(const struct add *add) {
    const struct host *h = &add->host;
    auto_strv struct strv hosts = {0};
    context_read_list_file(add->context, CONTEXT_HOSTS, &hosts);
    if (add->role && !str_eq(add->role, "scheduler"))
        return args_error(&usage, "the first node must be a scheduler");
    if (h->is_member && h->identity.role != ROLE_SCHEDULER)
        return cli_fail(EXIT_FAILED,
                        "%s is a worker node; a context needs a scheduler of its cluster",
                        host_label(h));
    if (h->is_member || !hosts.n) return 0;
    return cli_fail(EXIT_FAILED,
                    "%s no longer has the cluster of context %s; see 'orlop help backup', or run "
                    "'orlop context rm %s' to start a new one",
                    host_label(h), add->context, add->context);
}

static int start_cluster(struct cli *cli, struct add *add, struct client **ret) {
    struct host *h = &add->host;
    bool is_new = !context_exists(add->context);
    int r = check_host_can_start_cluster(add);
    if (!r && h->is_member) {
        r = host_run_script_step(h, (const char *[]){"start", NULL});
    } else if (!r) {
        r = install_if_missing(add);
        if (!r) host_print_progress(h, "starting a new cluster");
        if (!r)
            r = host_run_script_step(
                h, (const char *[]){"init", add->address ? "--address" : NULL, add->address, NULL});
        if (!r) r = host_probe(h);
    }
    if (!r) r = context_add_to_list_file(add->context, CONTEXT_SSH, h->url);
    if (!r && add->selects) r = context_select(add->context);
    if (r) return r;
    if (is_new)
        host_print_progress(h, "created the context %s%s", add->context,
                            add->selects ? ", which is now the default" : "");
    if (is_new && !add->selects)
        host_print_progress(
            h,
            "the default context is unchanged: pass '--context %s' to each command, or run "
            "'orlop context use %s'",
            add->context, add->context);
    struct cli selected = *cli;
    selected.context = add->context;
    return client_open(&selected, ret);
}

static int join_host_to_cluster(struct client *c, struct add *add, const Orlop__Cluster *cluster,
                                struct arena *a) {
    struct token_options options = {.role = add->role, .ttl_ms = TOKEN_TTL_MS, .uses = 1};
    char token[TOKEN_TEXT_MAX];
    const char *leader = NULL;
    const Orlop__MemberListAnswer *list;
    int r = client_call(c, ORLOP__METHOD__MEMBER_LIST, &empty, a, &list);
    if (r) return r;
    for (size_t i = 0; i < list->n_members; i++)
        if (list->members[i]->leads && list->members[i]->member)
            leader = list->members[i]->member->address;
    if (!leader) return cli_fail(EXIT_FAILED, "the cluster has no leader; see 'orlop status'");
    if (!options.role) options.role = list->n_members < SCHEDULERS_WANTED ? "scheduler" : "node";
    r = client_create_token(c, cluster, &options, token);
    if (r) return r;
    host_print_progress(&add->host, "joining the cluster");
    r = host_run_script_step(&add->host, (const char *[]){"join", token, leader,
                                                          add->address ? "--address" : NULL,
                                                          add->address, NULL});
    return r ? r : host_probe(&add->host);
}

/* A join that was killed may have stored the certificate without restarting Orlop. */
static int resume_interrupted_join(struct client *c, struct add *add, struct arena *a) {
    const struct host *h = &add->host;
    const Orlop__NodeListAnswer *nodes;
    if (add->role && role_of_name(add->role) != h->identity.role)
        return cli_fail(
            EXIT_FAILED,
            "%s already has the role %s; 'orlop help cluster' explains how to change it",
            h->identity.name, role_name(h->identity.role));
    for (int second = 0; second < RECONNECT_S; second++) {
        int r = membership_fetch_nodes(c, a, &nodes);
        if (r || membership_is_ready(membership_find(nodes, h->identity.name))) return r;
        (void) client_wait(c, 1000);
    }
    if (!h->packaged && !*h->installed) return install_if_missing(add);
    host_print_progress(h, "restarting Orlop");
    return host_run_script_step(h, (const char *[]){"restart", NULL});
}

static int join_or_resume_host(struct cli *cli, struct add *add, struct client **ret) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    const Orlop__Cluster *cluster = NULL;
    int r = client_open(cli, ret);
    if (r == EXIT_NOT_RUNNING)
        return cli_fail(EXIT_NOT_RUNNING,
                        "cannot reach the cluster that %s would join; to start a new one, pass "
                        "--context with a new name",
                        host_label(&add->host));
    if (!r) r = membership_fetch_cluster(*ret, &a, &cluster);
    if (!r)
        r = add->host.is_member ? membership_check_host_is_member(cluster, &add->host)
                                : install_if_missing(add);
    if (r) return r;
    return add->host.is_member ? resume_interrupted_join(*ret, add, &a)
                               : join_host_to_cluster(*ret, add, cluster, &a);
}

static int add_node_over_ssh(struct cli *cli, struct add *add) {
    auto_client struct client *c = NULL;
    struct host *h = &add->host;
    bool first = false;
    int r = choose_context(cli, add, &first);
    if (!r) r = host_probe(h);
    if (!r && add->microvm) r = check_microvm_host(h);
    if (!r) r = first ? start_cluster(cli, add, &c) : join_or_resume_host(cli, add, &c);
    if (!r && add->microvm) r = install_if_missing(add); /* for an existing node */
    if (!r) r = membership_wait_node_ready(c, h->identity.name, NULL, NODE_SETUP_TIMEOUT_S);
    if (!r) r = membership_save_host_in_context(add->context, h);
    if (!r) r = warn_of_missing_node_features(c, add);
    if (r) return r;
    if (!h->has_systemd)
        fprintf(
            stderr,
            "orlop: warning: %s has no systemd; arrange for 'orlop dev --detach' to run at boot\n",
            host_label(h));
    host_print_progress(h, "%s %s is up",
                        h->identity.role == ROLE_SCHEDULER ? "scheduler" : "worker node",
                        h->identity.name);
    return 0;
}

int node_add(struct cli *cli, int argc, char **argv) {
    struct add add = {0};
    char full[ADDRESS_MAX];
    auto_args struct args args = {0};
    const struct opt opts[] = {{0, "release", "DIR", OPT_TEXT, &add.release.dir,
                                "directory with the release's files (default: the current one)"},
                               {0, "public-key", "FILE", OPT_TEXT, &add.release.public_key,
                                "require the release to be signed with this SSH key"},
                               {0, "role", "ROLE", OPT_TEXT, &add.role,
                                "scheduler or node (default: scheduler until there are three)"},
                               {0, "address", "HOST[:PORT]", OPT_TEXT, &add.address,
                                "address that a scheduler advertises to other nodes"},
                               {0, "microvm", NULL, OPT_FLAG, &add.microvm,
                                "also install QEMU and the guest kernel for micro-VMs"},
                               {0}};
    int r = args_parse(cli, &usage, opts, false, argc, argv, &args);
    if (r) return args_exit(r);
    if (add.role && !str_eq(add.role, "scheduler") && !str_eq(add.role, "node"))
        return args_error(&usage, "--role must be scheduler or node");
    if (add.address && !*address_with_port(add.address, full))
        return args_error(&usage, "--address: '%s' is not a valid HOST[:PORT]", add.address);
    r = host_init(&add.host, args.operands[0]);
    if (!r) r = cli_paths(cli);
    return r ? r : add_node_over_ssh(cli, &add);
}

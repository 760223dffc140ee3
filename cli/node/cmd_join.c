// SPDX-License-Identifier: Apache-2.0
/* orlop join: checks that this machine has no apps, obtains an identity from a scheduler, stores it in
 * STATE/cluster, and restarts the scheduler and agent. An interrupted join resumes with the same key. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cli/client/enroll.h"
#include "cli/client/join_check.h"
#include "cli/client/pools.h"
#include "cli/core/args.h"
#include "cli/node/linux/anchor.h"
#include "cli/output/prompt.h"
#include "cli/output/render.h"
#include "proto/base/buf.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/identity/identity.h"
#include "proto/identity/members.h"
#include "proto/identity/seal.h"
#include "proto/identity/state_reset.h"
#include "proto/model/node_files.h"
#include "proto/model/tenant.h"
#include "snapshot_api.pb-c.h"

enum { RESPONSE_TIMEOUT_MS = 10000, RESTART_S = 30 };

static const struct usage usage = {
    .line = "join [OPTIONS] ADDRESS --token -",
    .summary = "Join this machine to the cluster with a scheduler at ADDRESS. The machine must\n"
               "have no apps. 'orlop init' and 'orlop token create' print the complete command.",
    .min = 1,
    .max = 1};

struct join {
    const char *token, *name, *address;
    bool again, force;
    struct node_nat endpoint;
    char dir[PATHS_FULL_MAX]; /* STATE/cluster */
};

/* --- preconditions --------------------------------------------------------------------------- */

static int check_not_joined(const struct join *j) {
    struct identity *id;
    if (j->again || identity_load(j->dir, &id, NULL) < 0) return 0;
    int r = cli_fail(EXIT_FAILED,
                     "this machine is already %s %s of a cluster; run 'orlop node rm %s' in that "
                     "cluster, then retry with --again",
                     role_name(identity_info(id)->role), identity_info(id)->name,
                     identity_info(id)->name);
    identity_free(id);
    return r;
}

static int fail_has_apps(const Orlop__AppListAnswer *list) {
    struct buf names;
    buf_init(&names, 1000);
    for (size_t i = 0; i < list->n_apps; i++)
        buf_printf(&names, "%s%s", i ? ", " : "", list->apps[i]->name);
    int r = cli_fail(
        EXIT_FAILED,
        "this machine runs apps of its own: %s. Remove them with 'orlop down', or run 'orlop "
        "init' here and 'orlop join' on the other one",
        buf_str(&names));
    buf_fini(&names);
    return r;
}

/* With other nodes, the app list is cluster-wide, and suggesting `orlop down` would be harmful. */
static bool has_other_nodes(struct client *c, struct arena *a) {
    Orlop__Empty q = ORLOP__EMPTY__INIT;
    struct err err = {0};
    Orlop__NodeListAnswer *answer;
    int r = client_try(c, ORLOP__METHOD__NODE_LIST, &q, a, &answer, &err);
    return r < 0 || answer->n_nodes > 1;
}

/* Returns 0 if this machine is not in a cluster. */
static int fail_if_cluster_member(const struct join *j, bool schedules) {
    struct identity *id;
    if (identity_load(j->dir, &id, NULL) < 0) return 0;
    const char *name = identity_info(id)->name;
    int r = cli_fail(EXIT_FAILED,
                     "this machine is still %s of its cluster. First run 'orlop node drain %s', %s"
                     "and 'orlop node rm --force %s' on another scheduler",
                     name, name, schedules ? "'orlop node demote' for it, " : "", name);
    identity_free(id);
    return r;
}

/* The cluster has no record of a standalone machine's snapshots, so the node would delete them. */
static int check_snapshot_loss(struct client *c, struct arena *a, const struct join *j) {
    Orlop__SnapListRequest q = ORLOP__SNAP_LIST_REQUEST__INIT;
    const Orlop__SnapListAnswer *list;
    bool any = false;
    if (has_other_nodes(c, a)) return 0; /* `node rm` checks the members of a cluster */
    q.everybody = true;
    int r = client_call(c, ORLOP__SNAPSHOT_METHOD__SNAPSHOT_LIST, &q, a, &list);
    if (r) return r;
    for (size_t i = 0; i < list->n_snapshots; i++) {
        const Orlop__SnapInfo *m = list->snapshots[i];
        const struct tenant_id owner = tenant_of(m->app);
        if (m->n_copies) continue;
        render_message("this machine has the only copy of snapshot %s%s%s%s", m->name,
                       owner.set ? " of tenant " : "", owner.name,
                       m->automatic ? ", with the data of removed containers" : "");
        any = true;
    }
    if (!any || j->force) return 0;
    return cli_fail(EXIT_FAILED, "joining deletes these snapshots: save them with 'orlop snapshot "
                                 "export', then join with --force");
}

/* A worker node and a removed scheduler cannot list apps. Neither has apps of its own. */
static int check_no_local_apps(struct cli *cli, const struct join *j) {
    auto_client struct client *c = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    struct err err = {0};
    const Orlop__AppListAnswer *list;
    Orlop__AppListRequest q = ORLOP__APP_LIST_REQUEST__INIT;
    q.everybody = true;
    int r = client_try_open(cli, RESPONSE_TIMEOUT_MS, &c, &err);
    if (r < 0) return cli_fail(EXIT_FAILED, "cannot reach the local Orlop: %s", err.text);
    r = client_try(c, ORLOP__METHOD__APP_LIST, &q, &a, &list, &err);
    bool demoted = r == -EPERM || r == -EACCES;
    bool shared = r == 0 && list->n_apps && has_other_nodes(c, &a);
    int member = demoted || shared ? fail_if_cluster_member(j, shared) : 0;
    if (member)
        r = member;
    else if (r == 0)
        r = list->n_apps ? fail_has_apps(list) : check_snapshot_loss(c, &a, j);
    else
        r = r == -ENOTCONN || r == -EKEYREVOKED ? 0 : cli_fail(cli_exit_of(r), "%s", err.text);
    return r;
}

static int start_daemons(struct cli *cli) {
    char *argv[] = {(char[]){"dev"}, (char[]){"--detach"}, NULL};
    return cmd_dev(cli, 2, argv);
}

/* If Orlop has never run here, there are no apps, and it is started only after enrollment. */
static int check_host_can_join(struct cli *cli, const struct join *j, bool *ret_runs) {
    char raft[PATHS_FULL_MAX];
    int r = check_not_joined(j);
    if (r) return r;
    *ret_runs = anchor_holder(&cli->paths, "anchor") > 0;
    if (!*ret_runs && access(paths_state(&cli->paths, "raft", raft), F_OK) < 0) return 0;
    if (!*ret_runs) r = start_daemons(cli);
    *ret_runs = true;
    return r ? r : check_no_local_apps(cli, j);
}

/* --- saving the new identity ----------------------------------------------------------------- */

/* A scheduler adds itself to the member list, without an ID yet (see scheduler/cluster). */
static int save_members(const struct join *j, const struct admission *a, struct err *err) {
    const Orlop__JoinAnswer *m = a->answer;
    Orlop__Members all = ORLOP__MEMBERS__INIT;
    Orlop__Member self = ORLOP__MEMBER__INIT;
    char ip[HOST_IP_MAX], own[ADDRESS_MAX];
    if (m->members) all = *m->members;
    Orlop__Member **list = need(mem_array(all.n_members + 1, sizeof *list));
    if (all.n_members) memcpy(list, all.members, all.n_members * sizeof *list);
    all.members = list;
    self.node = m->name;
    self.address =
        address_with_port(j->address ? j->address : host_from_ip(&a->own_address, ip), own);
    if (m->key.len) list[all.n_members++] = &self;
    int r = members_save(j->dir, &all, err);
    mem_free(list);
    return r;
}

static int save_join_credentials(const struct join *j, const struct admission *a) {
    const Orlop__JoinAnswer *m = a->answer;
    struct err err = {0};
    enum role role = role_of_name(m->role);
    if (role != ROLE_NODE && role != ROLE_SCHEDULER) {
        enroll_delete_pending_key(j->dir);
        return cli_fail(EXIT_FAILED,
                        "this token is for users (role %s): use it with 'orlop context create'",
                        m->role);
    }
    int r = state_reset_write_markers(j->dir, &err);
    if (!r) r = node_endpoint_save(j->dir, &j->endpoint, &err);
    if (!r) r = save_members(j, a, &err);
    if (!r && m->key.len == SEAL_KEY_LEN) r = seal_save_key(j->dir, m->key.data, &err);
    if (!r && m->key.len)
        r = seal_save_other_keys(j->dir, m->more_keys.data, m->more_keys.len, &err);
    return r < 0 ? cli_fail(EXIT_FAILED, "%s", err.text) : enroll_save(j->dir, a);
}

/* Enrollment used the address on the command line, but the node then connects to the schedulers'
 * advertised addresses, which may be unreachable. */
static void print_reachability_hint(const Orlop__Members *m) {
    fprintf(stderr, "orlop: this node was admitted; check that it can reach the schedulers:");
    for (size_t i = 0; i < m->n_members; i++)
        fprintf(stderr, "%s %s", i ? "," : "", m->members[i]->address);
    fprintf(stderr, m->n_members == 1 ? ". If that is wrong, correct it there with 'orlop init "
                                        "--address', then run this with --again\n"
                                      : "\n");
}

/* The scheduler adds "-2" to a name that is taken. */
static void warn_name_taken(const char *wanted, const char *got) {
    if (!wanted || !str_starts(got, wanted) || got[strlen(wanted)] != '-') return;
    fprintf(stderr,
            "orlop: the name %s is taken. If this machine used it before, remove the old node with "
            "'orlop node rm'; see 'orlop help cluster'\n",
            wanted);
}

static int join(struct cli *cli, struct join *j, const char *to) {
    struct admission a;
    bool runs;
    char host[CERT_NAME_MAX + 1] = "";
    int r = check_host_can_join(cli, j, &runs);
    if (r) return r;
    const char *name = !j->name && gethostname(host, sizeof host - 1) == 0 ? host : j->name;
    r = anchor_make_dirs(&cli->paths);
    if (r) return r;
    r = enroll_request(j->dir, to, j->token, name, &a);
    if (!r) r = save_join_credentials(j, &a);
    if (!r) {
        const struct probe_result unknown = {.state = PROBES_UNKNOWN};
        (void) probe_result_save(&cli->paths, &unknown); /* clears a stale result */
        r = runs ? anchor_restart_daemons(&cli->paths, RESTART_S) : start_daemons(cli);
        if (!r) r = join_check(cli, a.answer);
        if (r && a.answer->members) print_reachability_hint(a.answer->members);
        if (!r) r = join_check_node_connectivity(cli, a.answer);
    }
    if (!r) {
        struct pools pools = pools_from_pb(a.answer->pools);
        printf("This machine joined the cluster as %s %s.\n", a.answer->role, a.answer->name);
        fflush(stdout);
        warn_name_taken(name, a.answer->name);
        pools_warn_of_host_overlap(&pools);
    }
    enroll_fini(&a);
    return r;
}

int cmd_join(struct cli *cli, int argc, char **argv) {
    struct join j = {0};
    const char *endpoint = NULL;
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {0, "token", "TOKEN", OPT_TEXT, &j.token,
         "the token, or - for stdin (safer: other users can read arguments)"},
        {0, "name", "NAME", OPT_TEXT, &j.name,
         "node name (default: the host name); a number is appended if it is in use"},
        {0, "address", "HOST[:PORT]", OPT_TEXT, &j.address,
         "address to advertise to other nodes, for a scheduler"},
        {0, "endpoint", "IP[:PORT]", OPT_TEXT, &endpoint,
         "public address and UDP port behind NAT (default: detected, port 7672)"},
        {0, "again", NULL, OPT_FLAG, &j.again,
         "join even if this machine was in a cluster or is a clone of a node"},
        {0, "force", NULL, OPT_FLAG, &j.force, "delete the snapshots that only this machine has"},
        {0}};
    int r = args_parse(cli, &usage, opts, false, argc, argv, &args);
    if (r) return args_exit(r);
    char own[ADDRESS_MAX], *token = NULL;
    r = j.token ? prompt_token(j.token, &token)
                : args_error(&usage,
                             "--token is missing: 'orlop token create' on a scheduler prints one");
    j.token = token;
    if (!r && j.address && !*address_with_port(j.address, own))
        r = args_error(&usage, "--address: '%s' is not a valid HOST[:PORT]", j.address);
    if (!r && j.address) j.endpoint = node_endpoint_if_behind_nat(own);
    if (!r && endpoint && node_endpoint_parse(endpoint, &j.endpoint) < 0)
        r = args_error(&usage,
                       "--endpoint: '%s' is not a usable IPv4 address with an optional port",
                       endpoint);
    if (!r) r = cli_paths(cli);
    if (!r && geteuid() != 0) r = cli_fail(EXIT_NOT_PERMITTED, "orlop join needs root");
    cli->context = "default"; /* always the local machine */
    paths_state(&cli->paths, "cluster", j.dir);
    if (!r) r = join(cli, &j, args.operands[0]);
    prompt_free_secret(token);
    return r;
}

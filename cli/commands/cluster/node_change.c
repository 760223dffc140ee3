// SPDX-License-Identifier: Apache-2.0
#include "node_change.h"

#include <errno.h>
#include <stdio.h>

#include "cli/client/context.h"
#include "cli/client/open.h"
#include "cli/client/wait.h"
#include "cli/commands/subcommand.h"
#include "cli/output/render.h"
#include "node_data.h"
#include "node_failovers.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

enum {
    POLL_MS = 500,
    STALLED_MS = 12000, /* no container has left for this long */
    DRAIN_S = 600,      /* without --wait-timeout, for a drain that is slow but not blocked */
};

static const struct usage activate_usage = {
    .line = "node activate NODE...",
    .summary = "Make a drained or cordoned node schedulable again. Containers do not move back\n"
               "until you run 'orlop node rebalance'.",
    .min = 1,
    .max = -1};
static const struct usage cordon_usage = {
    .line = "node cordon NODE...",
    .summary = "Mark a node as unschedulable. Its containers keep running.",
    .min = 1,
    .max = -1};
static const struct usage drain_usage = {
    .line = "node drain [OPTIONS] NODE...",
    .summary = "Move all containers off a node and wait until it is empty. Each container stops\n"
               "once its replacement is ready. One with data on the node stays until you run\n"
               "'orlop move', unless it has a standby: then it fails over without loss.\n"
               "'orlop node activate' undoes the drain.",
    .min = 1,
    .max = -1};
static const struct usage demote_usage = {
    .line = "node demote NODE...",
    .summary = "Turn a scheduler into a worker node. Its containers keep running.",
    .min = 1,
    .max = -1};
static const struct usage rm_usage = {
    .line = "node rm [OPTIONS] NODE...",
    .may_harm = true,
    .summary = "Remove a node from the cluster and revoke its certificate.",
    .min = 1,
    .max = -1};
static const struct usage rebalance_usage = {
    .line = "node rebalance [OPTIONS]",
    .summary = "Move containers to new or recovered nodes, a few at a time. Each container stops\n"
               "once its replacement is ready."};

/* --- modes ---------------------------------------------------------------------------------- */

static int set_mode(struct client *c, const char *name, Orlop__NodeMode mode, struct arena *a) {
    Orlop__NodeModeRequest q = ORLOP__NODE_MODE_REQUEST__INIT;
    Orlop__WriteAnswer *answer;
    q.node = name;
    q.mode = mode;
    return client_call_write(c, ORLOP__METHOD__NODE_MODE, &q, a, &answer);
}

static int activate_one(void *, struct client *c, const char *name, struct arena *a) {
    return set_mode(c, name, ORLOP__NODE_MODE__NODE_ACTIVE, a);
}

int node_activate(struct cli *cli, int argc, char **argv) {
    return each_run(cli, &activate_usage, NULL, activate_one, NULL, argc, argv);
}

static int cordon_one(void *, struct client *c, const char *name, struct arena *a) {
    return set_mode(c, name, ORLOP__NODE_MODE__NODE_CORDONED, a);
}

int node_cordon(struct cli *cli, int argc, char **argv) {
    return each_run(cli, &cordon_usage, NULL, cordon_one, NULL, argc, argv);
}

/* --- drain ---------------------------------------------------------------------------------- */

constexpr uint32_t NO_TIMEOUT = UINT32_MAX;

struct drain {
    bool detach;
    uint32_t timeout_s;
    struct strv said;    /* the blockers that were printed last */
    uint32_t tasks;      /* remaining on the node */
    int64_t progress_ms; /* when that number last changed */
    struct wait wait;
    bool down;          /* the node is down; its tasks remain until it reconnects */
    size_t only_copies; /* how many items only this node has */
};

/* True: the drain is blocked. The list of containers that cannot leave is truncated, and others may be queued
 * behind them, so one entry is enough once nothing leaves any more. */
static bool update_drain_and_check_blocked(struct drain *d, const Orlop__NodeInfo *n) {
    if (d->tasks != n->tasks) d->progress_ms = clock_mono_ms();
    d->tasks = n->tasks;
    d->down = !n->connected;
    bool stalled = clock_mono_ms() - d->progress_ms >= STALLED_MS;
    return d->down || n->n_stays >= n->tasks || (n->n_stays && stalled);
}

static void print_new_blockers(struct drain *d, const char *node, const Orlop__NodeInfo *n) {
    for (size_t i = 0; i < n->n_stays; i++)
        if (!strv_has(&d->said, n->stays[i])) render_message("%s: %s", node, n->stays[i]);
    strv_fini(&d->said);
    for (size_t i = 0; i < n->n_stays; i++) ensure(strv_add(&d->said, n->stays[i]) == 0);
}

/* -EAGAIN: tasks remain. -EBUSY: the drain is blocked. */
static int poll_drain(struct drain *d, struct client *c, const char *name) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__NodeInspectRequest q = ORLOP__NODE_INSPECT_REQUEST__INIT;
    q.node = name;
    const Orlop__NodeInfo *n;
    int r = client_call(c, ORLOP__METHOD__NODE_INSPECT, &q, &a, &n);
    if (!r) {
        print_new_blockers(d, name, n);
        d->only_copies = n->n_only_copies;
        bool blocked = update_drain_and_check_blocked(d, n);
        bool stuck = wait_check(&d->wait, blocked, clock_mono_ms()) != WAIT_CONTINUE && blocked;
        r = !n->tasks ? (n->pending_copies ? -EAGAIN : 0) : stuck ? -EBUSY : -EAGAIN;
    }
    return r;
}

static int count_only_copies(struct client *c, const char *name, struct arena *a, size_t *ret) {
    Orlop__NodeInspectRequest q = ORLOP__NODE_INSPECT_REQUEST__INIT;
    const Orlop__NodeInfo *n;
    q.node = name;
    const int r = client_call(c, ORLOP__METHOD__NODE_INSPECT, &q, a, &n);
    if (!r) *ret = n->n_only_copies;
    return r;
}

static int drain_one(void *ctx, struct client *c, const char *name, struct arena *a) {
    struct drain *d = ctx;
    struct node_failovers failovers = {0};
    int r = d->detach ? 0 : node_failovers_list_expected(c, name, a, &failovers);
    if (!r) r = set_mode(c, name, ORLOP__NODE_MODE__NODE_DRAINING, a);
    bool has_data = false;
    if (!r && !d->detach) r = count_only_copies(c, name, a, &d->only_copies);
    const size_t reported = d->only_copies;
    if (!r && !failovers.n) r = node_data_report(c, name, true, &has_data);
    if (r || d->detach) return r;
    d->progress_ms = clock_mono_ms();
    uint32_t limit_s = d->timeout_s == NO_TIMEOUT ? DRAIN_S : d->timeout_s;
    d->wait = wait_start(d->timeout_s == NO_TIMEOUT ? 0 : d->timeout_s, clock_mono_ms());
    int64_t deadline_ms = clock_mono_ms() + (int64_t) limit_s * 1000;
    client_catch_interrupt(c);
    while ((r = poll_drain(d, c, name)) == -EAGAIN && clock_mono_ms() < deadline_ms)
        if (client_wait(c, POLL_MS) < 0) break;
    if (client_interrupted(c)) {
        fprintf(stderr,
                "\norlop: no longer waiting; %s keeps draining. 'orlop node activate %s' cancels "
                "the drain\n",
                name, name);
        return EXIT_INTERRUPTED;
    }
    if (r == -EBUSY && d->down)
        return cli_fail(EXIT_FAILED,
                        "%s is down: the drain resumes when it is back; movable containers already "
                        "run elsewhere. Start the node; if it is lost, run 'orlop node rm %s'",
                        name, name);
    if (r == -EBUSY)
        return cli_fail(EXIT_FAILED,
                        "%s keeps %u container%s that cannot move now; the drain continues. 'orlop "
                        "node activate %s' cancels the drain",
                        name, d->tasks, d->tasks == 1 ? "" : "s", name);
    if (r == -EAGAIN)
        return cli_fail(EXIT_FAILED, "%s is not empty after %u s; the drain continues", name,
                        limit_s);
    if (!r) r = node_failovers_wait(c, &failovers, d->timeout_s == NO_TIMEOUT ? 0 : d->timeout_s);
    /* The first report omits images that were being copied, and a copy can fail. */
    const bool has_unreported_data = d->only_copies > reported;
    if (!r && (failovers.n || has_unreported_data)) r = node_data_report(c, name, true, &has_data);
    if (!r)
        render_message(
            "The logs of its former containers stay on %s; 'orlop node rm' makes them unavailable.",
            name);
    if (!r) printf("%s is empty%s\n", name, has_data ? " of containers, but still has data" : "");
    return r;
}

int node_drain(struct cli *cli, int argc, char **argv) {
    struct drain d = {.timeout_s = NO_TIMEOUT};
    const struct opt opts[] = {{'d', "detach", NULL, OPT_FLAG, &d.detach, "do not wait"},
                               {0, "wait-timeout", "TIME", OPT_SECONDS, &d.timeout_s,
                                "maximum time to wait (default 10m)"},
                               {0}};
    int r = each_run(cli, &drain_usage, opts, drain_one, &d, argc, argv);
    strv_fini(&d.said);
    return r;
}

/* --- demote, rm ------------------------------------------------------------------------------- */

static int demote_one(void *, struct client *c, const char *name, struct arena *a) {
    Orlop__MemberRemoveRequest q = ORLOP__MEMBER_REMOVE_REQUEST__INIT;
    Orlop__WriteAnswer *answer;
    q.node = name;
    int r = client_call(c, ORLOP__METHOD__MEMBER_REMOVE, &q, a, &answer);
    if (!r) printf("%s is no longer a scheduler\n", name);
    if (!r)
        fputs("A context or deploy token that knows no other scheduler must be created again.\n",
              stderr);
    return r;
}

int node_demote(struct cli *cli, int argc, char **argv) {
    return each_run(cli, &demote_usage, NULL, demote_one, NULL, argc, argv);
}

struct node_removal {
    const struct cli *cli;
    bool force;
};

static int rm_one(void *ctx, struct client *c, const char *name, struct arena *) {
    const struct node_removal *rm = ctx;
    char context[CONTEXT_NAME_MAX];
    Orlop__NodeRemoveRequest q = ORLOP__NODE_REMOVE_REQUEST__INIT;
    bool loses_data = false;
    int r = node_data_report(c, name, !rm->force, &loses_data);
    if (r) return r;
    q.node = name;
    q.force = rm->force;
    r = client_write(c, ORLOP__METHOD__NODE_REMOVE, &q);
    if (!r && loses_data)
        render_message("removed node %s; the cluster no longer has that data", name);
    if (!r) render_message("'orlop logs' no longer shows the logs that were on %s", name);
    if (!r && context_current(rm->cli, context)) context_forget_node(context, name);
    return r;
}

int node_rm(struct cli *cli, int argc, char **argv) {
    struct node_removal rm = {.cli = cli};
    const struct opt opts[] = {{'f', "force", NULL, OPT_FLAG, &rm.force,
                                "remove it even if it is up or has the only copy of some data"},
                               {0}};
    return each_run(cli, &rm_usage, opts, rm_one, &rm, argc, argv);
}

/* --- rebalance ------------------------------------------------------------------------------ */

static void print_moves(const Orlop__NodeRebalanceAnswer *a) {
    static const char *const head[] = {"NAME", "FROM", "TO"};
    struct table_out t;
    if (!a->n_moves) {
        puts("nothing to move");
        return;
    }
    table_begin(&t, head, array_len(head));
    for (size_t i = 0; i < a->n_moves; i++) {
        table_cell(&t, "%s", a->moves[i]->name);
        table_cell(&t, "%s", a->moves[i]->from);
        table_cell(&t, "%s", a->moves[i]->to);
    }
    table_print(&t);
}

int node_rebalance(struct cli *cli, int argc, char **argv) {
    Orlop__NodeRebalanceRequest q = ORLOP__NODE_REBALANCE_REQUEST__INIT;
    bool dry_run = false;
    const struct opt opts[] = {
        {0, "dry-run", NULL, OPT_FLAG, &dry_run, "show the planned moves without applying them"},
        {0}};
    auto_args struct args args = {0};
    int r = args_parse(cli, &rebalance_usage, opts, false, argc, argv, &args);
    if (r) return args_exit(r);
    auto_client struct client *c = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__NodeRebalanceAnswer *answer;
    r = client_open(cli, &c);
    if (!r) {
        q.dry_run = dry_run;
        r = client_call_write(c, ORLOP__METHOD__NODE_REBALANCE, &q, &a, &answer);
    }
    if (!r) print_moves(answer);
    return r;
}

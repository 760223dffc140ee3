// SPDX-License-Identifier: Apache-2.0
/* orlop recover. With --failover it does only the steps that remain, so an interrupted command can be repeated, and it
 * also works on a survivor that is the leader already. */
#include <errno.h>
#include <stdio.h>

#include "cli/client/client.h"
#include "cli/client/open.h"
#include "cli/core/args.h"
#include "cli/output/prompt.h"
#include "cli/output/render.h"
#include "proto/base/clock.h"
#include "recover_standbys.h"

enum {
    PATIENCE_MS = 30000,
    NODE_POLL_MS = 250,
    SESSION_TIMEOUT_MS = 10000, /* by then the leader has ended the session of a node that is off */
    NODE_DOWN_TIMEOUT_MS = 120000,
};

static const struct usage usage = {
    .line = "recover [OPTIONS] --lost NODE...",
    .summary = "Make this the only scheduler after the quorum is lost. Its state is kept,\n"
               "containers keep running, and new schedulers can join.\n"
               "\n"
               "First make sure that the other schedulers are switched off. If they are only\n"
               "unreachable, there would be two independent clusters. As a safeguard, you must\n"
               "list all of them.",
    .examples = "orlop recover --lost m1 --failover\n"
                "orlop recover --lost m2 --lost m3",
    .min = 0,
    .max = -1};

struct recover_options {
    struct strv lost;
    bool failover, yes;
    uint32_t timeout_s;
};

/* --- the lost nodes -------------------------------------------------------------------------- */

static int check_nodes_exist(struct client *c, const struct strv *names) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__Empty q = ORLOP__EMPTY__INIT;
    Orlop__NodeListAnswer *list;
    int r = client_call(c, ORLOP__METHOD__NODE_LIST, &q, &a, &list);
    for (size_t i = 0; !r && i < names->n; i++) {
        size_t k = 0;
        while (k < list->n_nodes && !str_eq(list->nodes[k]->name, names->v[i])) k++;
        if (k == list->n_nodes) r = cli_fail(cli_exit_of(-ENOENT), "no such node: %s", names->v[i]);
    }
    return r;
}

/* Any scheduler responds, so a wrong name is rejected before the user confirms a plan. */
static int check_schedulers_exist(struct client *c, const struct strv *names) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__Empty q = ORLOP__EMPTY__INIT;
    Orlop__MemberListAnswer *list;
    int r = client_call(c, ORLOP__METHOD__MEMBER_LIST, &q, &a, &list);
    for (size_t i = 0; !r && i < names->n; i++) {
        bool exists = false;
        for (size_t k = 0; k < list->n_members; k++) {
            const Orlop__Member *m = list->members[k]->member;
            exists |= m && str_eq(m->node, names->v[i]);
        }
        if (!exists)
            r = cli_fail(cli_exit_of(-ENOENT), "%s is not one of the other schedulers",
                         names->v[i]);
    }
    return r;
}

/* Sets *RET if LOST names every scheduler but one, and there are several. */
static int check_leaves_one_scheduler(struct client *c, const struct strv *lost, bool *ret) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__Empty q = ORLOP__EMPTY__INIT;
    Orlop__MemberListAnswer *list;
    int r = client_call(c, ORLOP__METHOD__MEMBER_LIST, &q, &a, &list);
    if (r) return r;

    size_t n_lost = 0;
    for (size_t i = 0; i < list->n_members; i++)
        n_lost += list->members[i]->member && strv_has(lost, list->members[i]->member->node);
    *ret = n_lost && n_lost + 1 == list->n_members;
    return 0;
}

/* Until the leader has marked a node down, a failover would try to copy from it. Returns -EBUSY if one stays up. */
static int await_nodes_down(struct client *c, const struct strv *lost, struct err *err) {
    const int64_t began_ms = clock_mono_ms();
    for (;;) {
        SCOPED_ARENA(a, CLIENT_ARENA_MAX);
        Orlop__Empty q = ORLOP__EMPTY__INIT;
        Orlop__NodeListAnswer *list;
        int r = client_try(c, ORLOP__METHOD__NODE_LIST, &q, &a, &list, err);
        if (r < 0) return r;

        const Orlop__NodeInfo *up = NULL;
        for (size_t i = 0; i < list->n_nodes; i++)
            if (strv_has(lost, list->nodes[i]->name) && !str_eq(list->nodes[i]->state, "down"))
                up = list->nodes[i];
        if (!up) return 0;

        if (clock_mono_ms() - began_ms >
            (up->connected ? SESSION_TIMEOUT_MS : NODE_DOWN_TIMEOUT_MS))
            return err_say(err, -EBUSY, "node %s is up, so its services stay there", up->name);
        r = client_wait(c, NODE_POLL_MS);
        if (r < 0) return err_say(err, r, "interrupted");
    }
}

/* --- the recovery ---------------------------------------------------------------------------- */

/* The scheduler restarts to apply the recovery. */
static int recover_lost_quorum(struct client *c, const struct strv *lost) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__MemberRecoverRequest q = ORLOP__MEMBER_RECOVER_REQUEST__INIT;
    Orlop__AppListRequest needs_leader = ORLOP__APP_LIST_REQUEST__INIT;
    Orlop__WriteAnswer *answer;
    Orlop__AppListAnswer *apps;
    q.lost = lost->v;
    q.n_lost = lost->n;
    int r = client_call(c, ORLOP__METHOD__MEMBER_RECOVER, &q, &a, &answer);
    if (r) return r;

    client_set_retry_ms(c, PATIENCE_MS);
    r = client_call(c, ORLOP__METHOD__APP_LIST, &needs_leader, &a, &apps);
    if (r) return r;
    puts("this scheduler is now the only one, and the leader; add others with 'orlop token "
         "create'");
    fflush(stdout);
    return 0;
}

/* Waits so that an `orlop failover` can follow at once. A node may be up although its scheduler is lost. */
static int recover_cluster(struct client *c, const struct strv *lost) {
    struct err ignored = {0};
    int r = recover_lost_quorum(c, lost);
    if (!r) (void) await_nodes_down(c, lost, &ignored);
    return r;
}

/* --- the takeover ---------------------------------------------------------------------------- */

static int confirm_takeover(const struct recover_options *o, const struct lost_primaries *l,
                            bool removes_schedulers) {
    lost_primaries_print(l);
    if (removes_schedulers) render_message("This node becomes the only scheduler.");
    for (size_t i = 0; i < o->lost.n; i++)
        render_message(
            "%s must be switched off. If it is only unreachable, its services will run twice.",
            o->lost.v[i]);
    return o->yes ? 0 : prompt_confirm(NULL, NULL, 0);
}

static int fetch_once_down(struct client *c, const struct strv *lost, struct arena *a,
                           struct lost_primaries *ret) {
    struct err err = {0};
    if (await_nodes_down(c, lost, &err) < 0) return cli_fail(EXIT_FAILED, "%s", err.text);

    int r = lost_primaries_fetch(c, lost, a, ret);
    if (!r && !ret->has_leader)
        r = cli_fail(EXIT_FAILED, "the cluster has lost its leader; repeat the command");
    return r;
}

/* Asks again only if there is a standby that the user has not seen in SHOWN. */
static int recover_and_fail_over(struct client *c, const struct recover_options *o,
                                 const struct lost_primaries *shown) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    struct lost_primaries now = {0};
    int r = confirm_takeover(o, shown, true);
    if (!r) r = recover_lost_quorum(c, &o->lost);
    if (!r) r = fetch_once_down(c, &o->lost, &a, &now);
    if (r) return r;

    if (!lost_primaries_were_shown(&now, shown))
        r = confirm_takeover(o, &now, false);
    else if (!now.n && shown->unknown)
        lost_primaries_print(&now);
    return r ? r : lost_primaries_fail_over(c, &now, o->timeout_s);
}

/* The survivor has the only vote, an interrupted command has recovered it, or the other schedulers still have a quorum. */
static int take_over_with_leader(struct client *c, const struct recover_options *o) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    struct lost_primaries now = {0};
    bool leaves_one = false;
    int r = check_nodes_exist(c, &o->lost);
    if (!r) r = fetch_once_down(c, &o->lost, &a, &now);
    if (!r) r = check_leaves_one_scheduler(c, &o->lost, &leaves_one);
    if (r) return r;
    if (leaves_one) return recover_and_fail_over(c, o, &now);

    if (now.n)
        r = confirm_takeover(o, &now, false);
    else
        lost_primaries_print(&now);
    return r ? r : lost_primaries_fail_over(c, &now, o->timeout_s);
}

static int take_over(struct client *c, const struct recover_options *o) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    struct lost_primaries shown;
    client_set_retry_ms(c, PATIENCE_MS);
    int r = lost_primaries_fetch(c, &o->lost, &a, &shown);
    if (r) return r;
    if (shown.has_leader) return take_over_with_leader(c, o);

    r = check_schedulers_exist(c, &o->lost);
    return r ? r : recover_and_fail_over(c, o, &shown);
}

static int run(struct cli *cli, const struct recover_options *o) {
    auto_client struct client *c = NULL;
    if (o->failover && !o->lost.n) return args_error(&usage, "--failover needs --lost NODE");
    int r = client_open(cli, &c);
    if (r) return r;
    return o->failover ? take_over(c, o) : recover_cluster(c, &o->lost);
}

int cmd_recover(struct cli *cli, int argc, char **argv) {
    struct recover_options o = {0};
    const struct opt opts[] = {{0, "lost", "NODE", OPT_LIST, &o.lost,
                                "a scheduler that is switched off; also accepted as arguments"},
                               {0, "failover", NULL, OPT_FLAG, &o.failover,
                                "also start the lost nodes' services from their standby copies"},
                               {'y', "yes", NULL, OPT_FLAG, &o.yes,
                                "with --failover: accept the loss of writes without a prompt"},
                               {0, "wait-timeout", "TIME", OPT_SECONDS, &o.timeout_s,
                                "with --failover: maximum time to wait for each service"},
                               {0}};
    auto_args struct args args = {0};
    int r = args_parse(cli, &usage, opts, false, argc, argv, &args);
    for (int i = 0; !r && i < args.n; i++) ensure(strv_add(&o.lost, args.operands[i]) == 0);
    r = r ? args_exit(r) : run(cli, &o);
    strv_fini(&o.lost);
    return r;
}

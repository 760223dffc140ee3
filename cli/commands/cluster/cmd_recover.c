// SPDX-License-Identifier: Apache-2.0
#include <errno.h>
#include <stdio.h>

#include "cli/client/client.h"
#include "cli/client/open.h"
#include "cli/core/args.h"

enum { PATIENCE_MS = 30000 };

static const struct usage usage = {
    .line = "recover --lost NODE...",
    .summary = "Make this the only scheduler after the quorum is permanently lost. Its state is\n"
               "kept, containers keep running, and new schedulers can join.\n"
               "\n"
               "Do not use this if the other schedulers are only unreachable or will be\n"
               "restarted: there would be two independent clusters. As a safeguard, you must\n"
               "list all of them.",
    .min = 0,
    .max = -1};

/* The scheduler restarts to apply the recovery. */
static int wait_until_scheduler_leads(struct client *c) {
    Orlop__AppListRequest q = ORLOP__APP_LIST_REQUEST__INIT;
    struct arena a;
    Orlop__AppListAnswer *answer;
    arena_init(&a, CLIENT_ARENA_MAX);
    client_set_retry_ms(c, PATIENCE_MS);
    int r = client_call(c, ORLOP__METHOD__APP_LIST, &q, &a, &answer);
    arena_fini(&a);
    if (!r)
        puts("this scheduler is now the only one, and the leader; add others with 'orlop token "
             "create'");
    return r;
}

static int recover_lost_quorum(struct cli *cli, struct strv *lost) {
    auto_client struct client *c = NULL;
    Orlop__MemberRecoverRequest q = ORLOP__MEMBER_RECOVER_REQUEST__INIT;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__WriteAnswer *answer;
    q.lost = lost->v;
    q.n_lost = lost->n;
    int r = client_open(cli, &c);
    if (!r) r = client_call(c, ORLOP__METHOD__MEMBER_RECOVER, &q, &a, &answer);
    if (!r) r = wait_until_scheduler_leads(c);
    return r;
}

int cmd_recover(struct cli *cli, int argc, char **argv) {
    auto_strv struct strv lost = {0};
    const struct opt opts[] = {{0, "lost", "NODE", OPT_LIST, &lost,
                                "a permanently lost scheduler; also accepted as arguments"},
                               {0}};
    auto_args struct args args = {0};
    int r = args_parse(cli, &usage, opts, false, argc, argv, &args);
    if (r) return args_exit(r);
    for (int i = 0; i < args.n; i++) ensure(strv_add(&lost, args.operands[i]) == 0);
    return recover_lost_quorum(cli, &lost);
}

// SPDX-License-Identifier: Apache-2.0
#include "join_check.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>

#include "proto/base/clock.h"
#include "proto/base/str.h"
#include "proto/identity/identity.h"
#include "proto/model/node_files.h"

enum { TIMEOUT_MS = 30000, POLL_INTERVAL_MS = 50 };
enum {
    PROBES_TIMEOUT_MS = 90000,
    PROBES_FAILING_MS = 20000, /* a busy node may need this long to add the new one */
};

/* What scheduler NAME still lacks, by its own list of members; NULL: nothing. The leader gives a vote only where that leads to
 * an odd number of voters (scheduler/cluster/members.c). */
static const char *why_scheduler_not_joined(const Orlop__MemberListAnswer *list, const char *name) {
    const Orlop__MemberInfo *self = NULL;
    unsigned voters = 0, learners = 0;
    bool has_leader = false;
    for (size_t i = 0; i < list->n_members; i++) {
        const Orlop__MemberInfo *m = list->members[i];
        if (m->member && str_eq(m->member->node, name)) self = m;
        voters += m->voter != 0;
        learners += !m->voter && m->heard;
        has_leader |= m->leads && m->heard;
    }
    if (!self || !self->member->id) return "it has not reached the leader";
    if (!has_leader || !self->heard) return "it has not received the log from the leader";
    return !self->voter && (voters % 2 == 0 || learners > 1) ? "it has no vote" : NULL;
}

static int check_scheduler_joined(struct client *c, const char *name, struct arena *a,
                                  struct err *err) {
    const Orlop__Empty q = ORLOP__EMPTY__INIT;
    const Orlop__MemberListAnswer *members;
    const Orlop__NodeListAnswer *list;
    int r = client_try(c, ORLOP__METHOD__MEMBER_LIST, &q, a, &members, err);
    if (r < 0) return r;
    const char *missing = why_scheduler_not_joined(members, name);
    if (missing) return err_say(err, -EAGAIN, "%s", missing);
    r = client_try(c, ORLOP__METHOD__NODE_LIST, &q, a, &list, err);
    if (r < 0) return r;
    for (size_t i = 0; i < list->n_nodes; i++)
        if (str_eq(list->nodes[i]->name, name) && list->nodes[i]->connected) return 0;
    return err_say(err, -EAGAIN, "its agent is not connected to the leader");
}

static int wait_for_scheduler_joined(struct cli *cli, const char *name, struct err *err) {
    auto_client struct client *c = NULL;
    int64_t deadline = clock_mono_ms() + TIMEOUT_MS;
    int r = client_try_open(cli, TIMEOUT_MS, &c, err);
    if (r < 0) return r;
    client_set_retry_ms(c, 0);
    do {
        struct arena a;
        arena_init(&a, CLIENT_ARENA_MAX);
        r = check_scheduler_joined(c, name, &a, err);
        arena_fini(&a);
    } while (r < 0 && clock_mono_ms() < deadline && client_wait(c, POLL_INTERVAL_MS) == 0);
    return r;
}

static int check_node_reaches_scheduler(const struct cli *cli, const Orlop__Members *schedulers,
                                        struct err *err) {
    char dir[PATHS_FULL_MAX];
    struct identity *id;
    auto_client struct client *c = NULL;
    int r = identity_load(paths_state(&cli->paths, "cluster", dir), &id, err);
    if (r < 0) return r;
    r = client_dial_any(schedulers, id, &c, err);
    identity_free(id);
    return r;
}

int join_check(struct cli *cli, const Orlop__JoinAnswer *admitted) {
    struct err err = {0};
    int r = role_of_name(admitted->role) == ROLE_SCHEDULER
                ? wait_for_scheduler_joined(cli, admitted->name, &err)
                : check_node_reaches_scheduler(cli, admitted->members, &err);
    if (r == 0) return 0;
    return cli_fail(EXIT_FAILED,
                    "%s %s has not finished joining: %s. It keeps trying; check 'orlop node ls' on "
                    "an existing scheduler, and the logs in %s/logs",
                    admitted->role, admitted->name, err.text, cli->paths.run);
}

static void warn_of_unencrypted_traffic(const char *node) {
    fprintf(stderr,
            "orlop: warning: container traffic between %s and another node is not encrypted, "
            "because a kernel has no WireGuard; 'orlop node inspect' shows which\n",
            node);
}

int join_check_node_connectivity(const struct cli *cli, const Orlop__JoinAnswer *admitted) {
    struct probe_result result = {.state = PROBES_UNKNOWN};
    int failing_ms = 0;
    for (int ms = 0; ms < PROBES_TIMEOUT_MS && failing_ms < PROBES_FAILING_MS;
         ms += POLL_INTERVAL_MS) {
        probe_result_load(&cli->paths, &result);
        if (result.state == PROBES_OK) {
            if (result.unencrypted) warn_of_unencrypted_traffic(admitted->name);
            return 0;
        }
        if (result.state == PROBES_FAILED) failing_ms += POLL_INTERVAL_MS;
        (void) poll(NULL, 0, POLL_INTERVAL_MS);
    }
    if (result.state == PROBES_FAILED)
        return cli_fail(EXIT_FAILED,
                        "container traffic does not pass: %s; %s. This machine is a member of the "
                        "cluster and keeps trying; check 'orlop status' on a scheduler",
                        result.text, result.remedy);
    return cli_fail(EXIT_FAILED,
                    "%s %s has not finished joining: it has not probed the other nodes. It keeps "
                    "trying; check 'orlop node ls' on a scheduler, and the logs in %s/logs",
                    admitted->role, admitted->name, cli->paths.run);
}

// SPDX-License-Identifier: Apache-2.0
#include "cluster.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "ca.h"
#include "load.h"
#include "member_list.h"
#include "members.h"
#include "peers.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/identity/seal.h"
#include "rpc.pb-c.h"
#include "scheduler/session/agents.h"
#include "worker_stub.h"

static void reconcile_membership(struct sched_waiter *w) {
    struct cluster *c = container_of(w, struct cluster, waiter);
    if (!c->identity || c->closing) return;
    cluster__sync_member_list(c);
    peers_redial_former_leader(c);
    members_reconcile_raft_config(c);
    ca_renew_and_continue_rotation(c);
}

/* After a demotion the agent installs a node certificate. The scheduler then exits, and restarts as
 * a worker stub. */
static void on_minute(void *ctx) {
    struct cluster *c = ctx;
    if (c->renewed)
        ca_disconnect_unknown_peers(c); /* peers that were mid-handshake at the renewal */
    c->renewed = false;
    if (worker_stub_needed(&c->sched->paths))
        (void) kill(getpid(), SIGTERM);
    else
        ca_renew_and_continue_rotation(c);
}

static void resend_hello_if_needed(struct cluster *c, const struct member *other,
                                   struct bus_conn *conn) {
    if (member_list_self_is_joining(c) || members_own_address_changed(c))
        members_send_hello(c, other, conn);
}

static const struct cluster_ops ops = {.peer_up = members_send_hello,
                                       .peer_beat = resend_hello_if_needed,
                                       .beat = members_reconcile_raft_config,
                                       .minute = on_minute};

static const Orlop__Members *members_for_agents(void *ctx, struct arena *a) {
    return member_list_to_message(ctx, a);
}

/* The saved member list is ahead of the state while the log is replayed: after a join, and after a
 * restart until there is a leader. */
static bool join_is_not_yet_applied(const struct sched *s, const char *name) {
    const struct member *m = member_list_find(s->cluster, 0, name);
    return m && m->id >= s->state.next_member;
}

/* --- lifecycle -------------------------------------------------------------------------------- */

/* Reports a missing log key at startup. In a multi-member cluster the log is not read until a
 * leader is elected. */
static int check_log_key_exists(const struct cluster *c, struct err *err) {
    bool member = c->identity && identity_info(c->identity)->role == ROLE_SCHEDULER;
    int r = member && c->sched->seal ? seal_check_key_exists(c->sched->seal, err) : 0;
    return r < 0 ? err_wrap(err, r, "cannot read the log") : 0;
}

int cluster_new(struct sched *s, const struct bus_conn_ops *port_ops, struct cluster **ret,
                struct err *err) {
    struct cluster *c = mem_zalloc(sizeof *c);
    if (!c) return err_set(err, -ENOMEM, "cannot load the cluster membership");
    c->sched = s;
    c->ops = &ops;
    c->port_ops = port_ops;
    agents_know_members(s->agents, members_for_agents, c);
    paths_state(&s->paths, "cluster", c->dir);
    c->waiter.turn = reconcile_membership;
    sched_add_waiter(s, &c->waiter);
    *ret = c;
    s->joined_later = join_is_not_yet_applied;
    int r = cluster_load_identity_and_listen(c, err);
    return r < 0 ? r : check_log_key_exists(c, err);
}

const struct member *cluster_members(const struct cluster *c, size_t *ret_n) {
    *ret_n = c->n_book;
    return c->book;
}

void cluster_close(struct cluster *c) {
    if (c->closing) return;
    c->closing = true;
    sched_drop_waiter(&c->waiter);
    peers_close(c);
    timer_stop(&c->beat);
    timer_stop(&c->minute);
}

void cluster_free(struct cluster *c) {
    if (!c) return;
    identity_free(c->identity);
    map_fini(&c->notes);
    cert_limit_fini(&c->renewals);
    cert_limit_fini(&c->strangers);
    mem_free(c);
}

bool cluster_start_join_if_needed(struct cluster *c, const char *dir, void (*done)(void *ctx),
                                  void *ctx) {
    const struct member *self = member_list_find(c, 0, member_list_own_name(c));
    bool scheduler = c->identity && identity_info(c->identity)->role == ROLE_SCHEDULER;
    if (!scheduler || !self || self->id || c->n_book < 2) return false;
    snprintf(c->log_dir, sizeof c->log_dir, "%s", dir);
    c->joined = done;
    c->joined_ctx = ctx;
    peers_sync(c);
    return true;
}

/* --- requests between schedulers -------------------------------------------------------------- */

/* The claimed Raft ID must match the member list's entry for the name in the peer's certificate. */
void cluster_accept_raft_stream(struct sched *s, struct bus_stream *stream,
                                const ProtobufCMessage *req) {
    const Orlop__RaftOpen *open = (const void *) req;
    const struct cluster *c = s->cluster;
    const struct bus_peer peer = bus_conn_peer(bus_stream_conn(stream));
    const char *name = peer.name;
    const struct member *m = member_list_find(c, 0, name);
    /* During a recovery the member list still has the lost schedulers, whose entries could overwrite it. */
    if (!c->sched->store || store_is_recovering(c->sched->store))
        bus_fail(stream, -EAGAIN, "the scheduler is starting");
    else if (m && m->id == open->from)
        store_accept(c->sched->store, m->id, stream);
    else if (open->from < c->sched->state.next_member)
        bus_fail(stream, -EKEYREVOKED, "%s is no longer a scheduler of this cluster", name);
    else
        bus_fail(stream, -EAGAIN, "%s is not known to this scheduler yet", name);
}

void cluster_update_replication(struct cluster *c) {
    peers_update_replication(c);
}

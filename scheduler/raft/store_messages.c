// SPDX-License-Identifier: Apache-2.0
/* Passes messages to and from C-Raft, with workarounds for bugs in 0.15 and 0.22. tests/sim/raft/guards shows how
 * soon each bug appears without its workaround. */
#include <errno.h>
#include <string.h>

#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "store_internal.h"

enum { FOLLOWER_RESERVE_BYTES = STORE_RESERVE_BYTES / 2 }; /* below the leader's threshold */

bool store__is_writing(const struct store *s) {
    return s->raft.state == RAFT_FOLLOWER && (s->disk.appends || s->disk.installing);
}

/* --- the matched part of the log --------------------------------------------------------------- */

/* A follower can have stale entries from an earlier leader after those that the current leader has
 * matched. C-Raft 0.15 still reports the end of its log, which is correct only if the leader's last
 * entry was matched. So the matched index is tracked here, and responses are clamped to it. */
static void record_matched_index(struct store *s, uint64_t term, uint64_t idx) {
    if (term < s->vouched_term) return;
    if (term > s->vouched_term) s->vouched = 0;
    s->vouched_term = term;
    if (idx > s->vouched) s->vouched = idx;
}

static void clamp_append_response(struct store *s, struct raft_append_entries_result *r) {
    if (s->offering) s->answered = true;
    if (r->rejected) return;
    if (s->offering && r->term == s->offered_term) record_matched_index(s, r->term, s->offered);
    uint64_t known = r->term == s->vouched_term ? s->vouched : 0;
    /* For a message of an earlier term, 0.15 reports entries that are still being written, and a
     * rejection of index 0 looks like success. */
    if (s->offering && r->term != s->offered_term) known = 0;
    if (r->last_log_index > known) r->last_log_index = known;
}

/* If C-Raft does not respond during the call, it has accepted the data and is writing it. */
static void deliver_leader_message(struct store *s, struct raft_message *m, uint64_t term,
                                   uint64_t last) {
    s->offered = last;
    s->offered_term = term;
    s->offering = true;
    s->answered = false;
    /* Keep C-Raft from rolling back a membership change itself: 0.15 crashes if the previous
     * configuration is only in a snapshot. */
    if (term >= s->raft.current_term) s->raft.configuration_uncommitted_index = 0;
    s->on_message(&s->io, m);
    s->offering = false;
    if (!s->answered) record_matched_index(s, term, last);
}

/* --- as a follower --------------------------------------------------------------------------- */

static bool try_reserve_disk_space(struct store *s, size_t bytes) {
    if (!datadir_is_full(s->dirfd, FOLLOWER_RESERVE_BYTES)) {
        s->vital_left = STORE__VITAL_BYTES;
        return true;
    }
    if (bytes > s->vital_left) return false;
    s->vital_left -= bytes;
    return true;
}

/* Entries in the local snapshot are committed, so they match the leader's. C-Raft no longer finds
 * them in its log, and would reject them forever or append them at the end. */
static void skip_what_the_snapshot_has(struct store *s, struct raft_message *m) {
    struct raft_append_entries *a = &m->append_entries;
    if (a->prev_log_index >= s->disk.snapshot_index) return;
    uint64_t known = s->disk.snapshot_index - a->prev_log_index;
    if (known >= a->n_entries) {
        rpc_drop_entries(m);
    } else {
        a->n_entries -= (unsigned) known;
        memmove(a->entries, a->entries + known, a->n_entries * sizeof *a->entries);
    }
    a->prev_log_index = s->disk.snapshot_index;
    a->prev_log_term = s->disk.snapshot_term;
}

/* On a full disk, or while a snapshot is installed, the message counts as a heartbeat and its
 * entries are dropped. The leader resends them. */
static void handle_append(struct store *s, struct raft_message *m, size_t bytes) {
    struct raft_append_entries *a = &m->append_entries;
    if (a->term >= s->raft.current_term) skip_what_the_snapshot_has(s, m);
    if (a->n_entries && (s->disk.installing || s->held.type || !try_reserve_disk_space(s, bytes)))
        rpc_drop_entries(m);
    if (s->disk.installing) a->leader_commit = 0; /* the snapshot is not restored yet */
    deliver_leader_message(s, m, a->term, a->prev_log_index + a->n_entries);
}

/* A leader's snapshot waits until nothing else is being written: 0.15 would drop it and 0.22 crash. */
static void install_held_snapshot(struct store *s) {
    if (!s->held.type || s->disk.appends || s->disk.installing || s->disk.saving) return;
    struct raft_message m = s->held;
    const struct conf_address address = conf_address(m.server_id);
    s->held.type = 0;
    m.server_address = address.text;
    deliver_leader_message(s, &m, m.install_snapshot.term, m.install_snapshot.last_index);
}

/* The configuration is the last one in the log, whether committed or not (conf.h). */
static void sync_configuration(struct store *s) {
    struct raft *raft = &s->raft;
    struct raft_configuration conf;
    if (raft->state != RAFT_FOLLOWER || !s->confs.n) return;
    if (!s->confs.changed && !raft->configuration_uncommitted_index) return;
    if (conf_copy(&conf_at(&s->confs, UINT64_MAX)->conf, &conf) < 0)
        store__fail("cannot record the Raft configuration");
    raft_configuration_close(&raft->configuration);
    raft->configuration = conf;
    raft->configuration_uncommitted_index = 0;
    s->confs.changed = false;
}

void store__apply_snapshot_and_config(struct store *s) {
    if (s->closing) return;
    install_held_snapshot(s);
    sync_configuration(s);
}

/* --- elections ------------------------------------------------------------------------------- */

/* During a leadership transfer, 0.15 votes for the target even if it has already voted for another
 * member. */
static bool has_voted_for_another(const struct store *s, const struct raft_request_vote *v) {
    return !v->pre_vote && v->term == s->raft.current_term && s->raft.voted_for &&
           s->raft.voted_for != v->candidate_id;
}

/* A member that is asked to vote must act as a voter, because its promotion entry may not have
 * arrived yet. If it is the second voter, no leader could ever be elected otherwise. C-Raft would
 * refuse, and would consider the last leader still active. */
static void handle_vote_request(struct store *s, struct raft_message *m) {
    struct raft *raft = &s->raft;
    struct raft_server *self = NULL;
    for (unsigned i = 0; i < raft->configuration.n; i++)
        if (raft->configuration.servers[i].id == s->id) self = &raft->configuration.servers[i];
    if (!self || self->role == RAFT_VOTER || raft->state != RAFT_FOLLOWER) {
        s->on_message(&s->io, m);
        return;
    }
    int role = self->role;
    if (uv_now(s->loop) - s->leader_heard_ms > STORE__ELECTION_MS)
        m->request_vote.disrupt_leader = true;
    self->role = RAFT_VOTER;
    s->on_message(&s->io, m);
    self->role = role;
}

/* --- as the leader --------------------------------------------------------------------------- */

static void handle_append_response(struct store *s, struct raft_message *m) {
    struct raft_append_entries_result *r = &m->append_entries_result;
    s->append_answered = true;
    /* Rejections are expected while the follower's snapshot is in transit, and must not trigger
     * another one. */
    if (r->rejected && transport_sends_snapshot(&s->links, m->server_id)) r->rejected = UINT64_MAX;
    /* 0.15 commits the last entry on our disk when a majority has it, also one of an earlier term, which another
     * leader may still replace (figure 8 of Raft's paper). */
    if (!r->rejected && s->disk.written_term != s->raft.current_term) r->last_log_index = 0;
    s->on_message(&s->io, m);
}

/* --- in and out ------------------------------------------------------------------------------ */

void store__handle_peer_message(void *ctx, uint64_t from, struct rpc_in *in) {
    struct store *s = ctx;
    const Orlop__RaftMessage *w = in->message;
    struct raft_message m;
    const struct conf_address address = conf_address(from);
    if (s->closing || s->retired || !s->on_message) return;
    if (w->what_case == ORLOP__RAFT_MESSAGE__WHAT_VOTE && w->vote->candidate != from) return;
    int r = rpc_decode(in, from, address.text, &m);
    if (r == -ENOMSG) store__handle_confirm_message(s, from, w);
    if (r < 0) return;
    sync_configuration(s);
    switch ((int) m.type) {
    case RPC_APPEND:
        if (w->term >= s->raft.current_term) s->leader_heard_ms = uv_now(s->loop);
        handle_append(s, &m, w->payload);
        break;
    case RPC_SNAPSHOT:
        rpc_free(&s->held);
        s->held = m;
        break;
    case RPC_APPENDED:
        handle_append_response(s, &m);
        break;
    case RPC_VOTE:
        if (!has_voted_for_another(s, &m.request_vote)) handle_vote_request(s, &m);
        break;
    default:
        if ((int) m.type != RPC_TIMEOUT_NOW || !store__is_writing(s)) s->on_message(&s->io, &m);
    }
    store__apply_snapshot_and_config(s);
}

int store__send(struct raft_io *io, struct raft_io_send *req, const struct raft_message *m,
                raft_io_send_cb cb) {
    struct store *s = container_of(io, struct store, io);
    struct rpc_out out;
    struct raft_message right = *m;
    if ((int) m->type == RPC_APPENDED) clamp_append_response(s, &right.append_entries_result);
    /* C-Raft rejects a pre-vote with the requested term, so the member with the longest log would
     * never learn of a newer term. */
    if ((int) m->type == RPC_VOTED && m->request_vote_result.term < s->raft.current_term)
        right.request_vote_result.term = s->raft.current_term;
    /* If the snapshot is newer than 0.22 expected, it sends it with the older snapshot's term. */
    if ((int) m->type == RPC_SNAPSHOT) right.install_snapshot.last_term = s->disk.read_term;
    int r = rpc_encode(&right, &out);
    if (r < 0) {
        log_warn("raft.send", "member=%llu type=%d error=%d", m->server_id, (int) m->type, r);
        return r == -ENOMEM ? RAFT_NOMEM : RAFT_NOCONNECTION;
    }
    req->cb = cb;
    transport_send(&s->links, m->server_id, &out, req);
    return 0;
}

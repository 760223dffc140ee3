// SPDX-License-Identifier: Apache-2.0
/* Raft timing, leadership confirmation and membership changes. C-Raft handles elections and replication. */
#include <errno.h>
#include <string.h>
#include <sys/random.h>

#include "conf.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "store_internal.h"

enum { SNAPSHOT_MS = 60000 };

static const struct raft_configuration *conf_of(const struct store *s) {
    return &s->raft.configuration;
}

static bool is_alone(const struct store *s) {
    const struct raft_configuration *c = conf_of(s);
    return c->n == 1 && c->servers[0].id == s->id;
}

static size_t count_members(const struct store *s, int role) {
    size_t n = 0;
    for (unsigned i = 0; i < conf_of(s)->n; i++) n += conf_of(s)->servers[i].role == role;
    return n;
}

static size_t voters(const struct store *s) {
    return count_members(s, RAFT_VOTER);
}

/* --- leadership ------------------------------------------------------------------------------ */

/* A learner that was recovered refuses our stream, so any response shows that it still follows this log. */
static bool awaits_learner(const struct store *s) {
    if (s->raft.state != RAFT_LEADER || s->leading || s->append_answered) return false;
    const bool is_only_voter_of_several = voters(s) == 1 && count_members(s, RAFT_STANDBY) > 0;
    return is_only_voter_of_several && s->needs_learner && s->needs_learner(s->ctx);
}

void store_require_learner_response(struct store *s, bool (*needed)(void *ctx)) {
    s->needs_learner = needed;
}

bool store__may_lead(const struct store *s) {
    return s->raft.state == RAFT_LEADER && !s->retired && !awaits_learner(s);
}

static bool is_voter(const struct store *s) {
    for (unsigned i = 0; i < conf_of(s)->n; i++)
        if (conf_of(s)->servers[i].id == s->id) return conf_of(s)->servers[i].role == RAFT_VOTER;
    return false;
}

/* Returns 0 if there is none. A voter forgets a silent leader when it starts an election, but C-Raft lets the other
 * members keep theirs for ever. */
static uint64_t current_leader(struct store *s, int64_t now) {
    raft_id leader = 0;
    const char *address;
    raft_leader(&s->raft, &leader, &address);
    if (leader == s->id) return store__may_lead(s) ? leader : 0;
    if (!leader || is_voter(s)) return leader;
    return now - transport_last_seen_ms(&s->links, leader) < STORE_SILENT_MS ? leader : 0;
}

/* --- confirmations --------------------------------------------------------------------------- */

/* This also reopens a stream that was refused, since followers exchange no other messages. */
static void send_control_message(struct store *s, uint64_t to, Orlop__RaftMessage *m) {
    struct rpc_out out;
    m->term = s->raft.current_term;
    if (rpc_pack(m, &out) == 0) transport_send(&s->links, to, &out, NULL);
}

static void request_confirmations(struct store *s) {
    Orlop__RaftMessage m = ORLOP__RAFT_MESSAGE__INIT;
    m.what_case = ORLOP__RAFT_MESSAGE__WHAT_CONFIRM;
    m.confirm = s->confirm.round;
    for (unsigned i = 0; i < conf_of(s)->n; i++) {
        const struct raft_server *v = &conf_of(s)->servers[i];
        if (v->role == RAFT_VOTER && v->id != s->id && !confirm_voter_has_acked(&s->confirm, v->id))
            send_control_message(s, v->id, &m);
    }
}

/* Counts the current voters that have confirmed that they know no newer term. */
static size_t count_confirmations(const struct store *s) {
    size_t n = 0;
    for (unsigned i = 0; i < conf_of(s)->n; i++) {
        const struct raft_server *v = &conf_of(s)->servers[i];
        n += v->role == RAFT_VOTER &&
             (v->id == s->id || confirm_voter_has_acked(&s->confirm, v->id));
    }
    return n;
}

/* `leading` is updated only at the end of the loop iteration in which C-Raft sees a newer term. */
static bool still_leads(const struct store *s) {
    return s->leading && s->raft.state == RAFT_LEADER;
}

static void complete_confirmed_rounds(struct store *s) {
    while (still_leads(s) && confirm_is_open(&s->confirm) &&
           count_confirmations(s) > voters(s) / 2) {
        confirm_finish_round(&s->confirm, 0);
        if (confirm_start_round(&s->confirm)) request_confirmations(s);
    }
}

int store_confirm_leadership(struct store *s, confirm_cb cb, void *ctx) {
    if (s->closing || !s->leading) return -EAGAIN;
    int r = confirm_queue_leader_check(&s->confirm, cb, ctx);
    if (r < 0) return r;
    if (confirm_start_round(&s->confirm)) request_confirmations(s);
    store__wake(s); /* a single voter confirms in the next loop iteration */
    return 0;
}

void store__handle_confirm_message(struct store *s, uint64_t from, const Orlop__RaftMessage *m) {
    if (m->what_case == ORLOP__RAFT_MESSAGE__WHAT_CONFIRM) {
        Orlop__RaftMessage a = ORLOP__RAFT_MESSAGE__INIT;
        a.what_case = ORLOP__RAFT_MESSAGE__WHAT_CONFIRMED;
        a.confirmed = m->confirm;
        send_control_message(s, from, &a);
    } else if (m->what_case == ORLOP__RAFT_MESSAGE__WHAT_CONFIRMED && s->leading) {
        if (m->term > s->raft.current_term)
            confirm_end_all(&s->confirm, -EAGAIN);
        else
            confirm_record_voter_ack(&s->confirm, m->confirmed, from);
        complete_confirmed_rounds(s);
    }
}

/* --- time ------------------------------------------------------------------------------------ */

static bool majority_is_reachable(const struct store *s, int64_t now) {
    size_t n = 0;
    for (unsigned i = 0; i < conf_of(s)->n; i++) {
        const struct raft_server *v = &conf_of(s)->servers[i];
        int64_t last_seen_ms = v->id == s->id ? now : transport_last_seen_ms(&s->links, v->id);
        n += v->role == RAFT_VOTER && last_seen_ms && now - last_seen_ms < STORE__ELECTION_MAX_MS;
    }
    return n > voters(s) / 2;
}

/* A vote is synced to disk before it is sent. If that takes longer than the election timeout, every
 * vote arrives too late. So the timeout grows with the time without a leader. */
static void adapt_election_timeout(struct store *s) {
    enum { BACKOFF_AFTER_MS = 2000 };
    raft_id leader = 0;
    const char *address;
    int64_t now = clock_mono_ms();
    raft_leader(&s->raft, &leader, &address);
    if (leader || !majority_is_reachable(s, now)) s->led_ms = now;
    unsigned ms = STORE__ELECTION_MS;
    for (int64_t t = now - s->led_ms; t > BACKOFF_AFTER_MS && ms < STORE__ELECTION_MAX_MS; t /= 2)
        ms *= 2;
    if (ms == s->election_ms) return;
    s->election_ms = ms;
    raft_set_election_timeout(&s->raft, ms);
}

static void on_tick(void *ctx) {
    struct store *s = ctx;
    if (s->closing) return; /* C-Raft frees its configuration on close */
    raftio_tick(&s->disk);
    if (s->retired) return;
    adapt_election_timeout(s);
    store__apply_snapshot_and_config(s);
    /* C-Raft 0.15 would start an election with unwritten entries, and forget the pending write. */
    if (!store__is_writing(s)) s->on_tick(&s->io);
    libraft_run_completions(&s->raft);
    if (s->closing) return; /* a callback closed the store */
    if (is_alone(s)) return;
    if (confirm_is_open(&s->confirm)) request_confirmations(s); /* a request may have been lost */
    if (++s->ticks % STORE__ALIVE_TICKS) return;
    Orlop__RaftMessage m = ORLOP__RAFT_MESSAGE__INIT;
    m.no_room = datadir_is_full(s->dirfd, STORE_RESERVE_BYTES);
    for (unsigned i = 0; i < conf_of(s)->n; i++)
        if (conf_of(s)->servers[i].id != s->id)
            send_control_message(s, conf_of(s)->servers[i].id, &m);
}

static void update_tick_interval(struct store *s) {
    unsigned ms = is_alone(s) ? STORE__ALONE_MS : STORE__HEARTBEAT_MS;
    if (ms == s->pace_ms || !s->on_tick) return;
    s->pace_ms = ms;
    timer_repeat(&s->tick, s->loop, ms, ms, on_tick, s);
}

static int io_start(struct raft_io *io, unsigned, raft_io_tick_cb tick, raft_io_recv_cb recv) {
    struct store *s = container_of(io, struct store, io);
    s->on_tick = tick;
    s->on_message = recv;
    return 0;
}

/* Members need different random sequences, or they would start elections simultaneously. */
static int random_between(struct raft_io *, int min, int max) {
    uint32_t v = 0;
    (void) !getrandom(&v, sizeof v, 0); /* small reads are never short */
    return max > min ? min + (int) (v % (uint32_t) (max - min)) : min;
}

/* --- membership ------------------------------------------------------------------------------ */

static void on_changed(struct raft_change *req, int status) {
    struct store *s = container_of(req, struct store, change);
    store_change_cb cb = s->change_cb;
    s->change_cb = NULL;
    int r = status == 0 ? 0 : status == RAFT_NOCONNECTION ? -ETIMEDOUT : -ECONNABORTED;
    if (cb) cb(s->change_ctx, r);
}

static int submit_change(struct store *s, enum store_change what, uint64_t id) {
    switch (what) {
    case STORE_ADD:
        return raft_add(&s->raft, &s->change, id, conf_address(id).text, on_changed);
    case STORE_LEARN:
        return raft_assign(&s->raft, &s->change, id, RAFT_STANDBY, on_changed);
    case STORE_PROMOTE:
        return raft_assign(&s->raft, &s->change, id, RAFT_VOTER, on_changed);
    case STORE_REMOVE:
        return raft_remove(&s->raft, &s->change, id, on_changed);
    }
    return RAFT_BADROLE;
}

int store_change(struct store *s, enum store_change what, uint64_t id, store_change_cb cb,
                 void *ctx) {
    if (s->closing || !s->leading) return -EAGAIN;
    if (s->change_cb) return -EBUSY;
    s->change_cb = cb;
    s->change_ctx = ctx;
    int r = submit_change(s, what, id);
    if (r == 0) return 0;
    s->change_cb = NULL;
    log_debug("raft.change", "member=%lu what=%d error=\"%s\"", (unsigned long) id, (int) what,
              raft_strerror(r));
    return r == RAFT_NOTLEADER ? -EAGAIN : r == RAFT_CANTCHANGE ? -EBUSY : -EINVAL;
}

static void on_transferred(struct raft_transfer *req) {
    struct store *s = container_of(req, struct store, transfer);
    void (*cb)(void *) = s->transfer_cb;
    s->transfer_cb = NULL;
    if (cb) cb(s->transfer_ctx);
}

/* If TO is 0, C-Raft chooses the most up-to-date voter. */
static int transfer(struct store *s, uint64_t to, void (*cb)(void *ctx), void *ctx) {
    if (s->closing || !s->leading) return -EAGAIN;
    if (s->transfer_cb) return -EBUSY;
    s->transfer_cb = cb;
    s->transfer_ctx = ctx;
    int r = raft_transfer(&s->raft, &s->transfer, to, on_transferred);
    if (r == 0) return 0;
    s->transfer_cb = NULL;
    return r == RAFT_NOTLEADER ? -EAGAIN : -ENOENT; /* also during another transfer */
}

int store_transfer_leadership(struct store *s, void (*cb)(void *ctx), void *ctx) {
    return transfer(s, 0, cb, ctx);
}

bool store__quorum_needs_full_disk(struct store *s) {
    unsigned voters = 0, full = 0, usable = 0;
    for (unsigned i = 0; i < conf_of(s)->n; i++) {
        const struct raft_server *v = &conf_of(s)->servers[i];
        if (v->role != RAFT_VOTER) continue;
        voters++;
        if (v->id != s->id && !transport_is_up(&s->links, v->id)) continue;
        if (v->id == s->id || transport_peer_has_disk_space(&s->links, v->id))
            usable++;
        else
            full++;
    }
    return full && usable <= voters / 2;
}

static void on_full_disk_transfer_done(void *ctx) {
    struct store *s = ctx;
    s->yielding = false;
    if (!s->closing) store__wake(s);
}

/* A member that is still writing ignores the transfer, so it is tried twice. After that, the pause lets the
 * waiting proposals through. */
bool store__transfer_to_peer_with_space(struct store *s) {
    enum { ATTEMPTS = 2, PAUSE_MS = 2 * STORE__ELECTION_MAX_MS };
    int64_t now = clock_mono_ms();
    if (now - s->yield_ms >= PAUSE_MS) s->yields = 0;
    if (s->yields == ATTEMPTS) return false;
    for (unsigned i = 0; i < conf_of(s)->n; i++) {
        const struct raft_server *v = &conf_of(s)->servers[i];
        if (v->role != RAFT_VOTER || v->id == s->id) continue;
        if (!transport_is_up(&s->links, v->id) || !transport_peer_has_disk_space(&s->links, v->id))
            continue;
        if (transfer(s, v->id, on_full_disk_transfer_done, s) < 0) continue;
        s->yielding = true;
        s->yields++;
        s->yield_ms = now;
        return true;
    }
    return false;
}

/* --- connections and status ------------------------------------------------------------------ */

void store_connect(struct store *s, uint64_t id, struct bus_conn *conn) {
    if (!s->closing) transport_connect(&s->links, id, conn);
}

void store_accept(struct store *s, uint64_t from, struct bus_stream *stream) {
    transport_accept(&s->links, from, stream);
}

void store_set_too_old(struct store *s, uint64_t id, bool too_old) {
    if (!s->closing) transport_set_too_old(&s->links, id, too_old);
}

void store_get_membership_status(struct store *s, struct store_view *ret) {
    int64_t now = clock_mono_ms();
    const uint64_t applied = raft_last_applied(&s->raft);
    const bool has_advanced = applied > s->start_applied_idx;
    *ret = (struct store_view){.self = s->id,
                               .leader = current_leader(s, now),
                               .awaits_learner = awaits_learner(s),
                               .has_advanced = has_advanced,
                               .replay_pending = !has_advanced && applied < s->start_idx,
                               .removal_idx = s->removal_idx,
                               .term = s->raft.current_term,
                               .leading = s->leading,
                               .changing = s->change_cb != NULL};
    for (unsigned i = 0; i < conf_of(s)->n && ret->n < STORE_MEMBERS_MAX; i++) {
        const struct raft_server *v = &conf_of(s)->servers[i];
        struct store_member *m = &ret->members[ret->n++];
        int64_t last_seen_ms = transport_last_seen_ms(&s->links, v->id);
        m->id = v->id;
        m->role = v->role == RAFT_VOTER     ? STORE_VOTER
                  : v->role == RAFT_STANDBY ? STORE_LEARNER
                                            : STORE_NEW;
        m->silent_ms = v->id == s->id ? 0 : last_seen_ms ? now - last_seen_ms : INT64_MAX;
        m->too_old = transport_is_too_old(&s->links, v->id);
        m->heard = m->silent_ms < STORE_SILENT_MS && !m->too_old;
    }
}

void store_stop_participating(struct store *s) {
    s->retired = true;
    store__wake(s); /* a leader steps down in the next loop iteration */
}

uint64_t store_id(const struct store *s) {
    return s->id;
}

/* --- for store.c ----------------------------------------------------------------------------- */

void store__init_members(struct store *s) {
    transport_init(&s->links, s->id, store__handle_peer_message, s);
    confirm_init(&s->confirm);
    s->io.start = io_start;
    s->io.send = store__send;
    s->io.random = random_between;
}

void store__set_raft_timeouts(struct store *s) {
    raft_set_heartbeat_timeout(&s->raft, STORE__HEARTBEAT_MS);
    s->election_ms = STORE__ELECTION_MS;
    s->led_ms = clock_mono_ms();
    raft_set_election_timeout(&s->raft, s->election_ms);
    raft_set_install_snapshot_timeout(&s->raft, SNAPSHOT_MS);
    raft_set_max_catch_up_round_duration(&s->raft, SNAPSHOT_MS);
}

void store__run_deferred_work(struct store *s) {
    store__apply_snapshot_and_config(s);
    transport_run_send_callbacks(&s->links);
    update_tick_interval(s);
    complete_confirmed_rounds(s);
}

void store__on_leadership_lost(struct store *s) {
    confirm_end_all(&s->confirm, -EAGAIN);
}

void store__close_members(struct store *s) {
    confirm_end_all(&s->confirm, -ESHUTDOWN);
    transport_close(&s->links);
    rpc_free(&s->held);
}

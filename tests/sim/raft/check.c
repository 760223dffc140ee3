// SPDX-License-Identifier: Apache-2.0
/* The invariants (../README.md), and the truth that they need: what was applied first at each index, who has led in each
 * term, what each member has promised in its messages. */
#include <errno.h>
#include <string.h>

#include "proto/base/mem.h"
#include "scheduler/raft/store_internal.h"
#include "world.h"

typedef unsigned long long ull;
enum { TERMS_MAX = 1 << 10 };
constexpr uint64_t REFUSED = UINT64_MAX;

static struct truth {
    uint32_t writes;
    uint64_t committed, acknowledged;
    struct promise {
        uint64_t term, vote;
        uint64_t stored, stored_term; /* entries that it has told the leader of that term of */
    } promises[SIM_MACHINES];
    uint64_t leader[TERMS_MAX];
} truth;
static uint64_t hash_at[ENTRIES_MAX];  /* behind the write at this index; 0: it is no write's */
static uint64_t index_of[ENTRIES_MAX]; /* of a write; 0: none yet; REFUSED */

void check_reset(void) {
    memset(hash_at, 0, (truth.committed + 1) * sizeof *hash_at);
    memset(&truth, 0, sizeof truth);
}

/* --- writes and reads ------------------------------------------------------------------------ */

uint32_t check_new_write(void) {
    ensure(truth.writes + 1 < ENTRIES_MAX);
    index_of[++truth.writes] = 0;
    return truth.writes;
}

void check_applied(uint64_t idx, uint32_t write) {
    struct tally *t = &here->tally;
    sim_trace("applies write %u at %llu", write, (ull) idx);
    if (!write || write > truth.writes || idx >= ENTRIES_MAX)
        sim_violated("R3 all apply the same", "nobody has written entry %llu", (ull) idx);
    if (index_of[write] == REFUSED)
        sim_violated("R2 a write is done once", "write %u was refused, and is done", write);
    if (index_of[write] && index_of[write] != idx)
        sim_violated("R2 a write is done once", "write %u is at %llu and at %llu", write,
                     (ull) index_of[write], (ull) idx);
    if (idx <= t->idx || (idx > truth.committed && t->idx != truth.committed))
        sim_violated("R3 all apply the same", "entry %llu behind %llu; others have %llu", (ull) idx,
                     (ull) t->idx, (ull) truth.committed);
    *t = (struct tally){idx, (t->hash * 1099511628211 + write) | UINT64_C(1) << 63};
    if (idx > truth.committed) shadow_commits();
    if (idx > truth.committed) hash_at[truth.committed = idx] = t->hash;
    if (hash_at[idx] != t->hash)
        sim_violated("R3 all apply the same", "entry %llu is another one elsewhere", (ull) idx);
    index_of[write] = idx;
}

void check_restored(uint64_t idx) {
    const struct tally *t = &here->tally;
    sim_trace("restores snapshot %llu", (ull) idx);
    bool same = t->idx <= idx && t->idx <= truth.committed && hash_at[t->idx] == t->hash;
    for (uint64_t i = t->idx + 1; same && i <= idx && i <= truth.committed; i++) same = !hash_at[i];
    if (!same) sim_violated("R3 all apply the same", "snapshot %llu is not the state", (ull) idx);
}

void check_answered(uint32_t write, int status, uint64_t idx) {
    if (status == -ECONNABORTED) return;
    if (index_of[write] != (status == 0 ? idx : 0))
        sim_violated("R2 a write is done once", "write %u is at %llu, its answer is %d and %llu",
                     write, (ull) index_of[write], status, (ull) idx);
    if (status < 0) index_of[write] = REFUSED;
    if (idx > truth.acknowledged) truth.acknowledged = idx;
}

uint64_t check_acknowledged(void) {
    return truth.acknowledged;
}

uint64_t check_committed(void) {
    return truth.committed;
}

void check_read(uint64_t acknowledged) {
    if (here->store && here->store->raft.state != RAFT_LEADER)
        sim_violated("R4 reads never go back", "it answers, and knows that it leads no more");
    if (here->tally.idx < acknowledged)
        sim_violated("R4 reads never go back", "it answers from %llu; %llu was acknowledged before",
                     (ull) here->tally.idx, (ull) acknowledged);
}

/* --- terms, votes, and what a member says that it has ------------------------------------------ */

void check_leads(uint64_t term) {
    ensure(term < TERMS_MAX);
    if (truth.leader[term] && truth.leader[term] != here->id)
        sim_violated("R1 one leader a term", "member %llu has led in term %llu, too",
                     (ull) truth.leader[term], (ull) term);
    truth.leader[term] = here->id;
}

/* VOTE 0: it says nothing of one. */
static void promise(uint64_t term, uint64_t vote) {
    struct promise *p = &truth.promises[sim.machine];
    if (term < p->term)
        sim_violated("R5 term and vote never fall", "term %llu behind %llu", (ull) term,
                     (ull) p->term);
    if (term > p->term) p->vote = 0;
    if (vote && p->vote && vote != p->vote)
        sim_violated("R5 term and vote never fall", "in term %llu it votes for %llu and for %llu",
                     (ull) term, (ull) p->vote, (ull) vote);
    p->term = term;
    if (vote) p->vote = vote;
}

static void trace_message(const struct raft_message *m) {
    const struct raft_append_entries *a = &m->append_entries;
    const struct raft_append_entries_result *r = &m->append_entries_result;
    const struct raft_request_vote *v = &m->request_vote;
    if ((int) m->type == RPC_APPEND)
        sim_trace("> #%llu append term=%llu prev=%llu/%llu n=%u commit=%llu", m->server_id, a->term,
                  a->prev_log_index, a->prev_log_term, a->n_entries, a->leader_commit);
    else if ((int) m->type == RPC_APPENDED)
        sim_trace("> #%llu appended term=%llu rejected=%llu last=%llu", m->server_id, r->term,
                  r->rejected, r->last_log_index);
    else if ((int) m->type == RPC_VOTE)
        sim_trace("> #%llu vote? term=%llu last=%llu/%llu pre=%d", m->server_id, v->term,
                  v->last_log_index, v->last_log_term, v->pre_vote);
    else if ((int) m->type == RPC_VOTED)
        sim_trace("> #%llu voted term=%llu granted=%d pre=%d", m->server_id,
                  m->request_vote_result.term, m->request_vote_result.vote_granted,
                  libraft_extra(m).pre_vote);
    else if ((int) m->type == RPC_SNAPSHOT)
        sim_trace("> #%llu snapshot term=%llu last=%llu/%llu", m->server_id,
                  m->install_snapshot.term, m->install_snapshot.last_index,
                  m->install_snapshot.last_term);
    else
        sim_trace("> #%llu stand for election", m->server_id);
}

int real_rpc_encode(const struct raft_message *m, struct rpc_out *ret) __asm__("__real_rpc_encode");

WRAP(int, rpc_encode, const struct raft_message *m, struct rpc_out *ret) {
    struct promise *p = &truth.promises[sim.machine];
    const struct raft_append_entries_result *r = &m->append_entries_result;
    const struct raft_request_vote_result *v = &m->request_vote_result;
    if (sim.verbose) trace_message(m);
    if ((int) m->type == RPC_VOTE) shadow_stands();
    if ((int) m->type == RPC_APPEND) check_leads(m->append_entries.term);
    if ((int) m->type == RPC_VOTE && !m->request_vote.pre_vote)
        promise(m->request_vote.term, here->id);
    if ((int) m->type == RPC_VOTED && !libraft_extra(m).pre_vote)
        promise(v->term, v->vote_granted ? m->server_id : 0);
    if ((int) m->type == RPC_VOTED && v->term < p->term) promise(v->term, 0);
    if ((int) m->type == RPC_APPENDED) promise(r->term, 0);
    if ((int) m->type == RPC_APPENDED && !r->rejected &&
        (r->term > p->stored_term || r->last_log_index > p->stored)) {
        p->stored = r->last_log_index;
        p->stored_term = r->term;
    }
    return real_rpc_encode(m, ret);
}

void check_started(void) {
    const struct promise *p = &truth.promises[sim.machine];
    struct raft *raft = &here->store->raft;
    sim_trace("has term %llu, entries up to %llu", raft->current_term, raft_last_index(raft));
    promise(raft->current_term, 0);
    if (p->vote && raft->voted_for != p->vote)
        sim_violated("R5 term and vote never fall", "its vote in term %llu is gone", (ull) p->term);
    if (p->stored_term == p->term && raft_last_index(raft) < p->stored)
        sim_violated("R6 what is said to be stored stays", "it had %llu entries, and has %llu",
                     (ull) p->stored, raft_last_index(raft));
}

void check_new_member(void) {
    truth.promises[sim.machine] = (struct promise){0};
}

bool check_has_stored_all(void) {
    return here->tally.idx == truth.committed && !here->store->disk.appends;
}

/* Who goes on alone leads in a term that may have been a lost member's. */
void check_recovery(void) {
    memset(truth.leader, 0, sizeof truth.leader);
}

// SPDX-License-Identifier: Apache-2.0
/* What each member's log has, seen on its way to raftio.h: the term of each entry, and who the members are behind it. With
 * that a wrong decision is seen when it is made, and not only in the rare runs in which it loses a write. */
#include "scheduler/raft/store_internal.h"
#include "world.h"

static struct shadow {
    struct line {
        uint64_t term, members;
        bool unwritten;
    } lines[ENTRIES_MAX];
    uint64_t last;
} shadows[SIM_MACHINES];
#define this_log (&shadows[sim.machine])

static uint64_t digest(const struct raft_configuration *conf) {
    uint64_t sum = 0;
    for (unsigned i = 0; i < conf->n; i++)
        sum = sum * 1000003 + conf->servers[i].id * 4 + (unsigned) conf->servers[i].role;
    return sum;
}

static void note_entries(uint64_t first, const struct raft_entry *entries, size_t n,
                         bool unwritten) {
    struct line *l = &this_log->lines[first];
    ensure(first && first + n < ENTRIES_MAX);
    for (size_t i = 0; i < n; i++, l++) {
        struct raft_configuration conf;
        *l = (struct line){entries[i].term, l[-1].members, unwritten};
        if (entries[i].type != RAFT_CHANGE) continue;
        ensure(conf_decode(&entries[i].buf, &conf) == 0);
        l->members = digest(&conf);
        raft_configuration_close(&conf);
    }
    this_log->last = first + n - 1;
}

static void note_snapshot(const struct raft_snapshot *s) {
    this_log->lines[s->index] = (struct line){s->term, digest(&s->configuration), false};
    this_log->last = s->index;
}

typeof(raftio_load) real_load __asm__("__real_raftio_load");
typeof(raftio_append) real_append __asm__("__real_raftio_append");
typeof(raftio_put) real_put __asm__("__real_raftio_put");
typeof(raftlog_add) real_add __asm__("__real_raftlog_add");
typeof(raftlog_save_step) real_save_step __asm__("__real_raftlog_save_step");

WRAP(int, raftio_load, struct raftio *io, struct raft_snapshot **snapshot, raft_index *start,
     struct raft_entry **entries, size_t *n) {
    ensure(real_load(io, snapshot, start, entries, n) == 0);
    size_t old = *snapshot ? (*snapshot)->index + 1 - *start : 0;
    if (old && (*entries)[old - 1].term != (*snapshot)->term)
        sim_violated("R6 what is said to be stored stays", "its snapshot is of another log");
    if (*snapshot) note_snapshot(*snapshot);
    note_entries(*start + old, *n > old ? *entries + old : NULL, *n - old, false);
    return 0;
}

WRAP(int, raftio_append, struct raftio *io, struct raft_io_append *req,
     const struct raft_entry *entries, unsigned n, raft_io_append_cb cb) {
    note_entries(io->next, entries, n, true);
    return real_append(io, req, entries, n, cb);
}

WRAP(int, raftio_put, struct raftio *io, unsigned trailing, struct raft_io_snapshot_put *req,
     const struct raft_snapshot *s, raft_io_snapshot_put_cb cb) {
    if (!trailing) note_snapshot(s);
    if (this_log->lines[s->index].members != digest(&s->configuration))
        sim_violated("R9 Raft's rules", "snapshot %llu has other members than the log there",
                     s->index);
    return real_put(io, trailing, req, s, cb);
}

WRAP(int, raftlog_add, struct raftlog *l, uint64_t first, const struct raft_entry *entries,
     unsigned n, struct err *err) {
    for (unsigned i = 0; i < n; i++)
        if (this_log->lines[first + i].term == entries[i].term)
            this_log->lines[first + i].unwritten = false;
    return real_add(l, first, entries, n, err);
}

WRAP(int, raftlog_save_step, struct raftlog *l, struct raftlog_save *s, struct err *err) {
    if (s->trailing && this_log->lines[s->base.index].unwritten)
        sim_violated("R9 Raft's rules", "a snapshot is written before its last entry");
    return real_save_step(l, s, err);
}

void shadow_stands(void) {
    const struct store *s = here->store;
    if (s && digest(&s->raft.configuration) != this_log->lines[this_log->last].members)
        sim_violated("R9 Raft's rules", "it asks other members for votes than its log names");
    if (s && (s->disk.appends || s->disk.installing) && s->raft.last_stored < this_log->last)
        sim_violated("R9 Raft's rules", "it asks for votes with entries that it has not stored");
}

void shadow_commits(void) {
    const struct raft *r = here->store ? &here->store->raft : NULL;
    unsigned voters = 0;
    if (!r || r->state != RAFT_LEADER) return;
    for (unsigned i = 0; i < r->configuration.n; i++)
        voters += r->configuration.servers[i].role == RAFT_VOTER;
    if (voters > 1 && this_log->lines[r->commit_index].term != r->current_term)
        sim_violated("R9 Raft's rules", "it commits entry %llu, of an earlier term, by count",
                     r->commit_index);
}

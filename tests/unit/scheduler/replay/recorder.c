// SPDX-License-Identifier: Apache-2.0
/* `make` links this into the unit tests of a release, so it uses the names of that release. It
 * writes the batches that they apply, and the outcome, to descriptor 3. With RERECORD, the batches come from
 * a recording on standard input instead.
 *
 * Tests also edit the state directly. The batches are therefore applied to a replica, which restarts
 * from a snapshot whenever it differs from the test's state. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "record.h"

enum { BYTES_MAX = 64 << 10, BATCHES_PER_STATE = 8 };

__typeof__(apply_batch) __real_apply_batch;

static struct state replica;
static uint8_t *encoded; /* of the replica; NULL: there is none */
static size_t encoded_len;
static unsigned unverified;

static void emit(enum record_kind kind, uint64_t idx, const void *data, size_t len) {
    static FILE *out;
    const struct record r = {kind, (uint32_t) len, idx};
    if (!out) out = fdopen(3, "a");
    ensure(out && fwrite(&r, sizeof r, 1, out) && fwrite(data, 1, len, out) == len && !fflush(out));
}

__attribute__((destructor)) static void emit_state(void) {
    if (unverified) emit(RECORD_STATE, replica.applied_idx, encoded, encoded_len);
    unverified = 0;
}

static bool follow(const struct state *s) {
    struct err why = {0};
    auto_free uint8_t *data = NULL;
    size_t len;
    if (map_len(&s->tasks) + map_len(&s->apps) + map_len(&s->clients) > 100) return false;
    if (snapshot_encode(s, &data, &len) < 0 || len > BYTES_MAX) return false;
    if (encoded && len == encoded_len && memcmp(data, encoded, len) == 0) return true;
    emit_state();
    if (encoded) state_fini(&replica);
    mem_free(steal_ptr(&encoded));
    state_init(&replica);
    if (snapshot_decode(&replica, data, len, &why) < 0) return false;
    emit(RECORD_START, 0, data, len);
    return true;
}

static bool decodes(const uint8_t *batch, size_t len) {
    struct arena a;
    arena_init(&a, APPLY_BUDGET_BYTES);
    bool valid = arena_unpack(&a, &orlop__entry_batch__descriptor, batch, len) != NULL;
    arena_fini(&a);
    return valid;
}

static void record(const struct state *s, uint64_t idx, const Orlop__EntryBatch *b) {
    size_t len;
    auto_free uint8_t *data = pb_pack(&b->base, &len);
    if (!data || len > BYTES_MAX || !decodes(data, len) || !follow(s)) return;
    auto_free struct err *results = mem_array(b->n_entries + 1, sizeof *results);
    auto_free int32_t *codes = mem_array(b->n_entries + 1, sizeof *codes);
    ensure(results && codes && __real_apply_batch(&replica, idx, b, results) == 0);
    for (size_t i = 0; i < b->n_entries; i++) codes[i] = results[i].code;
    emit(RECORD_BATCH, idx, data, len);
    emit(RECORD_RESULTS, idx, codes, b->n_entries * sizeof *codes);
    mem_free(encoded);
    ensure(snapshot_encode(&replica, &encoded, &encoded_len) == 0);
    if (++unverified == BATCHES_PER_STATE) emit_state();
}

int __wrap_apply_batch(struct state *s, uint64_t idx, const Orlop__EntryBatch *b,
                       struct err *results) {
    /* The scheduler of 0.1.0 sets this field, but its scenarios leave it out. */
    const Orlop__Entry *e = b->n_entries ? b->entries[0] : NULL;
    if (e && e->what_case == ORLOP__ENTRY__WHAT_NODE_UP && !e->node_up->acked_idx)
        e->node_up->acked_idx = idx - 1;
    record(s, idx, b);
    return __real_apply_batch(s, idx, b, results);
}

/* A write that the leader refuses could have reached the log in a race with another write. */
static int record_refused(const struct state *s, Orlop__Entry__WhatCase what, const void *request,
                          int status) {
    Orlop__Entry e = ORLOP__ENTRY__INIT, *list = &e;
    Orlop__EntryBatch b = ORLOP__ENTRY_BATCH__INIT;
    e.what_case = what;
    e.app_apply = (void *) request;
    b.entries = &list;
    b.n_entries = 1;
    if (status == -EDQUOT || status == -ENOSPC || status == -EPERM)
        record(s, s->applied_idx + 1, &b);
    return status;
}

/* Weak, because the oldest releases lack them. */
__attribute__((weak)) int __real_apply_admits_app(const struct state *, const void *, struct err *);
__attribute__((weak)) int __real_apply_admits_run(const struct state *, const void *, struct err *);

int __wrap_apply_admits_app(const struct state *s, const void *r, struct err *why) {
    return record_refused(s, ORLOP__ENTRY__WHAT_APP_APPLY, r, __real_apply_admits_app(s, r, why));
}

int __wrap_apply_admits_run(const struct state *s, const void *r, struct err *why) {
    enum { APP_RUN = 200 }; /* 0.1.0 has no name for it */
    return record_refused(s, APP_RUN, r, __real_apply_admits_run(s, r, why));
}

#ifdef RERECORD
int __wrap_main(void) {
    static uint8_t data[16 * BYTES_MAX];
    struct state s;
    state_init(&s);
    for (struct record r; fread(&r, sizeof r, 1, stdin);) {
        struct err why = {0};
        struct arena a;
        ensure(r.len <= sizeof data && fread(data, 1, r.len, stdin) == r.len);
        if (r.kind == RECORD_START) {
            state_fini(&s);
            state_init(&s);
            ensure(snapshot_decode(&s, data, r.len, &why) == 0);
        } else if (r.kind == RECORD_BATCH) {
            arena_init(&a, APPLY_BUDGET_BYTES);
            const void *b = arena_unpack(&a, &orlop__entry_batch__descriptor, data, r.len);
            ensure(b && __wrap_apply_batch(&s, r.idx, b, NULL) == 0);
            arena_fini(&a);
        }
    }
    return 0;
}
#endif

// SPDX-License-Identifier: Apache-2.0
/* Logs written by earlier releases replay to the state that those releases reached, and the same
 * entries are refused with the same codes. replay/make records the logs. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "../replay/record.h"
#include "scheduler/state/apply/apply.h"
#include "scheduler/state/persist/state_codec.h"
#include "scheduler/state/release/canary.h"

struct release {
    const char *version;
    size_t min_refused, min_over_quota; /* a truncated recording must not pass */
    const char *added; /* a field that a later release added and that apply fills, or "" */
    bool has_rollouts; /* its states include canary stages and failed rollouts */
};

struct replay {
    const struct release *release;
    struct state state;
    struct err *results; /* of the last batch */
    size_t records, entries, refused, over_quota;
    size_t canaries, promoted, paused, rolled_back; /* services in the compared states */
};

/* Messages for users, whose wording may change. */
static const char *const messages[] = {
    "SnapshotClient.error_text",
    "SnapshotJob.text",
    "SnapshotScale.text",
    "SnapshotUpdate.reason",
    "TaskStatus.reason",
    "Swap.text",
    NULL,
};

static bool is_listed(const char *const *list, const char *name) {
    while (*list && !str_eq(*list, name)) list++;
    return *list != NULL;
}

static const void *member(const ProtobufCMessage *m, unsigned offset) {
    return (const char *) m + offset;
}

/* Encodes the field F of M alone. */
static uint8_t *pack_field(ProtobufCMessage *m, const ProtobufCFieldDescriptor *f,
                           size_t *ret_len) {
    const ProtobufCMessageDescriptor *whole = m->descriptor;
    ProtobufCMessageDescriptor part = *whole;
    part.fields = f;
    part.n_fields = 1;
    m->descriptor = &part;
    uint8_t *data = pb_pack(m, ret_len);
    m->descriptor = whole;
    assert_non_null(data);
    return data;
}

static bool same_field(ProtobufCMessage *a, ProtobufCMessage *b,
                       const ProtobufCFieldDescriptor *f) {
    size_t n, m;
    auto_free uint8_t *of_a = pack_field(a, f, &n);
    auto_free uint8_t *of_b = pack_field(b, f, &m);
    return n == m && memcmp(of_a, of_b, n) == 0;
}

static size_t submessages(const ProtobufCMessage *m, const ProtobufCFieldDescriptor *f,
                          ProtobufCMessage *const **ret) {
    *ret = member(m, f->offset);
    if (f->type != PROTOBUF_C_TYPE_MESSAGE || f->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) return 0;
    if (f->label != PROTOBUF_C_LABEL_REPEATED) return **ret != NULL;
    *ret = *(ProtobufCMessage * *const *) member(m, f->offset);
    return *(const size_t *) member(m, f->quantifier_offset);
}

static void compare(const struct replay *p, ProtobufCMessage *want, ProtobufCMessage *got) {
    const ProtobufCMessageDescriptor *d = want->descriptor;
    for (const ProtobufCFieldDescriptor *f = d->fields; f < d->fields + d->n_fields; f++) {
        ProtobufCMessage *const *a, *const *b;
        char name[128];
        if (same_field(want, got, f)) continue;
        snprintf(name, sizeof name, "%s.%s", d->short_name, f->name);
        if (is_listed(messages, name) || str_eq(p->release->added, name)) continue;
        size_t n = submessages(want, f, &a), m = submessages(got, f, &b);
        if (!n || n != m) fail_msg("record %zu: %s differs", p->records, name);
        for (size_t i = 0; i < n && i < m; i++) compare(p, a[i], b[i]);
    }
}

static void *unpack(struct arena *a, const ProtobufCMessageDescriptor *d, const void *data,
                    size_t len) {
    void *m = arena_unpack(a, d, data, len);
    assert_non_null(m);
    return m;
}

static void count_rollouts(struct replay *p, const struct app *app) {
    map_each (const struct service, svc, &app->services) {
        p->canaries += canary_is_active(svc);
        p->promoted += svc->update.promoted;
        p->paused += svc->update.phase == ORLOP__UPDATE_PHASE__UPDATE_PAUSED;
        p->rolled_back += svc->update.phase == ORLOP__UPDATE_PHASE__UPDATE_ROLLED_BACK;
    }
}

static void check_state(struct replay *p, struct arena *a, const void *want, size_t want_len) {
    auto_free uint8_t *got = NULL;
    size_t len;
    assert_int_equal(state_encode(&p->state, &got, &len), 0);
    compare(p, unpack(a, &orlop__snapshot__descriptor, want, want_len),
            unpack(a, &orlop__snapshot__descriptor, got, len));
    void *app;
    for (size_t i = 0; map_next(&p->state.apps, &i, NULL, &app);) count_rollouts(p, app);
}

static void check_results(struct replay *p, const int32_t *codes, size_t n) {
    ensure(p->results);
    for (size_t i = 0; i < n; i++) {
        if (p->results[i].code != codes[i])
            fail_msg("record %zu, entry %zu: expected %d, got %d: %s", p->records, i, codes[i],
                     p->results[i].code, p->results[i].text);
        p->refused += codes[i] != 0;
        p->over_quota += codes[i] == -EDQUOT;
    }
    p->entries += n;
}

static void apply(struct replay *p, uint64_t idx, const Orlop__EntryBatch *b) {
    mem_free(p->results);
    p->results = mem_array(b->n_entries + 1, sizeof *p->results);
    assert_int_equal(apply_batch(&p->state, idx, b, p->results), 0);
}

static void restart(struct replay *p, const void *data, size_t len) {
    struct err why = {0};
    state_fini(&p->state);
    state_init(&p->state);
    if (state_decode(&p->state, data, len, &why) < 0)
        fail_msg("record %zu: %s", p->records, why.text);
}

static void play(struct replay *p, const struct record *r, const void *data) {
    struct arena a;
    arena_init(&a, APPLY_BUDGET_BYTES);
    if (r->kind == RECORD_START)
        restart(p, data, r->len);
    else if (r->kind == RECORD_BATCH)
        apply(p, r->idx, unpack(&a, &orlop__entry_batch__descriptor, data, r->len));
    else if (r->kind == RECORD_RESULTS)
        check_results(p, data, r->len / sizeof(int32_t));
    else
        check_state(p, &a, data, r->len);
    arena_fini(&a);
}

static void replay(const struct release *release) {
    struct replay p = {.release = release};
    char path[sizeof RECORDINGS + 16];
    snprintf(path, sizeof path, RECORDINGS "/%s", release->version);
    FILE *in = fopen(path, "re");
    assert_non_null(in);
    state_init(&p.state);
    for (struct record r; fread(&r, sizeof r, 1, in); p.records++) {
        auto_free void *data = mem_alloc(r.len + 1);
        assert_int_equal(fread(data, 1, r.len, in), r.len);
        play(&p, &r, data);
    }
    fclose(in);
    state_fini(&p.state);
    mem_free(p.results);
    print_message("%zu entries, %zu refused, %zu over quota\n", p.entries, p.refused, p.over_quota);
    assert_true(p.refused >= release->min_refused && p.over_quota >= release->min_over_quota);
    if (!release->has_rollouts) return;
    print_message("%zu canary stages, %zu promoted, %zu paused, %zu rolled back\n", p.canaries,
                  p.promoted, p.paused, p.rolled_back);
    assert_true(p.canaries && p.promoted && p.paused && p.rolled_back);
}

static void test_0_1_0(void **) {
    replay(&(struct release){"0.1.0", 24, 0, "", false});
}

static void test_0_2_0(void **) {
    replay(&(struct release){"0.2.0", 55, 8, "SnapshotNode.down_unix_ms", false});
}

static void test_0_3_0(void **) {
    replay(&(struct release){"0.3.0", 757, 114, "", false});
}

static void test_0_4_0(void **) {
    replay(&(struct release){"0.4.0", 849, 159, "", true});
}

static void test_0_5_0(void **) {
    replay(&(struct release){"0.5.0", 983, 188, "", true});
}

static void test_0_6_0(void **) {
    replay(&(struct release){"0.6.0", 1361, 175, "", true});
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_0_1_0), cmocka_unit_test(test_0_2_0), cmocka_unit_test(test_0_3_0),
        cmocka_unit_test(test_0_4_0), cmocka_unit_test(test_0_5_0), cmocka_unit_test(test_0_6_0),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

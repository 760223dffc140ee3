// SPDX-License-Identifier: Apache-2.0
/* The log on a disk that loses its power at any step, again and again: what was acknowledged is there, of the
 * last write all or nothing, and it always opens. And on one that damages it: the same entries, or a sentence.
 * SEED=N, SEEDS=N: others, more of them.
 * Seen to fail without storelog.c's checksum of a record (A9). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scheduler/raft/raftlog.h"
#include "scheduler/raft/snapshot_frame.h"
#include "tests/lib/damage.h"
#include "tests/lib/power.h"

enum { ENTRIES_MAX = 4096, LIVES = 4, STEPS = 60, SEEDS = 30 };

/* Terms of the entries, from which all that is in them follows. */
struct state {
    uint64_t next, committed, base;
    uint64_t terms[ENTRIES_MAX];
};

/* What the log must have: NOW, or while something is written AFTER. */
static struct shared {
    struct state now, after;
    uint64_t term;
} * shared;

static char dir[64];
static int disk;
static uint64_t chance;

static unsigned below(unsigned n) {
    chance = chance * 6364136223846793005u + 1442695040888963407u;
    return (unsigned) (chance >> 33) % n;
}

/* --- what is written ------------------------------------------------------------------------- */

static size_t fill(uint64_t idx, uint64_t term, uint8_t *data) {
    size_t len = 8 * (1 + (size_t) (idx * 7 + term * 3) % 200);
    for (size_t i = 0; i < len; i++) data[i] = (uint8_t) (idx * 31 + term * 17 + i);
    return len;
}

static struct raft_buffer alone(void) {
    struct raft_configuration conf;
    struct raft_buffer b;
    raft_configuration_init(&conf);
    assert_int_equal(raft_configuration_add(&conf, 1, "1", RAFT_VOTER), 0);
    assert_int_equal(raft_configuration_encode(&conf, &b), 0);
    raft_configuration_close(&conf);
    return b;
}

static void append(struct raftlog *l, unsigned n) {
    static uint8_t data[16][2048];
    struct raft_entry e[16];
    struct state *s = &shared->after;
    for (unsigned i = 0; i < n; i++) {
        uint64_t idx = s->next + i;
        s->terms[idx] = shared->term;
        e[i] = (struct raft_entry){.term = shared->term, .type = RAFT_COMMAND};
        e[i].buf = (struct raft_buffer){data[i], fill(idx, shared->term, data[i])};
    }
    uint64_t first = s->next;
    s->next += n;
    ensure(raftlog_add(l, first, e, n, NULL) == 0 && raftlog_sync(l, NULL) == 0);
}

/* Another leader's entries in the place of some that are not committed. */
static void replace(struct raftlog *l) {
    struct state *s = &shared->after;
    s->next -= below((unsigned) (s->next - s->committed));
    shared->term++;
    append(l, 1 + below(4));
}

static struct raft_buffer snapshot_of(uint64_t idx) {
    size_t len = 100 + idx % 3000;
    struct snapshot_frame f;
    uint8_t *data = mem_alloc(sizeof f + len);
    for (size_t i = 0; i < len; i++) data[sizeof f + i] = (uint8_t) (idx + i);
    snapshot_frame_fill(&f, idx, data + sizeof f, len);
    memcpy(data, &f, sizeof f);
    return (struct raft_buffer){data, sizeof f + len};
}

static void save(struct raftlog *l, uint64_t idx, uint64_t term, unsigned trailing) {
    struct raft_buffer buf = snapshot_of(idx);
    struct raftlog_save s = {.base = {.index = idx, .term = term, .conf_index = 1, .conf = alone()},
                             .state = buf,
                             .trailing = trailing,
                             .fd = -1};
    while (raftlog_save_step(l, &s, NULL) == 1) append(l, 1);
    mem_free(buf.base);
}

static void take_snapshot(struct raftlog *l) {
    struct state *s = &shared->after;
    if (s->committed <= s->base) return;
    s->base = s->committed;
    save(l, s->base, s->terms[s->base], 1 + below(20));
}

static void install_snapshot(struct raftlog *l) {
    struct state *s = &shared->after;
    s->base = s->committed = s->next + below(5);
    s->next = s->base + 1;
    s->terms[s->base] = shared->term;
    save(l, s->base, shared->term, 0);
}

static void do_something(struct raftlog *l) {
    struct state *s = &shared->after;
    unsigned what = below(20);
    if (what == 0)
        install_snapshot(l);
    else if (what < 4)
        take_snapshot(l);
    else if (what < 7 && s->next > s->committed + 1)
        replace(l);
    else
        append(l, 1 + below(9));
    s->committed += below((unsigned) (s->next - s->committed));
    shared->now = shared->after;
}

/* --- what must be there ---------------------------------------------------------------------- */

static bool has(const struct raftlog *l, const struct raftlog_found *f, const struct state *s) {
    uint8_t data[2048];
    if (l->next != s->next || l->newest.index != s->base) return false;
    for (size_t i = 0; i < f->n; i++) {
        const struct raft_entry *e = &f->entries[i];
        uint64_t idx = f->start + i;
        if (e->type == RAFT_CHANGE) continue;
        if (e->term != s->terms[idx] || e->buf.len != fill(idx, e->term, data)) return false;
        if (memcmp(e->buf.base, data, e->buf.len) != 0) return false;
    }
    return true;
}

static void check_state(const struct raftlog *l, const struct raftlog_found *f) {
    if (!l->newest.index) {
        assert_int_equal(f->start, 1);
        return;
    }
    struct raft_buffer b = snapshot_of(l->newest.index);
    assert_true(f->start <= l->newest.index + 1);
    assert_int_equal(f->state.len, b.len);
    assert_memory_equal(f->state.base, b.base, b.len);
    mem_free(b.base);
}

static void check_log(unsigned seed, unsigned life, unsigned at) {
    struct raftlog l;
    struct raftlog_found f;
    struct strv said = {0};
    struct err err = {0};
    if (raftlog_open(&l, disk, &f, &said, &err) < 0)
        fail_msg("SEED=%u life %u, cut at step %u: %s", seed, life, at, err.text);
    bool now = has(&l, &f, &shared->now), after = has(&l, &f, &shared->after);
    if (!now && !after)
        fail_msg(
            "SEED=%u life %u, cut at step %u: up to %lu from %lu, not %lu from %lu or %lu from %lu",
            seed, life, at, (unsigned long) l.next, (unsigned long) l.newest.index,
            (unsigned long) shared->now.next, (unsigned long) shared->now.base,
            (unsigned long) shared->after.next, (unsigned long) shared->after.base);
    check_state(&l, &f);
    if (now)
        shared->after = shared->now;
    else
        shared->now = shared->after;
    raftlog_found_fini(&f);
    raftlog_close(&l);
    strv_fini(&said);
}

/* --- tests ----------------------------------------------------------------------------------- */

static void make_first(void) {
    struct buf file, record;
    struct raft_buffer conf = alone();
    buf_init(&file, 1 << 20);
    buf_init(&record, 1 << 20);
    assert_int_equal(raftlog_encode_record_header(&record, 1), 0);
    assert_int_equal(raftlog_encode_entry(&record, 1, RAFT_CHANGE, conf.base, conf.len), 0);
    assert_int_equal(storelog_frame(&file, record.data, record.len), 0);
    assert_int_equal(raftlog_create_file(disk, &file, NULL), 0);
    buf_fini(&file);
    buf_fini(&record);
    raft_free(conf.base);
    shared->term = 1;
    memset(&shared->now, 0, sizeof shared->now);
    shared->now.next = 2;
    shared->now.committed = 1;
    shared->now.terms[1] = 1;
    shared->after = shared->now;
}

static int set_up(void **) {
    damage_temp_dir(dir);
    disk = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    make_first();
    return 0;
}

static int tear_down(void **) {
    fd_close(&disk);
    return fd_remove_tree(AT_FDCWD, dir);
}

static void live(unsigned seed, unsigned cut_at) {
    struct raftlog l;
    struct raftlog_found f;
    struct strv said = {0};
    chance = seed;
    power_begin(disk, cut_at, seed);
    ensure(raftlog_open(&l, disk, &f, &said, NULL) == 0);
    raftlog_found_fini(&f);
    while (shared->after.next < ENTRIES_MAX - 32) do_something(&l);
    _exit(0);
}

static unsigned number(const char *name, unsigned otherwise) {
    const char *text = getenv(name);
    return text ? (unsigned) strtoul(text, NULL, 10) : otherwise;
}

static void test_log_survives_power_cuts(void **state) {
    unsigned seed = number("SEED", 1), end = seed + number("SEEDS", SEEDS);
    for (; seed < end; seed++) {
        chance = seed;
        for (unsigned life = 0; life < LIVES; life++) {
            unsigned cut_at = below(STEPS);
            pid_t pid = fork();
            if (pid == 0) live(seed * LIVES + life, cut_at);
            int status;
            assert_int_equal(waitpid(pid, &status, 0), pid);
            if (status != POWER_CUT << 8)
                fail_msg("SEED=%u life %u ends with %x", seed, life, (unsigned) status);
            check_log(seed, life, cut_at);
        }
        tear_down(state);
        set_up(state);
    }
}

/* Some entries, two snapshots. */
static void write_some(void) {
    struct raftlog l;
    struct raftlog_found f;
    struct strv said = {0};
    assert_int_equal(raftlog_open(&l, disk, &f, &said, NULL), 0);
    raftlog_found_fini(&f);
    for (int i = 0; i < 2; i++) {
        append(&l, 3);
        shared->after.committed = shared->after.next - 1;
        take_snapshot(&l);
    }
    append(&l, 2);
    append(&l, 1);
    shared->now = shared->after;
    raftlog_close(&l);
}

/* 0: all is there; 1: refused, and named; 2: all is there in another way, and that is said. */
static int look(const char *file, const char *how, size_t where) {
    struct raftlog l;
    struct raftlog_found f;
    struct strv said = {0};
    struct err err = {0};
    int r = raftlog_open(&l, disk, &f, &said, &err);
    if (r < 0) {
        if (!strstr(err.text, file)) fail_msg("%s %s %zu: %d, %s", file, how, where, r, err.text);
        return 1;
    }
    bool named = said.n && strstr(said.v[0], file);
    shared->after.base = l.newest.index;
    if (!has(&l, &f, &shared->after)) fail_msg("%s %s %zu: not all is there", file, how, where);
    if (!named && !has(&l, &f, &shared->now))
        fail_msg("%s %s %zu: nothing is said", file, how, where);
    check_state(&l, &f);
    raftlog_found_fini(&f);
    raftlog_close(&l);
    strv_fini(&said);
    return named ? 2 : 0;
}

static void test_each_flip_and_cut_of_the_log_is_named(void **) {
    struct damage d;
    write_some();
    damage_take(&d, dir);
    const struct damaged_file *f = damage_file(&d, "log");
    for (size_t bit = 0; bit < (f->used + 64) * 8; bit += bit % 64 == 7 ? 25 : 1) {
        damage_flip(&d, "log", bit);
        int seen = look("log", "flipped at bit", bit); /* behind the end it is as of a torn write */
        if (seen != 1 && (seen == 0 || bit < f->used * 8))
            fail_msg("a flip at bit %zu is not seen", bit);
        damage_undo(&d);
    }
    for (size_t size = 0; size < f->used + 16; size++) {
        damage_cut(&d, "log", size);
        if (look("log", "cut at", size) != 1) fail_msg("a cut at %zu is not seen", size);
    }
    damage_undo(&d);
    assert_int_equal(look("log", "whole", 0), 0);
    damage_free(&d);
}

/* The one before it and the entries since make up for it. */
static void test_a_damaged_snapshot_is_kept_aside(void **) {
    struct damage d;
    char name[64];
    write_some();
    snprintf(name, sizeof name, "snapshot-%lu-1", (unsigned long) shared->now.base);
    damage_take(&d, dir);
    const struct damaged_file *f = damage_file(&d, name);
    for (size_t at = 0; at < f->size; at += 7) {
        damage_flip(&d, name, at * 8 + at % 8);
        assert_int_equal(look(name, "flipped at byte", at), 2);
        damage_undo(&d);
        damage_cut(&d, name, at);
        assert_int_equal(look(name, "cut at", at), 2);
        damage_undo(&d);
    }
    damage_free(&d);
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)

int main(void) {
    const struct CMUnitTest tests[] = {
        TEST(test_log_survives_power_cuts),
        TEST(test_each_flip_and_cut_of_the_log_is_named),
        TEST(test_a_damaged_snapshot_is_kept_aside),
    };
    shared = mmap(NULL, sizeof *shared, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    return shared == MAP_FAILED ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}

// SPDX-License-Identifier: Apache-2.0
/* `logs --grep` on a node. The search of a random log must equal a simple filter over the plain reader's lines.
 * SEED=N runs one seed, and SEEDS=N the first N. */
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
#include <unistd.h>

#include "agent/logs/search.h"
#include "proto/base/buf.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "runtime/keeper/log_writer.h"

enum { BYTES_MAX = 64 << 20, LINES_MAX = 1 << 18, WRITE_MAX = 32768, MS = 1000000, SEEDS = 150 };

static struct {
    char base[64], dir[80];
    int pipe[2];
    struct sink sink;
    int64_t now;
    uint64_t random;
} env;

static size_t below(size_t n) {
    env.random = env.random * 6364136223846793005 + 1442695040888963407;
    return (size_t) (env.random >> 33) % n;
}

static int set_up(void **) {
    snprintf(env.base, sizeof env.base, "/tmp/orlop-search-test-XXXXXX");
    if (!mkdtemp(env.base) || pipe2(env.pipe, O_CLOEXEC | O_NONBLOCK) < 0) return -1;
    snprintf(env.dir, sizeof env.dir, "%s/log", env.base);
    return 0;
}

static int tear_down(void **) {
    close(env.pipe[0]);
    close(env.pipe[1]);
    return fd_remove_tree(AT_FDCWD, env.base);
}

static void open_log(uint64_t file_bytes) {
    env.now = MS;
    assert_int_equal(log_writer_open(&env.sink, env.dir, file_bytes, 1000, NULL), 0);
}

static void remove_log(void) {
    log_writer_close(&env.sink);
    assert_int_equal(fd_remove_tree(AT_FDCWD, env.dir), 0);
}

static void put(unsigned stream, const char *text, size_t len) {
    for (size_t n; len; text += n, len -= n) {
        n = len < WRITE_MAX ? len : WRITE_MAX;
        assert_int_equal(write(env.pipe[1], text, n), n);
        assert_int_equal(log_writer_move(&env.sink, env.pipe[0], stream, n, env.now), n);
    }
}

static struct log_reader *open_reader(int64_t since, int64_t tail) {
    struct log_reader *r;
    assert_int_equal(log_reader_open(env.dir, since, tail, &r, NULL), 0);
    return r;
}

static const char *naive_find(const char *text, bool ignore_case, const char *data, size_t len) {
    const size_t n = strlen(text);
    for (size_t i = 0; i + n <= len; i++)
        if ((ignore_case ? strncasecmp : strncmp)(data + i, text, n) == 0) return data + i;
    return NULL;
}

/* ---- random logs ---- */

struct scenario {
    const char *text;
    struct search_query query;
    int64_t since, tail;
    bool follows;
};

static void generate_stream(const char *needle, struct buf *out) {
    static const size_t match_odds[] = {3, 40, 1500};
    const size_t odds = match_odds[below(3)], long_odds = below(2) ? 800 : SIZE_MAX;
    for (size_t size = below(400000); out->len < size;) {
        const size_t start = out->len, n = strlen(needle);
        const bool is_long = below(long_odds) == 7;
        const size_t len = is_long ? LOGFILE_LINE_MAX * (1 + below(2)) - below(n + 2) : below(120);
        while (out->len - start < len) buf_putc(out, ".nEe "[below(5)]);
        if (is_long || !below(odds)) buf_add(out, needle, n - !below(4));
        if (!below(odds)) buf_puts(out, "NEEDLE");
        buf_putc(out, '\n');
    }
    if (out->len && below(2)) out->len--;
}

/* Writes the next bytes of TEXT: usually whole lines, but one time in CUT_ODDS up to any byte or into a match. */
static void write_some(unsigned stream, const struct buf *text, size_t *done, size_t cut_odds,
                       const char *needle) {
    const char *from = buf_str(text) + *done;
    const size_t left = text->len - *done;
    if (!left) return;
    size_t n = 1 + below(below(8) ? 300 : 20000);
    if (n > left) n = left;
    const char *match = memmem(from, n, needle, strlen(needle));
    const char *newline = memchr(from + n - 1, '\n', left - n + 1);
    if (below(cut_odds))
        n = newline ? (size_t) (newline - from) + 1 : left;
    else if (match)
        n = (size_t) (match - from) + 1;
    env.now += (int64_t) below(3) * MS;
    put(stream, from, n);
    *done += n;
}

/* ---- the two implementations ---- */

static void describe(struct buf *out, const struct log_line *line, bool context, bool after_gap) {
    buf_printf(out, "\n[%u %lld %d %d]", line->stream, (long long) line->time_unix_ns, context,
               after_gap);
}

struct lines {
    struct log_line *v;
    size_t n;
};

static void add_line(struct lines *all, struct log_line *open, struct buf *text) {
    assert_true(all->n < LINES_MAX);
    open->len = text->len;
    open->text = mem_dup(text->data, text->len);
    all->v[all->n++] = *open;
    buf_reset(text);
}

/* Joins the plain reader's fragments. */
static void read_lines(const struct scenario *c, struct lines *all) {
    const int64_t until = c->query.filter.until_unix_ns;
    struct log_reader *r = open_reader(c->since, c->tail);
    struct log_line line, open[2];
    struct buf text[2];
    if (!c->follows) log_reader_stop_here(r);
    for (unsigned i = 0; i < 2; i++) buf_init(&text[i], BYTES_MAX);
    for (int n = 1; n;) {
        n = log_reader_next_within(r, true, &(uint64_t){0}, &line, NULL);
        if (n == 1 && until && line.time_unix_ns >= until) break;
        if (n == 1) {
            const unsigned i = line.stream - 1;
            if (!text[i].len) open[i] = line;
            buf_add(&text[i], line.text, line.len);
            if (!line.partial) add_line(all, &open[i], &text[i]);
        }
        for (unsigned i = 0; i < 2; i++)
            if (text[i].len && (!n || !log_reader_is_within_line(r, i + 1)))
                add_line(all, &open[i], &text[i]);
    }
    for (unsigned i = 0; i < 2; i++) buf_fini(&text[i]);
    log_reader_free(r);
}

static void filter_naively(const struct scenario *c, struct buf *out) {
    enum { HIDDEN, CONTEXT, MATCH };
    struct lines all = {mem_array(LINES_MAX, sizeof *all.v), 0};
    read_lines(c, &all);
    auto_free char *kind = mem_zalloc(all.n + 1);
    for (size_t i = 0; i < all.n; i++) {
        if (!naive_find(c->text, c->query.filter.pattern.ignore_case, all.v[i].text, all.v[i].len))
            continue;
        size_t bytes = 0;
        for (size_t k = 1; k <= c->query.filter.before && k <= i && !kind[i - k]; k++)
            if ((bytes += all.v[i - k].len) <= SEARCH_CONTEXT_BYTES) kind[i - k] = CONTEXT;
        for (size_t k = 1; k <= c->query.after && i + k < all.n; k++) kind[i + k] = CONTEXT;
        kind[i] = MATCH;
    }
    for (size_t i = 0; i < all.n; i++) {
        if (kind[i]) describe(out, &all.v[i], kind[i] == CONTEXT, out->len && !kind[i - 1]);
        if (kind[i]) buf_add(out, all.v[i].text, all.v[i].len);
        mem_free((void *) (uintptr_t) all.v[i].text);
    }
    mem_free(all.v);
}

/* Reads all results so far, in slices of random length. Returns the steps that it took. */
static uint64_t drain(struct search *s, int64_t until, bool flush, struct buf *out) {
    uint64_t used = 0;
    for (bool within = false;;) {
        struct search_result result;
        const uint64_t given = 1 + below(200);
        uint64_t steps = given;
        const int n = search_next(s, flush, &steps, &result, NULL);
        used += given - steps;
        if (n == 0 || (n == 1 && until && result.line.time_unix_ns >= until)) return used;
        if (!below(50)) (void) search_trim(s);
        if (n == -EAGAIN && !steps) continue;
        assert_int_equal(n, 1);
        assert_in_range(result.line.len, 1, LOGFILE_LINE_MAX);
        if (!within) describe(out, &result.line, result.context, result.after_gap);
        buf_add(out, result.line.text, result.line.len);
        within = result.line.partial;
    }
}

static void choose_scenario(struct scenario *c) {
    static const char *const texts[] = {"x", "needle", "needle in a haystack of log lines"};
    static const uint32_t contexts[] = {0, 0, 1, 3, 100};
    *c = (struct scenario){.text = texts[below(3)], .tail = -1, .follows = !below(3)};
    log_pattern_init(&c->query.filter.pattern, c->text, below(2));
    c->query.filter.before = contexts[below(5)];
    c->query.after = contexts[below(5)];
    if (!below(4)) c->since = (int64_t) below(200) * MS;
    if (!c->follows && !below(4)) c->query.filter.until_unix_ns = (int64_t) below(500) * MS;
    if (!c->follows && !below(4)) c->tail = (int64_t) below(5000);
}

static void check_seed(uint64_t seed) {
    static const size_t cut_odds[] = {1, 10, SIZE_MAX};
    struct scenario c;
    struct buf text[2], want, got;
    size_t done[2] = {0};
    env.random = seed;
    choose_scenario(&c);
    buf_init(&want, BYTES_MAX);
    buf_init(&got, BYTES_MAX);
    for (unsigned i = 0; i < 2; i++) {
        buf_init(&text[i], BYTES_MAX);
        generate_stream(c.text, &text[i]);
    }

    open_log(below(2) ? 20000 + below(100000) : BYTES_MAX);
    struct log_reader *r = c.follows ? open_reader(c.since, -1) : NULL;
    struct search *s = r ? search_new(&c.query, r) : NULL;
    const size_t cuts = cut_odds[below(3)], switches = below(2) ? 2 : 60;
    for (unsigned i = 0; done[0] < text[0].len || done[1] < text[1].len; i ^= !below(switches)) {
        write_some(i + 1, &text[i], &done[i], cuts, c.text);
        if (!below(300)) assert_int_equal(log_writer_boundary(&env.sink, env.now), 0);
        if (s && !below(30)) drain(s, 0, false, &got);
    }
    if (!s) {
        r = open_reader(c.since, c.tail);
        log_reader_stop_here(r);
        s = search_new(&c.query, r);
    }
    drain(s, c.query.filter.until_unix_ns, true, &got);

    filter_naively(&c, &want);
    if (strcmp(buf_str(&want), buf_str(&got)) != 0)
        fail_msg("SEED=%llu: %zu bytes instead of %zu", (unsigned long long) seed, got.len,
                 want.len);
    search_free(s);
    log_reader_free(r);
    remove_log();
    for (unsigned i = 0; i < 2; i++) buf_fini(&text[i]);
    buf_fini(&want);
    buf_fini(&got);
}

static void test_search_equals_a_filter_over_the_plain_reader(void **) {
    const char *one = getenv("SEED"), *count = getenv("SEEDS");
    const uint64_t first = one ? strtoull(one, NULL, 10) : 1;
    const uint64_t last = one ? first : count ? strtoull(count, NULL, 10) : SEEDS;
    for (uint64_t seed = first; seed <= last; seed++) check_seed(seed);
}

/* Returns the steps that a search for "needle" takes. */
static uint64_t search_log(struct buf *out) {
    struct search_query query = {0};
    log_pattern_init(&query.filter.pattern, "needle", false);
    struct log_reader *r = open_reader(0, -1);
    struct search *s = search_new(&query, r);
    buf_init(out, BYTES_MAX);
    const uint64_t steps = drain(s, 0, true, out);
    assert_true(search_trim(s) < 1024);
    search_free(s);
    log_reader_free(r);
    return steps;
}

static void test_blocks_are_skipped_beside_an_unfinished_line(void **) {
    enum { LINES = 20000 };
    struct buf out;
    open_log(BYTES_MAX);
    put(LOG_STDERR, "a nee", 5);
    for (int i = 0; i < LINES; i++) put(LOG_STDOUT, "nothing to see\n", 15);
    put(LOG_STDERR, "dle\n", 4);
    assert_true(search_log(&out) < LINES / 50);
    assert_non_null(strstr(buf_str(&out), "]a needle\n"));
    buf_fini(&out);
    remove_log();
}

static void test_a_match_across_the_pieces_of_a_huge_line_is_found(void **) {
    enum { LEN = 3 * SEARCH_LINE_MAX };
    auto_free char *line = mem_alloc(LEN);
    for (size_t at = SEARCH_LINE_MAX - 6; at <= SEARCH_LINE_MAX; at++) {
        struct buf out;
        memset(line, '.', LEN);
        memcpy(line + at, "needle", 6);
        open_log(BYTES_MAX);
        put(LOG_STDOUT, line, LEN);
        search_log(&out);
        assert_non_null(strstr(buf_str(&out), "needle"));
        assert_true(out.len < SEARCH_LINE_MAX + 100);
        buf_fini(&out);
        remove_log();
    }
}

/* Repetitive data reaches the fallback. '@' and '`' differ in the same bit as 'A' and 'a'. */
static void test_pattern_equals_a_naive_search(void **) {
    static char data[10000];
    char text[LOG_PATTERN_MAX + 1];
    env.random = 1;
    for (int round = 0; round < 1000; round++) {
        const size_t len = 1 + below(below(2) ? 60 : sizeof data), odds = 1 + below(200);
        const size_t n = 1 + below(len < LOG_PATTERN_MAX ? len : LOG_PATTERN_MAX);
        for (size_t i = 0; i < len; i++)
            data[i] = (char) (below(odds) ? 'a' : "Ab@`\xc1"[below(5)]);
        memcpy(text, data + below(len - n + 1), n);
        text[n] = 0;
        if (below(2)) text[below(n)] ^= 'a' - 'A';
        struct log_pattern p;
        log_pattern_init(&p, text, below(2));
        assert_ptr_equal(log_pattern_find(&p, data, len),
                         naive_find(text, p.ignore_case, data, len));
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_pattern_equals_a_naive_search),
        cmocka_unit_test(test_blocks_are_skipped_beside_an_unfinished_line),
        cmocka_unit_test(test_a_match_across_the_pieces_of_a_huge_line_is_found),
        cmocka_unit_test(test_search_equals_a_filter_over_the_plain_reader),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}

// SPDX-License-Identifier: Apache-2.0
#include "exit_logs.h"

#include <stdio.h>
#include <string.h>

#include "proto/base/buf.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/base/timer.h"

enum {
    LINES = 20,
    LOG_MAX = 4 << 20,
    LATE_MS = 50, /* output may be timestamped just after the exit */
};

struct ask {
    struct buf all;
    struct bus_stream *stream;
    bool over;
};

static void on_data(void *ctx, struct bus_stream *s, const uint8_t *body, size_t len) {
    struct ask *k = ctx;
    if (buf_add(&k->all, body, len) < 0) bus_cancel(s);
}

static void on_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct ask *k = ctx;
    (void) err;
    k->over = true;
}

static void on_timeout(void *ctx) {
    struct ask *k = ctx;
    if (!k->over) bus_cancel(k->stream);
}

/* Collects the log lines that arrive before DEADLINE. */
static void read_log(struct client *c, const Orlop__WhyLog *of, int64_t deadline, struct ask *k) {
    static const struct bus_stream_ops ops = {.data = on_data, .closed = on_closed};
    const char *names[] = {of->task};
    int64_t left = deadline - clock_mono_ms();
    Orlop__LogsRequest q = ORLOP__LOGS_REQUEST__INIT;
    q.app = of->app;
    q.services = names;
    q.n_services = 1;
    q.tail = LINES;
    if (left <= 0 || client_request(c, ORLOP__METHOD__LOGS, &q.base, &ops, k, &k->stream) < 0)
        return;
    struct timer timeout = {0};
    timer_start(&timeout, client_loop(c), left, on_timeout, k);
    while (!k->over) client_run_once(c);
    timer_stop(&timeout);
}

/* The last non-blank line before the exit. Later lines belong to the next attempt. */
static const Orlop__LogLine *last_line(const Orlop__LogBatch *b, int64_t ended_unix_ms) {
    const Orlop__LogLine *last = NULL;
    for (size_t i = 0; b && i < b->n_lines; i++) {
        const Orlop__LogLine *l = b->lines[i];
        bool has_text = false;
        for (size_t k = 0; k < l->text.len; k++) has_text |= l->text.data[k] > ' ';
        if (has_text && l->time_unix_ns / 1000000 <= ended_unix_ms + LATE_MS) last = l;
    }
    return last;
}

static void sanitize_log_line(const ProtobufCBinaryData *text, char ret[static EXIT_LOGS_MAX + 1]) {
    size_t n = text->len < EXIT_LOGS_MAX ? text->len : EXIT_LOGS_MAX;
    while (n && n < text->len && (text->data[n] & 0xc0) == 0x80) n--; /* keep UTF-8 intact */
    while (n && text->data[n - 1] <= ' ') n--;
    for (size_t i = 0; i < n; i++) ret[i] = text->data[i] ? (char) text->data[i] : '?';
    ret[n] = 0;
    str_make_printable(ret, "");
}

static const char *hint_for(const char *log_line) {
    return strstr(log_line, "\"no new privileges\" flag")
               ? " (sudo needs `security_opt: [no-new-privileges:false]`)"
               : "";
}

void exit_logs_append_last_lines(struct client *c, Orlop__WhyAnswer *why, struct arena *a) {
    int64_t deadline = clock_mono_ms() + EXIT_LOGS_MS;
    for (size_t i = 0; i < why->n_logs; i++) {
        const Orlop__WhyLog *of = why->logs[i];
        struct ask k = {0};
        char words[EXIT_LOGS_MAX + 1];
        if (of->line >= why->n_lines) continue;
        buf_init(&k.all, LOG_MAX);
        read_log(c, of, deadline, &k);
        const Orlop__LogLine *last =
            last_line(arena_unpack(a, &orlop__log_batch__descriptor, buf_str(&k.all), k.all.len),
                      of->ended_unix_ms);
        buf_fini(&k.all);
        if (!last) continue;
        sanitize_log_line(&last->text, words);
        const char *line = why->lines[of->line], *hint = hint_for(words);
        size_t size = strlen(line) + sizeof words + strlen(hint) + 8;
        char *full = need(arena_alloc(a, size));
        snprintf(full, size, "%s: \"%s\"%s", line, words, hint);
        why->lines[of->line] = full;
    }
}

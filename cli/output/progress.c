// SPDX-License-Identifier: Apache-2.0
#include "progress.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "cli/core/cli.h"
#include "cli/core/output_style.h"
#include "proto/base/buf.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

enum { SCREEN_MAX = 1 << 20, COLUMNS_DEFAULT = 80, ROWS_LEAST = 4, TEXT_MAX = 512 };
enum { DETAIL_INTERVAL_MS = 10000 };
enum { LEFT_OUT = 'A', FIRST_MARK }; /* what a line of `now` begins with: this, or its mark */

void progress_begin(struct progress *p) {
    *p = (struct progress){.terminal = style_can_redraw_progress(STDERR_FILENO)};
}

static struct winsize window(void) {
    struct winsize w = {0};
    if (ioctl(STDERR_FILENO, TIOCGWINSZ, &w) < 0) w = (struct winsize){0};
    if (w.ws_col < 20) w.ws_col = COLUMNS_DEFAULT;
    return w;
}

/* One line of the screen: never wider than it, or the redrawing would climb too little. */
static void add_line(struct progress *p, enum progress_mark mark, const char *before,
                     const char *text, const char *after) {
    int most = window().ws_col - 1, n = 0;
    const char *end = text;
    for (; *end && (n < most || ((unsigned char) *end & 0xc0) == 0x80); end++)
        n += ((unsigned char) *end & 0xc0) != 0x80;
    ensure(strv_take(&p->now, need(mem_printf("%c%s%.*s%s", FIRST_MARK + (int) mark, before,
                                              (int) (end - text), text, after))) == 0);
}

/* Lines leave until N are left: what is done first, what has failed last. The first one, a title, stays. Returns how many
 * have left. */
static size_t leave_out(struct strv *lines, size_t n) {
    static const enum progress_mark order[] = {PROGRESS_DONE, PROGRESS_BUSY, PROGRESS_FAILED};
    size_t left = 0;
    for (size_t k = 0; k < array_len(order); k++)
        for (size_t i = lines->n; i-- > 1 && lines->n - left > n;) {
            if (*lines->v[i] != FIRST_MARK + (int) order[k]) continue;
            *str_writable(lines->v[i]) = LEFT_OUT;
            left++;
        }
    return left;
}

void progress_title(struct progress *p, const char *fmt, ...) {
    char text[TEXT_MAX];
    va_list ap;
    va_start(ap, fmt);
    vsnprintf(text, sizeof text, fmt, ap);
    va_end(ap);
    str_make_printable(text, "");
    if (!p->terminal) return;
    add_line(p, PROGRESS_BUSY, "", text, "");
}

struct printed {
    uint64_t state_hash, text_hash;
    int64_t at_ms;
};

static bool same_as_before(struct progress *p, const char *subject, const char *state,
                           const char *text) {
    const struct printed now = {str_hash(state, strlen(state)), str_hash(text, strlen(text)),
                                clock_mono_ms()};
    struct printed *last = map_get(&p->last, subject);
    if (last && last->text_hash == now.text_hash) return true;
    if (last && last->state_hash == now.state_hash && now.at_ms - last->at_ms < DETAIL_INTERVAL_MS)
        return true;
    if (!last) {
        last = need(mem_zalloc(sizeof *last));
        ensure(map_set(&p->last, subject, last) == 0);
    }
    *last = now;
    return false;
}

void progress_line(struct progress *p, enum progress_mark mark, const char *about, const char *fmt,
                   ...) {
    char text[TEXT_MAX];
    va_list ap;
    va_start(ap, fmt);
    vsnprintf(text, sizeof text, fmt, ap);
    va_end(ap);
    progress_state(p, mark, about, text, text);
}

void progress_state(struct progress *p, enum progress_mark mark, const char *about,
                    const char *state, const char *message) {
    static const char *const colours[] = {"", "\033[32m", "\033[31m"};
    static const char *const marks[] = {"\u2026", "\u2714", "\u2718"};
    char text[TEXT_MAX], line[TEXT_MAX + 80];
    snprintf(text, sizeof text, "%s", message);
    auto_free char *subject = need(mem_strdup(about));
    str_make_printable(subject, "");
    str_make_printable(text, "");
    bool same = same_as_before(p, subject, state, text);
    if (p->terminal) {
        if (p->kind)
            snprintf(line, sizeof line, " %s %s %s  %s", marks[mark], p->kind, subject, text);
        else
            snprintf(line, sizeof line, "  %-16s %s", subject, text);
        add_line(p, mark, colours[mark], line, mark == PROGRESS_BUSY ? "" : "\033[0m");
    } else if (style_quiet()) {
        return;
    } else if (!same && p->kind) {
        fprintf(stderr, " %s %s  %s\n", p->kind, subject, text);
    } else if (!same) {
        fprintf(stderr, "%s: %s\n", subject, text);
    }
}

void progress_erase(struct progress *p) {
    if (p->lines > 0) fprintf(stderr, "\033[%dA\r\033[J", p->lines);
    p->lines = 0;
}

/* A screen that is full would scroll, and the next round be drawn below this one. */
void progress_show(struct progress *p) {
    struct buf screen;
    size_t rows = window().ws_row, left = 0;
    if (!p->terminal || p->now.n == 0) return;
    buf_init(&screen, SCREEN_MAX);
    if (p->lines > 0) buf_printf(&screen, "\033[%dA\r", p->lines);
    if (rows > ROWS_LEAST && p->now.n >= rows) left = leave_out(&p->now, rows - 2);
    for (size_t i = 0; i < p->now.n; i++)
        if (*p->now.v[i] != LEFT_OUT) buf_printf(&screen, "%s\033[K\n", p->now.v[i] + 1);
    if (left) buf_printf(&screen, "  and %zu more\033[K\n", left);
    p->lines = (int) (p->now.n - left + (left > 0));
    buf_puts(&screen, "\033[J");
    fwrite(buf_str(&screen), 1, screen.len, stderr);
    buf_fini(&screen);
    strv_fini(&p->now);
}

void progress_end(struct progress *p) {
    const char *subject;
    void *text;
    for (size_t i = 0; map_next(&p->last, &i, &subject, &text);) mem_free(text);
    map_fini(&p->last);
    strv_fini(&p->now);
}

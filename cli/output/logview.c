// SPDX-License-Identifier: Apache-2.0
/* Fragments are reassembled so that lines do not interleave. Overlong lines are streamed, and broken only if another
 * line arrives. After a leader change, each task's log resumes from its cursor. */
#include "logview.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/client/client.h"
#include "cli/client/open.h"
#include "cli/core/duration.h"
#include "cli/core/output_style.h"
#include "log_cursor.h"
#include "proto/base/clock.h"
#include "proto/base/map.h"
#include "proto/base/mem.h"
#include "sink.h"

enum { LINE_MAX_BYTES = 1 << 20, KEY_MAX = 128, PREFIX_MAX = 256 };

struct view {
    struct sink sink;
    struct logview how;
    bool color;
    bool tamed;   /* a tenant's lines on an administrator's terminal, which they must not drive */
    size_t width; /* of the longest name so far */
    struct map partial; /* "task/stream" -> struct partial */
    char open[KEY_MAX]; /* whose line the output stands in; "" = at the begin of a line */
    struct map colors;  /* service -> its escape sequence */
    struct map places;  /* task -> struct log_place */
    Orlop__LogsRequest rest;
    bool counts;        /* what was written, as the rest may be asked for */
    struct arena arena; /* REST's */
};

struct partial {
    struct buf text;
    char *name;
    uint64_t revision;
    bool replaced, rejected, context;
    int64_t time_unix_ns; /* of its first part */
    bool after_gap;       /* likewise */
};

static const char *color_of(struct view *l, const char *name) {
    static const char *const palette[] = {"\033[36m", "\033[33m", "\033[32m", "\033[35m",
                                          "\033[34m", "\033[96m", "\033[93m", "\033[92m",
                                          "\033[95m", "\033[94m"};
    char service[PREFIX_MAX];
    snprintf(service, sizeof service, "%s", name);
    char *dash = strrchr(service, '-'); /* without the slot */
    if (dash) *dash = 0;
    void *have = map_get(&l->colors, service);
    if (have) return have;
    union {
        const char *in;
        void *out;
    } next = {palette[map_len(&l->colors) % array_len(palette)]};
    ensure(map_set(&l->colors, service, next.out) == 0);
    return next.in;
}

static const char *shown_name(const struct view *l, const char *name) {
    size_t n = l->how.short_names ? strlen(l->rest.app) : 0;
    return n && str_starts(name, l->rest.app) && name[n] == '-' ? name + n + 1 : name;
}

static void write_prefix(struct view *l, const Orlop__LogLine *line) {
    char text[PREFIX_MAX], labelled[PREFIX_MAX / 2];
    const char *name = shown_name(l, line->name);
    /* A rejected container has the newest lines, which must not look like those of the container that serves. */
    if ((l->how.rejections && line->rejected) || (l->how.revisions && line->replaced)) {
        snprintf(labelled, sizeof labelled, "%.100s (rev %" PRIu64 ")", name, line->revision);
        name = labelled;
    }
    size_t n = strlen(name);
    if (n > l->width) l->width = n;
    int len = snprintf(text, sizeof text, "%s%-*.*s  %c %s",
                       l->color ? color_of(l, line->name) : "", (int) l->width, PREFIX_MAX / 2,
                       name, line->context ? '-' : '|', l->color ? "\033[0m" : "");
    sink_write(&l->sink, text, len < PREFIX_MAX ? (size_t) len : PREFIX_MAX - 1);
}

static void begin_line(struct view *l, const Orlop__LogLine *line) {
    char stamp[DURATION_STAMP_MAX];
    if (*l->open) sink_write(&l->sink, "\n", 1);
    if (line->after_gap && (l->rest.before || l->rest.after)) sink_write(&l->sink, "--\n", 3);
    if (!l->how.no_prefix) write_prefix(l, line);
    if (!l->how.stamps) return;
    duration_stamp(line->time_unix_ns, stamp);
    sink_write(&l->sink, stamp, strlen(stamp));
    sink_write(&l->sink, " ", 1);
}

/* What is not UTF-8 becomes U+FFFD: JSON has no other text. */
static json_t *json_text(const char *s, size_t n) {
    struct buf b;
    uint32_t c;
    buf_init(&b, 4 * LINE_MAX_BYTES);
    while (n) {
        size_t len = str_utf8(s, n, &c);
        if (len)
            buf_add(&b, s, len);
        else
            buf_puts(&b, "\uFFFD");
        s += len ? len : 1;
        n -= len ? len : 1;
    }
    json_t *text = need(json_stringn(buf_str(&b), b.len));
    buf_fini(&b);
    return text;
}

/* A line too long to be put together comes in several objects, "partial" but for the last. */
static void write_json(struct view *l, const char *key, const Orlop__LogLine *line, bool whole) {
    char stamp[DURATION_STAMP_MAX];
    const char *slash = strrchr(key, '/'); /* "task/stream" */
    size_t n = line->text.len, end = whole && n && line->text.data[n - 1] == '\n';
    json_auto_t *j = need(json_pack("{s:s, s:s, s:o, s:s, s:o}", "time",
                                    duration_stamp(line->time_unix_ns, stamp), "name", line->name,
                                    "task", json_stringn(key, (size_t) (slash - key)), "stream",
                                    str_eq(slash, "/2") ? "stderr" : "stdout", "text",
                                    json_text((const char *) line->text.data, n - end)));
    if (line->revision)
        ensure(json_object_set_new(j, "revision", json_integer((json_int_t) line->revision)) == 0);
    if (line->context) ensure(json_object_set_new(j, "context", json_true()) == 0);
    if (line->after_gap) ensure(json_object_set_new(j, "after_gap", json_true()) == 0);
    if (!whole) ensure(json_object_set_new(j, "partial", json_true()) == 0);
    char *text = need(json_dumps(j, JSON_COMPACT | (l->tamed ? JSON_ENSURE_ASCII : 0)));
    sink_write(&l->sink, text, strlen(text));
    sink_write(&l->sink, "\n", 1);
    free(text);
}

static void write_tamed(struct view *l, const ProtobufCBinaryData *text) {
    auto_free char *copy = need(mem_zalloc(text->len + 1));
    for (size_t i = 0; i < text->len; i++) copy[i] = text->data[i] ? (char) text->data[i] : '?';
    str_make_printable(copy, "\r\n\t");
    sink_write(&l->sink, copy, strlen(copy));
}

/* LINE's text, or a part of it when it is not WHOLE with this. */
static void write_text(struct view *l, const char *key, const Orlop__LogLine *line, bool whole) {
    const ProtobufCBinaryData *text = &line->text;
    if (l->how.json) {
        write_json(l, key, line, whole);
        return;
    }
    if (!str_eq(l->open, key)) begin_line(l, line);
    if (l->tamed)
        write_tamed(l, text);
    else
        sink_write(&l->sink, text->data, text->len);
    l->open[0] = 0;
    if (!whole)
        snprintf(l->open, sizeof l->open, "%s", key);
    else if (text->len == 0 || text->data[text->len - 1] != '\n')
        sink_write(&l->sink, "\n", 1);
}

static struct partial *partial_of(struct view *l, const char *key, const Orlop__LogLine *line) {
    struct partial *p = map_get(&l->partial, key);
    if (p || !line->partial) return p;
    p = need(mem_zalloc(sizeof *p));
    p->name = need(mem_strdup(line->name));
    p->revision = line->revision;
    p->replaced = line->replaced;
    p->rejected = line->rejected;
    buf_init(&p->text, LINE_MAX_BYTES + (256 << 10));
    ensure(map_set(&l->partial, key, p) == 0);
    return p;
}

static void write_partial(struct view *l, const char *key, struct partial *p, bool whole) {
    Orlop__LogLine line = ORLOP__LOG_LINE__INIT;
    line.name = p->name;
    line.revision = p->revision;
    line.replaced = p->replaced;
    line.rejected = p->rejected;
    line.context = p->context;
    line.after_gap = p->after_gap;
    line.time_unix_ns = p->time_unix_ns;
    line.text.data = (uint8_t *) p->text.data;
    line.text.len = p->text.len;
    write_text(l, key, &line, whole);
    buf_reset(&p->text);
}

static void take_line(struct view *l, const Orlop__LogLine *line) {
    char key[KEY_MAX];
    snprintf(key, sizeof key, "%s/%u", line->task,
             line->stream == 2 ? 2U : 1U); /* a node says it */
    struct partial *p = partial_of(l, key, line);
    if (!p || (p->text.len == 0 && !line->partial)) {
        write_text(l, key, line, true);
        return;
    }
    if (p->text.len == 0) {
        p->time_unix_ns = line->time_unix_ns;
        p->context = line->context;
        p->after_gap = line->after_gap;
    }
    buf_add(&p->text, line->text.data, line->text.len);
    if (line->partial && p->text.len < LINE_MAX_BYTES && !buf_error(&p->text)) return;
    write_partial(l, key, p, !line->partial);
}

/* Not written yet. */
static bool is_new(struct view *l, const Orlop__LogLine *line) {
    struct log_place *p = map_get(&l->places, line->task);
    if (!p) {
        p = need(mem_zalloc(sizeof *p));
        ensure(map_set(&l->places, line->task, p) == 0);
    }
    return log_cursor_is_new(p, line);
}

static const ProtobufCMessage *rest(struct sink *s) {
    struct view *l = container_of(s, struct view, sink);
    size_t n = map_len(&l->places);
    arena_fini(&l->arena);
    arena_init(&l->arena, CLIENT_ARENA_MAX);
    Orlop__LogsRead *all = need(arena_alloc(&l->arena, (n + 1) * sizeof *all));
    l->rest.read = need(arena_alloc(&l->arena, (n + 1) * sizeof *l->rest.read));
    l->rest.n_read = 0;
    l->rest.history &= l->rest.tail == LOGVIEW_ALL; /* or logs beyond the tail would appear now */
    l->rest.tail = LOGVIEW_ALL;
    const char *task;
    void *place;
    for (size_t i = 0; map_next(&l->places, &i, &task, &place);) {
        Orlop__LogsRead *r = l->rest.read[l->rest.n_read] = &all[l->rest.n_read];
        l->rest.n_read++;
        orlop__logs_read__init(r);
        r->task = need(arena_strdup(&l->arena, task));
        r->time_unix_ns = log_cursor_resume(place);
    }
    return &l->rest.base;
}

static void on_message(struct sink *s, const uint8_t *body, size_t len) {
    struct view *l = container_of(s, struct view, sink);
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    const Orlop__LogBatch *batch = arena_unpack(&a, &orlop__log_batch__descriptor, body, len);
    for (size_t i = 0; batch && i < batch->n_lines; i++)
        if (!l->counts || is_new(l, batch->lines[i])) take_line(l, batch->lines[i]);
    for (size_t i = 0; batch && i < batch->n_notes; i++)
        fprintf(stderr, "orlop: %s\n", batch->notes[i]);
}

/* What is left of lines whose end never came. Without names: the last bytes as they are. */
static void on_last(struct sink *s) {
    struct view *l = container_of(s, struct view, sink);
    const char *key;
    void *value;
    for (size_t i = 0; map_next(&l->partial, &i, &key, &value);) {
        struct partial *p = value;
        if (p->text.len > 0) write_partial(l, key, p, !l->how.no_prefix);
    }
    if (*l->open && !l->how.no_prefix) sink_write(s, "\n", 1);
}

static void fini(struct view *l) {
    const char *key;
    void *value;
    for (size_t i = 0; map_next(&l->partial, &i, &key, &value);) {
        struct partial *p = value;
        buf_fini(&p->text);
        mem_free(p->name);
        mem_free(p);
    }
    for (size_t i = 0; map_next(&l->places, &i, &key, &value);) mem_free(value);
    map_fini(&l->places);
    arena_fini(&l->arena);
    map_fini(&l->partial);
    map_fini(&l->colors);
}

/* So that the names of those there already line up from the first line on. */
static void measure(struct view *l, struct client *c, const Orlop__LogsRequest *of) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__TaskListRequest q = ORLOP__TASK_LIST_REQUEST__INIT;
    q.app = of->app;
    q.services = of->services;
    q.n_services = of->n_services;
    q.all = true;
    const Orlop__TaskListAnswer *list;
    if (client_try(c, ORLOP__METHOD__TASK_LIST, &q, &a, &list, NULL) == 0) {
        for (size_t i = 0; i < list->n_tasks; i++) {
            size_t n = strlen(shown_name(l, list->tasks[i]->name));
            if (n > l->width) l->width = n;
        }
    }
}

void logview_message(struct sink *s, const char *fmt, ...) {
    struct view *l = container_of(s, struct view, sink);
    char text[PREFIX_MAX];
    va_list ap;
    va_start(ap, fmt);
    vsnprintf(text, sizeof text, fmt, ap);
    va_end(ap);
    str_make_printable(text, "");
    if (*l->open) sink_write(s, "\n", 1);
    l->open[0] = 0;
    sink_write(s, text, strlen(text));
    sink_write(s, "\n", 1);
}

static void joined(struct sink *s) {
    struct logview_hooks *b = container_of(s, struct view, sink)->how.beside;
    b->joined(b, s);
}

static void leaving(struct sink *s) {
    struct logview_hooks *b = container_of(s, struct view, sink)->how.beside;
    b->leaving(b);
}

static void on_very_last(struct sink *s) {
    struct logview_hooks *b = container_of(s, struct view, sink)->how.beside;
    on_last(s);
    b->last(b, s);
}

/* Who stopped the stream does what it has to, and then come the lines that were not read yet. */
static int finish(struct view *l, struct cli *cli) {
    static const struct sink_ops ops = {.message = on_message, .last = on_very_last};
    struct client *c = NULL;
    int code = l->how.beside->finish(l->how.beside);
    int r = client_open(cli, &c);
    if (r) return r;
    const ProtobufCMessage *request = rest(&l->sink);
    l->rest.follow = false;
    r = sink_run(&l->sink, cli, c, ORLOP__METHOD__LOGS, request, &ops);
    return code ? code : r;
}

int logview_run(struct cli *cli, struct logview how, const Orlop__LogsRequest *q) {
    static const struct sink_ops whole = {.message = on_message, .last = on_last};
    static const struct sink_ops aside = {
        .message = on_message, .last = on_last, .fd = STDERR_FILENO};
    static const struct sink_ops followed = {.message = on_message, .last = on_last, .again = rest};
    static const struct sink_ops attached = {
        .message = on_message, .again = rest, .joined = joined, .leaving = leaving};
    struct view l = {.how = how, .rest = *q, .counts = q->follow};
    struct client *c = NULL;
    int r = client_open(cli, &c);
    if (r) {
        client_close(c);
        return r;
    }
    arena_init(&l.arena, CLIENT_ARENA_MAX);
    if (q->tail == 0 && !q->since_unix_ns) l.rest.since_unix_ns = clock_unix_ns();
    l.color = !how.no_color && !how.no_prefix &&
              style_colored(how.to_stderr ? STDERR_FILENO : STDOUT_FILENO);
    l.tamed = client_acts_for_tenant(c) && isatty(how.to_stderr ? STDERR_FILENO : STDOUT_FILENO);
    if (!how.no_prefix) measure(&l, c, q);
    r = sink_run(&l.sink, cli, c, ORLOP__METHOD__LOGS, &q->base,
                 how.beside      ? &attached
                 : q->follow     ? &followed
                 : how.to_stderr ? &aside
                                 : &whole);
    if (how.beside && !r) r = finish(&l, cli);
    fini(&l);
    return r;
}

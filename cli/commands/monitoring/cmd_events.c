// SPDX-License-Identifier: Apache-2.0
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/client/client.h"
#include "cli/client/open.h"
#include "cli/core/args.h"
#include "cli/core/duration.h"
#include "cli/core/mode.h"
#include "cli/core/project.h"
#include "cli/docker/event.h"
#include "cli/output/render.h"
#include "cli/output/rows.h"
#include "cli/output/sink.h"
#include "proto/base/clock.h"
#include "proto/base/map.h"
#include "proto/base/mem.h"
#include "proto/base/timer.h"

enum { LINE_MAX_BYTES = 64 << 10, KEY_MAX = 1024, UNLOGGED_MAX = 4096 };

static const struct usage usage = {
    .dry_run = true,
    .line = "events [OPTIONS] [SERVICE...]",
    .summary = "Stream events until Ctrl-C; -p or -f selects one app. 'orlop help events' lists\n"
               "the event kinds.",
    .examples = "orlop events --since 10m --no-follow",
    .max = -1,
};

struct events {
    struct sink sink;
    struct rows rows;      /* without a format: text */
    int code;              /* the format was of no use */
    bool docker;           /* only what Docker's events have, in its words */
    int64_t until_unix_ms; /* 0: for ever */
    struct timer end;
    const struct args *services;
    Orlop__EventsRequest request;
    uint64_t idx;           /* of the newest event; each scheduler has the same ones */
    struct map unlogged[2]; /* events without an idx: the newest, and UNLOGGED_MAX before them */
    struct map shown;       /* those of IDX: one entry of the log may make many */
};

/* Several can have the same time, and schedulers can have them in different positions. */
static bool is_new_unlogged(struct events *ev, const Orlop__Event *e) {
    char key[KEY_MAX];
    snprintf(key, sizeof key, "%lld %s %s %s %s %s", (long long) e->time_unix_ms, e->kind, e->app,
             e->service, e->name, e->text);
    if (map_get(&ev->unlogged[0], key) || map_get(&ev->unlogged[1], key)) return false;
    if (map_len(&ev->unlogged[0]) == UNLOGGED_MAX) {
        map_fini(&ev->unlogged[1]);
        ev->unlogged[1] = ev->unlogged[0];
        ev->unlogged[0] = (struct map){0};
    }
    ensure(map_set(&ev->unlogged[0], key, ev) == 0);
    return true;
}

/* Another scheduler begins with the oldest that it has. */
static bool is_new(struct events *ev, const Orlop__Event *e) {
    char key[KEY_MAX];
    if (!e->idx) return !e->time_unix_ms || is_new_unlogged(ev, e);
    if (e->idx < ev->idx) return false;
    if (e->idx > ev->idx) map_fini(&ev->shown);
    ev->idx = e->idx;
    snprintf(key, sizeof key, "%s %s %s %s %s", e->kind, e->app, e->service, e->task, e->name);
    if (map_get(&ev->shown, key)) return false;
    ensure(map_set(&ev->shown, key, ev) == 0);
    return true;
}

static const ProtobufCMessage *again(struct sink *s) {
    return &container_of(s, struct events, sink)->request.base;
}

static json_t *stamp(json_t *value, const struct field_of *of) {
    char text[DURATION_STAMP_MAX];
    (void) of;
    return need(json_string(duration_stamp(json_integer_value(value) * 1000000, text)));
}

static const struct field fields[] = {{"Time", "time_unix_ms", stamp, COLUMN_NONE, NULL},
                                      {"Kind", "kind", NULL, COLUMN_NONE, NULL},
                                      {"App", "app", NULL, COLUMN_NONE, NULL},
                                      {"Service", "service", NULL, COLUMN_NONE, NULL},
                                      {"Name", "name", NULL, COLUMN_NONE, NULL},
                                      {"ID", "task", NULL, COLUMN_NONE, NULL},
                                      {"Image", "image", NULL, COLUMN_NONE, NULL},
                                      {"Text", "text", NULL, COLUMN_NONE, NULL},
                                      {0}};

/* As Docker Compose has them: {{.action}}, {{.attributes.name}}. */
static const struct field docker_event_fields[] = {{"action", NULL, NULL, COLUMN_NONE, NULL},
                                                   {"attributes", NULL, NULL, COLUMN_NONE, NULL},
                                                   {"id", NULL, NULL, COLUMN_NONE, NULL},
                                                   {"service", NULL, NULL, COLUMN_NONE, NULL},
                                                   {"time", NULL, NULL, COLUMN_NONE, NULL},
                                                   {"type", NULL, NULL, COLUMN_NONE, NULL},
                                                   {0}};

static void write_row(struct events *ev, json_t *row) {
    struct buf b;
    buf_init(&b, LINE_MAX_BYTES);
    if (!ev->code) ev->code = rows_format_streamed_row(&ev->rows, row, &b);
    if (ev->code)
        sink_stop(&ev->sink);
    else
        sink_write(&ev->sink, buf_str(&b), b.len);
    buf_fini(&b);
}

static void write_docker(struct events *ev, const Orlop__Event *e) {
    json_t *list = docker_compose_events(e), *each;
    size_t i;
    json_array_foreach(list, i, each) {
        struct buf b;
        if (ev->rows.format) {
            write_row(ev, each);
            continue;
        }
        buf_init(&b, LINE_MAX_BYTES);
        docker_event_format_line(each, &b);
        buf_putc(&b, '\n');
        sink_write(&ev->sink, buf_str(&b), b.len);
        buf_fini(&b);
    }
    json_decref(list);
}

static void write_own(struct events *ev, const Orlop__Event *e) {
    json_auto_t *row = render_json_of(&e->base);
    write_row(ev, row);
}

static void write_text(struct events *ev, const Orlop__Event *e) {
    char stamp[DURATION_STAMP_MAX];
    struct buf b;
    buf_init(&b, LINE_MAX_BYTES);
    const char *subject = !str_empty(e->name)      ? e->name
                          : !str_empty(e->service) ? e->service
                                                   : e->app;
    if (e->text) render_printable(e->text);
    duration_stamp(e->time_unix_ms * 1000000, stamp);
    buf_printf(&b, "%.23sZ  %-20s  %s%s%s\n", stamp, e->kind, subject,
               str_empty(e->text) ? "" : "  ", e->text);
    sink_write(&ev->sink, buf_str(&b), b.len);
    buf_fini(&b);
}

static bool is_asked_for(const struct events *ev, const Orlop__Event *e) {
    if (ev->until_unix_ms && e->time_unix_ms > ev->until_unix_ms) return false;
    for (int i = 0; i < ev->services->n; i++)
        if (str_eq(ev->services->operands[i], e->service)) return true;
    return ev->services->n == 0;
}

static void on_end(void *ctx) {
    sink_stop(ctx);
}

static void joined(struct sink *s) {
    struct events *ev = container_of(s, struct events, sink);
    int64_t left = ev->until_unix_ms - clock_unix_ms();
    if (ev->until_unix_ms) timer_start(&ev->end, client_loop(s->client), left, on_end, s);
}

static void leaving(struct sink *s) {
    timer_stop(&container_of(s, struct events, sink)->end);
}

static void on_message(struct sink *s, const uint8_t *body, size_t len) {
    struct events *ev = container_of(s, struct events, sink);
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    const Orlop__EventBatch *batch = arena_unpack(&a, &orlop__event_batch__descriptor, body, len);
    for (size_t i = 0; batch && i < batch->n_events; i++) {
        if (!is_new(ev, batch->events[i]) || !is_asked_for(ev, batch->events[i])) continue;
        if (ev->docker)
            write_docker(ev, batch->events[i]);
        else if (ev->rows.format)
            write_own(ev, batch->events[i]);
        else
            write_text(ev, batch->events[i]);
    }
}

static int parse_time(const char *option, const char *text, int64_t *ret_unix_ms) {
    int64_t ns = 0;
    if (text && duration_parse_time(text, clock_unix_ns(), &ns) < 0)
        return args_error(&usage, "%s: '%s' is neither a duration nor a time", option, text);
    *ret_unix_ms = ns / 1000000;
    return 0;
}

static int run(struct cli *cli, struct events *ev, bool follow) {
    static const struct sink_ops whole = {.message = on_message};
    static const struct sink_ops followed = {
        .message = on_message, .again = again, .joined = joined, .leaving = leaving};
    auto_free char *app = NULL;
    bool of_one = cli->project.name || cli->project.files.n || ev->docker || ev->services->n;
    int r = of_one ? project_app(cli, false, &app) : 0;
    struct client *c = NULL;
    if (!r) r = client_open(cli, &c);
    if (r) return r;
    if (app) ev->request.app = app;
    ev->request.follow = follow && (!ev->until_unix_ms || ev->until_unix_ms > clock_unix_ms());
    r = sink_run(&ev->sink, cli, c, ORLOP__METHOD__EVENTS, &ev->request.base,
                 ev->request.follow ? &followed : &whole);
    map_fini(&ev->shown);
    map_fini(&ev->unlogged[0]);
    map_fini(&ev->unlogged[1]);
    return r;
}

int cmd_events(struct cli *cli, int argc, char **argv) {
    const char *since = NULL, *until = NULL;
    bool follow = true, json = false, quiet = false;
    bool docker = mode_of(cli)->json_lines;
    struct events ev = {.rows = {.usage = &usage, .fields = docker ? docker_event_fields : fields},
                        .docker = docker};
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {0, "since", "TIME", OPT_TEXT, &since, "start at a timestamp or relative time (10m)"},
        {0, "until", "TIME", OPT_TEXT, &until, "stop at this time"},
        {0, "no-follow", NULL, OPT_CLEAR, &follow, "print past events and exit"},
        {0, "json", NULL, OPT_FLAG, &json, "print one JSON object per line"},
        {'q', "quiet", NULL, OPT_FLAG, &quiet, "print only the names of the affected objects"},
        ROWS_FORMAT(&ev.rows.format),
        {0},
    };
    int r = args_parse(cli, &usage, opts, true, argc, argv, &args);
    if (r) return args_exit(r);
    orlop__events_request__init(&ev.request);
    ev.services = &args;
    r = rows_check_format(&usage, ev.rows.format);
    if (ev.rows.format && str_eq(ev.rows.format, "table")) ev.rows.format = NULL;
    if (json) ev.rows.format = "json";
    if (quiet) ev.rows.format = ev.docker ? "{{.attributes.name}}" : "{{.Name}}";
    if (!r) r = parse_time("--since", since, &ev.request.since_unix_ms);
    if (!r) r = parse_time("--until", until, &ev.until_unix_ms);
    if (!r && ev.docker && !since) ev.request.since_unix_ms = clock_unix_ms();
    if (!r) r = run(cli, &ev, follow);
    if (ev.code) r = ev.code;
    return r;
}

// SPDX-License-Identifier: Apache-2.0
#include "process.h"

#include <time.h>

#include "cli/cli.h"
#include "cli/screen/render.h"
#include "runtime/base/clock.h"
#include "runtime/base/mem.h"

enum { DAY_MS = 86400000 };

/* As ps(1) has it: the time of today, the day of what is older. */
static json_t *started(json_t *value, const struct field_of *of) {
    char text[16] = "?";
    int64_t unix_ms = json_integer_value(value);
    time_t s = unix_ms / 1000;
    struct tm tm;
    bool today = clock_unix_ms() - unix_ms < DAY_MS;
    (void) of;
    if (localtime_r(&s, &tm)) (void) !strftime(text, sizeof text, today ? "%H:%M" : "%b%d", &tm);
    return need(json_string(text));
}

/* Of its life, in percent of a CPU. */
static json_t *cpu_share(json_t *value, const struct field_of *of) {
    int64_t begin = json_integer_value(json_object_get(of->row, "started_unix_ms"));
    int64_t life = clock_unix_ms() - begin;
    return need(json_integer(life > 0 ? json_integer_value(value) * 100 / life : 0));
}

static json_t *cpu_time(json_t *value, const struct field_of *of) {
    int s = (int) (json_integer_value(value) / 1000);
    (void) of;
    return need(json_sprintf("%02d:%02d:%02d", s / 3600, s / 60 % 60, s % 60));
}

static json_t *terminal(json_t *value, const struct field_of *of) {
    (void) of;
    return need(json_string(json_string_length(value) ? json_string_value(value) : "?"));
}

const struct field docker_process_fields[] = {{"Container", "container", NULL, COLUMN_NONE, NULL},
                                              {"Service", "service", NULL, COLUMN_NONE, NULL},
                                              {"UID", "user", NULL, COLUMN, NULL},
                                              {"PID", "pid", NULL, COLUMN, NULL},
                                              {"PPID", "parent", NULL, COLUMN, NULL},
                                              {"C", "cpu_msec", cpu_share, COLUMN, NULL},
                                              {"STIME", "started_unix_ms", started, COLUMN, NULL},
                                              {"TTY", "terminal", terminal, COLUMN, NULL},
                                              {"TIME", "cpu_msec", cpu_time, COLUMN, NULL},
                                              {"CMD", "command", NULL, COLUMN, NULL},
                                              {0}};

static json_t *texts_of(const Orlop__Process *p) {
    const struct rows rows = {.fields = docker_process_fields};
    json_t *row = render_json_of(&p->base), *shown = rows_shown(&rows, row);
    json_t *texts = need(json_array());
    for (const struct field *f = docker_process_fields; f->name; f++) {
        json_t *value = json_object_get(shown, f->name);
        if (f->column == COLUMN)
            ensure(
                json_array_append_new(texts, json_is_integer(value)
                                                 ? json_sprintf("%lld", json_integer_value(value))
                                                 : json_incref(value)) == 0);
    }
    json_decref(shown);
    json_decref(row);
    return texts;
}

json_t *docker_processes(const Orlop__TaskUsage *u) {
    json_t *titles = need(json_array()), *all = need(json_array());
    for (const struct field *f = docker_process_fields; f->name; f++)
        if (f->column == COLUMN) ensure(json_array_append_new(titles, json_string(f->name)) == 0);
    for (size_t i = 0; i < u->n_processes; i++)
        ensure(json_array_append_new(all, texts_of(u->processes[i])) == 0);
    return need(json_pack("{s:o, s:o}", "Titles", titles, "Processes", all));
}

// SPDX-License-Identifier: Apache-2.0
#include "process.h"

#include "cli/core/cli.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/base/timestamp.h"

enum { DAY_MS = 86400000 };

/* Like ps(1): the time for a process younger than a day, otherwise the date. */
json_t *docker_format_start_time(int64_t unix_ms) {
    char text[TIMESTAMP_MAX];
    bool today = clock_unix_ms() - unix_ms < DAY_MS;
    return need(json_string(timestamp_local(unix_ms / 1000, today ? "%H:%M" : "%b%d", text)));
}

json_t *docker_format_process_time(uint64_t ms) {
    unsigned s = (unsigned) (ms / 1000);
    return need(json_sprintf("%02u:%02u:%02u", s / 3600, s / 60 % 60, s % 60));
}

static json_t *format_start_time(json_t *value, const struct field_of *) {
    return docker_format_start_time(json_integer_value(value));
}

/* Average CPU use over the process's lifetime, in percent of one CPU. */
static json_t *average_cpu_percent(json_t *value, const struct field_of *of) {
    int64_t begin = json_integer_value(json_object_get(of->row, "started_unix_ms"));
    int64_t life = clock_unix_ms() - begin;
    return need(json_integer(life > 0 ? json_integer_value(value) * 100 / life : 0));
}

static json_t *cpu_time(json_t *value, const struct field_of *) {
    return docker_format_process_time((uint64_t) json_integer_value(value));
}

static json_t *terminal(json_t *value, const struct field_of *) {
    return need(json_string(json_string_length(value) ? json_string_value(value) : "?"));
}

const struct field docker_process_fields[] = {
    {"Container", "container", NULL, COLUMN_NONE, NULL},
    {"Service", "service", NULL, COLUMN_NONE, NULL},
    {"UID", "user", NULL, COLUMN, NULL},
    {"PID", "pid", NULL, COLUMN, NULL},
    {"PPID", "parent", NULL, COLUMN, NULL},
    {"C", "cpu_msec", average_cpu_percent, COLUMN, NULL},
    {"STIME", "started_unix_ms", format_start_time, COLUMN, NULL},
    {"TTY", "terminal", terminal, COLUMN, NULL},
    {"TIME", "cpu_msec", cpu_time, COLUMN, NULL},
    {"CMD", "command", NULL, COLUMN, NULL},
    {0}};

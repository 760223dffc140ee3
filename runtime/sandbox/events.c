// SPDX-License-Identifier: Apache-2.0
/* The sandbox's log: the starts and ends of its last commands. Thread-safe. */
#include <errno.h>
#include <pthread.h>

#include "entry.h"
#include "handlers.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

enum { EVENTS_MAX = 1000 };

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct event {
    uint64_t sandbox; /* a fork has the memory of another */
    int64_t unix_ms;
    char *line;
} events[EVENTS_MAX];
static size_t n_events; /* ever added */

void events_add(const char *message, pid_t pid, const char *detail) {
    json_auto_t *fields =
        json_pack("{s:s, s:s, s:s, s:i, s:o}", "level", "info", "logger", "process", "message",
                  message, "pid", (int) pid, "detail", json_string_sanitized(detail));
    const struct event e = {account_sandbox_identity(), clock_unix_ms(),
                            json_dumps(fields, JSON_COMPACT)};
    if (!e.line) return;
    pthread_mutex_lock(&lock);
    mem_free(events[n_events % EVENTS_MAX].line);
    events[n_events++ % EVENTS_MAX] = e;
    pthread_mutex_unlock(&lock);
}

int events_list(struct request *q, struct err *err) {
    const uint64_t sandbox = account_sandbox_identity();
    uint64_t start_ms = 0;
    if (*request_query(q, "start") &&
        str_to_u64(request_query(q, "start"), INT64_MAX, &start_ms) < 0)
        return err_say(err, -EINVAL, "start must be milliseconds since 1970");

    json_t *all = json_array();
    pthread_mutex_lock(&lock);
    for (size_t i = n_events > EVENTS_MAX ? n_events - EVENTS_MAX : 0; i < n_events; i++) {
        const struct event *e = &events[i % EVENTS_MAX];
        const struct timespec when = {e->unix_ms / 1000, e->unix_ms % 1000 * 1000000};
        if (e->sandbox != sandbox || e->unix_ms < (int64_t) start_ms) continue;
        (void) json_array_append_new(
            all, json_pack("{s:o, s:s}", "timestamp", entry_time_json(when), "line", e->line));
    }
    pthread_mutex_unlock(&lock);
    return response_send_json(q, json_pack("{s:o, s:[]}", "logs", all, "logEntries"));
}

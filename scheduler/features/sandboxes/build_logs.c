// SPDX-License-Identifier: Apache-2.0
#include "build_logs.h"

#include "proto/base/str.h"
#include "proto/base/vec.h"
#include "scheduler/features/snapshots/state/pb_list.h"
#include "scheduler/state/rows.h"
#include "template_steps.h"

enum {
    LINE_BYTES = 1024, /* a longer one is split */
    LINE_OVERHEAD = 48,
    LOG_BYTES = 2 * SANDBOX_JOB_LOG_MAX,
    ALL_BYTES = 64 << 20,
    RESPONSE_LINES = 1000,
};

struct line {
    int64_t unix_ms;
    char *text;
};

struct build_log {
    VEC(struct line) lines;
    size_t bytes;
    int64_t changed_ms;
    bool is_full;
    size_t partial_len;
    char partial[LINE_BYTES + 1];
};

static void add_line(struct build_logs *all, struct build_log *log, const char *text) {
    const size_t bytes = strlen(text) + LINE_OVERHEAD;
    log->is_full = log->bytes + bytes > LOG_BYTES || all->bytes + bytes > ALL_BYTES;
    char *copy = mem_strdup(log->is_full ? "(the rest of the log is too long to keep)" : text);
    if (!copy || vec_push(&log->lines, (struct line){log->changed_ms, copy}) < 0) {
        mem_free(copy);
        return;
    }

    str_make_printable(copy, "\t");
    log->bytes += bytes;
    all->bytes += bytes;
}

static void end_line(struct build_logs *all, struct build_log *log) {
    log->partial[log->partial_len] = '\0';
    if (log->partial_len) add_line(all, log, log->partial);
    log->partial_len = 0;
}

void build_logs_append(struct build_logs *all, const char *id, const char *text, size_t len,
                       int64_t now_ms) {
    struct build_log *log = map_get(&all->by_template, id);
    if (!log && (!(log = mem_zalloc(sizeof *log)) || map_set(&all->by_template, id, log) < 0)) {
        mem_free(log);
        return;
    }

    log->changed_ms = now_ms;
    for (size_t i = 0; i < len && !log->is_full; i++) {
        const bool ends_line = text[i] == '\n' || text[i] == '\r';
        if (!ends_line && text[i]) log->partial[log->partial_len++] = text[i];
        if (ends_line || log->partial_len == LINE_BYTES) end_line(all, log);
    }
}

void build_logs_read(const struct build_logs *all, const char *id, size_t first, struct arena *a,
                     Orlop__SandboxBuildStatus *to) {
    const struct build_log *log = map_get(&all->by_template, id);
    for (size_t i = first; log && i < log->lines.n && i - first < RESPONSE_LINES; i++) {
        Orlop__SandboxBuildLine *m = pb_new(a, sandbox_build_line);
        if (!m) return;
        m->unix_ms = log->lines.v[i].unix_ms;
        m->text = log->lines.v[i].text;
        PB_LIST_ADD(a, to, lines, m);
    }
}

static void free_log(void *value) {
    struct build_log *log = value;
    for (size_t i = 0; i < log->lines.n; i++) mem_free(log->lines.v[i].text);
    mem_free(log->lines.v);
    mem_free(log);
}

void build_logs_expire(struct build_logs *all, const struct state *s, int64_t now_ms) {
    const char *id;
    void *value;
    for (size_t i = 0; map_next(&all->by_template, &i, &id, &value);) {
        const Orlop__SandboxTemplate *t = map_get(&s->sandbox_templates, id);
        struct build_log *log = value;
        if (t && t->capturing && !*t->error) log->changed_ms = now_ms;
        if (t && now_ms - log->changed_ms < TEMPLATE_RESULT_KEPT_MS) continue;
        all->bytes -= log->bytes;
        free_log(map_del(&all->by_template, id));
    }
}

void build_logs_fini(struct build_logs *all) {
    rows_fini(&all->by_template, free_log);
}

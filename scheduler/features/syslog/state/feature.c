// SPDX-License-Identifier: Apache-2.0
/* The cluster's syslog server in the replicated state. */
#include "proto/base/mem.h"
#include "proto/model/logging.h"
#include "scheduler/state/rows.h"
#include "scheduler/state/state_feature.h"

#include <string.h>

enum {
    PEM_MAX = 16 * 1024, /* every update of a node's tasks repeats the setting */
    ROW_BUDGET = 1 << 20,
};

/* The request handler parses the PEM texts, because that result may depend on the version of OpenSSL. */
static int check_request(const Orlop__SyslogSetRequest *r, struct err *why) {
    const Orlop__SyslogServer *m = r->server;
    struct logging_address address;
    if (!m) return 0;
    if (strlen(m->ca) > PEM_MAX || strlen(m->certificate) > PEM_MAX || strlen(m->key) > PEM_MAX)
        return err_say(why, -EINVAL,
                       "the CA, the client certificate and its key may have at most %d KiB each",
                       PEM_MAX / 1024);
    if (!*m->certificate != !*m->key)
        return err_say(why, -EINVAL, "a client certificate and its key must be set together");
    return logging_tls_address(m->address, &address, why);
}

static void clear_server(struct state *s) {
    if (s->syslog && *s->syslog->key)
        explicit_bzero(str_writable(s->syslog->key), strlen(s->syslog->key));
    row_free(steal_ptr(&s->syslog));
}

static int replace_server(struct state *s, const Orlop__SyslogServer *m, struct err *why) {
    void *row = NULL;
    int r = m ? row_new(&m->base, ROW_BUDGET, "syslog server", &row, why) : 0;
    if (r < 0) return r;
    clear_server(s);
    s->syslog = row;
    s->syslog_idx = s->applied_idx;
    return 0;
}

static int apply_entry(struct state *s, const Orlop__Entry *e, struct buf *, struct err *why) {
    if (e->what_case != ORLOP__ENTRY__WHAT_SYSLOG_SET) return ENTRY_NOT_HANDLED;
    /* A correction keeps the start time, so that the lines which could not be sent go to the new server. */
    const int64_t since_ms = s->syslog ? s->syslog->since_unix_ms : s->now_ms;
    int r = check_request(e->syslog_set, why);
    if (r == 0) r = replace_server(s, e->syslog_set->server, why);
    if (r == 0 && s->syslog) s->syslog->since_unix_ms = since_ms;
    return r;
}

static int admit_write(const struct state *, Orlop__Entry__WhatCase what, const void *request,
                       struct err *why) {
    const Orlop__SyslogSetRequest *r = request;
    if (what != ORLOP__ENTRY__WHAT_SYSLOG_SET) return 0;
    if (r->server) pb_forget_unknown(&r->server->base);
    return check_request(r, why);
}

static int save(struct arena *, const struct state *s, Orlop__Snapshot *out) {
    out->syslog = s->syslog;
    return 0;
}

static int load(struct state *s, const Orlop__Snapshot *m, struct err *why) {
    return state_load_result(replace_server(s, m->syslog, why), "the syslog server", why);
}

/* A start time from a clock that was far ahead would suppress all lines until then. */
static int clamp_start_time(struct state *s) {
    if (!s->syslog || s->syslog->since_unix_ms <= s->now_ms) return 0;
    s->syslog->since_unix_ms = s->now_ms;
    s->syslog_idx = s->applied_idx;
    return 0;
}

const struct state_feature syslog_state = {
    .apply = apply_entry,
    .admit = admit_write,
    .save = save,
    .load = load,
    .clamp_times = clamp_start_time,
    .fini = clear_server,
};

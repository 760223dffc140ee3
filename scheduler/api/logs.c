// SPDX-License-Identifier: Apache-2.0
/* LOGS: opens a stream to each node with matching tasks, and merges their lines by time. An idle node delays the
 * others for MERGE_MS when following, otherwise until it sends or ends.
 * A node's batch is acknowledged once its last line has been sent, so a slow client buffers at most one window per
 * node. Above API_LOGS_BYTES in total, the slowest clients get an error.
 * When following, new tasks and reconnected nodes get new streams. The request ends when all nodes have finished
 * (unless following) or the app is removed, and is freed once its streams and timer are closed. After a leader
 * change, the client resumes with its position in each task's log. */
#include <errno.h>
#include <stdio.h>

#include "handlers.h"
#include "logs_internal.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/logging.h"
#include "proto/model/tenant.h"
#include "proto/validate/check.h"
#include "scheduler/session/agents.h"
#include "scheduler/state/apps/job_state.h"
#include "scheduler/state/apps/names.h"
#include "scheduler/state/release/app_history.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/shares.h"

enum { MERGE_MS = 100, SEND_LINES = 256, SEND_BYTES = 256 << 10, BATCH_BUDGET = 32 << 20 };
enum { NAMES_SHOWN = 3 };

/* --- life ------------------------------------------------------------------------------------ */

static void count_bytes(struct logs *l, ssize_t n) {
    l->held += (size_t) n;
    l->sched->log_bytes += (size_t) n;
}

static void free_batch(struct source *src, struct batch *b) {
    count_bytes(src->logs, -(ssize_t) b->arena.used);
    if (src->stream) bus_consumed(src->stream, b->len);
    list_del(&b->link);
    arena_fini(&b->arena);
    mem_free(b);
}

/* Not ENDED: another source reads on from there. */
static void release_tasks(struct source *src, bool ended) {
    for (struct known *k = steal_ptr(&src->tasks); k; k = k->next) {
        k->source = NULL;
        k->ended = ended;
    }
}

static void free_source(struct source *src) {
    void *k;
    for (size_t i = 0; map_next(&src->retained, &i, NULL, &k);) mem_free(k);
    map_fini(&src->retained);
    release_tasks(src, true);
    list_each_safe (it, &src->batches) free_batch(src, list_entry(it, struct batch, link));
    list_del(&src->link);
    mem_free(src);
}

static void free_if_over(struct logs *l) {
    if (l->client || !list_empty(&l->sources)) return;
    void *value;
    for (size_t i = 0; map_next(&l->tasks, &i, NULL, &value);) mem_free(value);
    map_fini(&l->tasks);
    map_fini(&l->absent);
    logs__clear_gaps(l);
    names_fini(&l->names);
    arena_fini(&l->arena);
    list_del(&l->in_sched);
    mem_free(l);
}

/* Its nodes' streams are cancelled when the client's is closed; till then nothing is kept. */
static void drop(struct logs *l) {
    l->dropped = true;
    list_each (it, &l->sources) {
        struct source *src = list_entry(it, struct source, link);
        list_each_safe (b, &src->batches) free_batch(src, list_entry(b, struct batch, link));
    }
    if (l->client)
        bus_fail(l->client, -EBUSY,
                 "the client is reading logs too slowly: the %d MiB buffer shared by all log "
                 "readers is full",
                 API_LOGS_BYTES >> 20);
}

/* What the readers of a group hold, and how many they are. OF: those of its tenant; NULL: of all tenants. */
static size_t group_holds(const struct sched *s, const struct tenant_id *of, size_t *ret_n) {
    size_t bytes = 0, n = 0;
    list_each (it, &s->log_readers) {
        const struct logs *l = list_entry(it, struct logs, in_sched);
        if (of ? !tenant_eq(of, &l->payer) : !l->payer.set) continue;
        bytes += l->held;
        n += l->client != NULL;
    }
    if (ret_n) *ret_n = n;
    return bytes;
}

/* Who holds most: of the tenant that does, when tenants hold more than their share (shares.h); of viewers and containers,
 * when these take them beyond it; else of all but tenants. So many small readers end no administrator's large one. */
static struct logs *slowest(const struct sched *s) {
    size_t shared = group_holds(s, NULL, NULL), most_of_all = 0;
    bool tenants = shared > shares_all(API_LOGS_BYTES);
    struct logs *most = NULL;
    list_each (it, &s->log_readers) {
        const struct logs *l = list_entry(it, struct logs, in_sched);
        if (l->req->onlooker) shared += l->held;
    }
    list_each (it, &s->log_readers) {
        struct logs *l = list_entry(it, struct logs, in_sched);
        if (!tenants && shared > shares_all(API_LOGS_BYTES) && !l->req->onlooker) continue;
        size_t all = tenants ? group_holds(s, &l->payer, NULL) : 0;
        if (tenants != l->payer.set || all < most_of_all) continue;
        if (!most || all > most_of_all || l->held > most->held) most = l;
        most_of_all = all;
    }
    ensure(most); /* somebody holds what is too much */
    return most;
}

static int check_share(const struct sched *s, struct tenant_id payer, struct err *why) {
    size_t own, all;
    if (s->n_log_readers >= API_LOGS_MAX)
        return err_say(why, -EBUSY, "too many clients are reading logs (limit %d); retry later",
                       API_LOGS_MAX);
    if (!payer.set) return 0;
    (void) group_holds(s, &payer, &own);
    (void) group_holds(s, NULL, &all);
    if (own >= shares_one(API_LOGS_MAX) || all >= shares_all(API_LOGS_MAX))
        return err_say(why, -EBUSY,
                       "%zu clients of tenant %s are already reading logs; the limit is %zu per "
                       "tenant, %zu for all tenants",
                       own, payer.name, shares_one(API_LOGS_MAX), shares_all(API_LOGS_MAX));
    return 0;
}

static void client_closed(void *ctx, struct bus_stream *stream, const struct err *err) {
    struct logs *l = ctx;
    (void) stream;
    (void) err;
    l->client = NULL;
    l->sched->n_log_readers--;
    sched_drop_waiter(&l->waiter);
    timer_stop(&l->timer);
    list_each_safe (it, &l->sources) {
        struct source *src = list_entry(it, struct source, link);
        if (src->stream)
            bus_cancel(src->stream);
        else
            free_source(src);
    }
    free_if_over(l);
}

/* --- merging --------------------------------------------------------------------------------- */

static const Orlop__LogLine *head(const struct source *src, size_t ahead, struct batch **ret) {
    list_each (it, &src->batches) {
        struct batch *b = list_entry(it, struct batch, link);
        size_t left = b->m->n_lines - b->next;
        if (ahead < left) {
            *ret = b;
            return b->m->lines[b->next + ahead];
        }
        ahead -= left;
    }
    return NULL;
}

static bool is_down(const struct source *src) {
    const struct node *n = state_node(&src->logs->sched->state, src->node);
    return !n || !n->up;
}

/* The earliest line of all sources. NULL: none, or one must be waited for (*ret_wait). */
static struct source *earliest(struct logs *l, bool force, bool *ret_wait) {
    struct source *best = NULL;
    int64_t best_ns = 0;
    list_each (it, &l->sources) {
        struct source *src = list_entry(it, struct source, link);
        struct batch *b;
        const Orlop__LogLine *line = head(src, 0, &b);
        if (!line && src->stream && !force && !is_down(src)) *ret_wait = true;
        if (!line || (best && line->time_unix_ns >= best_ns)) continue;
        best = src;
        best_ns = line->time_unix_ns;
    }
    return best;
}

static void take(struct source *src) {
    struct batch *b = list_entry(src->batches.next, struct batch, link);
    if (++b->next == b->m->n_lines) free_batch(src, b);
}

/* One message of as many lines of SRC as come before the others' next one. 0, or bus_send's code.
 */
static int send_run(struct logs *l, struct source *src, int64_t until_ns) {
    Orlop__LogLine *lines[SEND_LINES];
    Orlop__LogBatch out = ORLOP__LOG_BATCH__INIT;
    out.lines = lines;
    size_t bytes = 0;
    struct batch *b;
    const Orlop__LogLine *line;
    while (out.n_lines < SEND_LINES && bytes < SEND_BYTES && (line = head(src, out.n_lines, &b)) &&
           (!out.n_lines || line->time_unix_ns <= until_ns)) {
        bytes += line->text.len;
        lines[out.n_lines++] = (Orlop__LogLine *) (uintptr_t) line;
    }
    int r = bus_send_pb(l->client, &out.base);
    for (size_t i = 0; i < out.n_lines && !r; i++) take(src);
    return r;
}

static int64_t next_of_others(const struct logs *l, const struct source *but) {
    int64_t at = INT64_MAX;
    list_each (it, &l->sources) {
        const struct source *src = list_entry(it, struct source, link);
        struct batch *b;
        const Orlop__LogLine *line = src == but ? NULL : head(src, 0, &b);
        if (line && line->time_unix_ns < at) at = line->time_unix_ns;
    }
    return at;
}

/* Nothing more can come: the app is gone, or whatever was named. */
static bool is_gone(const struct logs *l) {
    const struct state *s = &l->sched->state;
    const Orlop__LogsRequest *r = l->req;
    for (size_t i = 0; i < r->n_services; i++)
        if (names_is_known_log_source(s, r->app, r->services[i], l->in_app)) return false;
    return r->n_services || (!r->all_apps && !state_app(s, r->app));
}

static void end_if_done(struct logs *l) {
    list_each_safe (it, &l->sources) {
        struct source *src = list_entry(it, struct source, link);
        if (src->stream || !list_empty(&src->batches)) return;
    }
    if (l->req->follow && !is_gone(l)) return;
    if (logs__report_gaps(l) == -EAGAIN) return;
    if (l->failed.code)
        bus_fail(l->client, l->failed.code, "%s", l->failed.text);
    else
        bus_end(l->client);
}

static void on_timer(void *ctx);

static void free_what_is_read(struct logs *l) {
    list_each_safe (it, &l->sources) {
        struct source *done = list_entry(it, struct source, link);
        if (!done->stream && list_empty(&done->batches)) free_source(done);
    }
}

static void merge(struct logs *l, bool force) {
    bool wait = false;
    struct source *src;
    if (l->client && l->req->follow && logs__report_gaps(l) == -EAGAIN) return;
    while (l->client && (src = earliest(l, force, &wait)) && !wait) {
        int r = send_run(l, src, next_of_others(l, src));
        if (r == -EAGAIN) return; /* writable() goes on */
        if (r < 0) {
            bus_fail(l->client, r, "log lines cannot be sent");
            return;
        }
    }
    if (!l->client) return;
    if (wait && l->req->follow && !timer_active(&l->timer))
        timer_start(&l->timer, l->sched->loop, MERGE_MS, on_timer, l);
    free_what_is_read(l);
    end_if_done(l);
}

static void on_timer(void *ctx) {
    merge(ctx, true);
}

static void client_writable(void *ctx, struct bus_stream *stream) {
    (void) stream;
    merge(ctx, false);
}

/* --- who is away ----------------------------------------------------------------------------- */

bool logs__selects_app(const struct logs *l, const struct app *a) {
    return l->req->all_apps ? tenant_same(l->req->app, a->name) : str_eq(a->name, l->req->app);
}

static bool wanted(const struct logs *l, const struct task *t) {
    const Orlop__LogsRequest *r = l->req;
    if (!t->node || (l->in_app && !logs__selects_app(l, t->service->app))) return false;
    if (r->revision && t->spec->revision != r->revision) return false;
    if (r->n_services) return names_match(&l->sched->state, r->app, &l->names, t);
    return !t->service->oneoff || jobs_run_of(t->service);
}

/* The containers on N whose lines are asked for: "a-web-1, a-web-2". False: there are none. */
static bool name_absent(const struct logs *l, const struct node *n, char *ret, size_t size) {
    char name[STATE_NAME_MAX], shown[NAMES_SHOWN][STATE_NAME_MAX];
    size_t n_shown = 0, len = 0;
    bool more = false;
    list_each (it, &n->tasks) {
        const struct task *t = list_entry(it, struct task, node_link);
        if (!wanted(l, t)) continue;
        state_task_name(t, name);
        size_t i = 0;
        while (i < n_shown && !str_eq(shown[i], name)) i++;
        more |= i == NAMES_SHOWN;
        if (i == n_shown && i < NAMES_SHOWN) memcpy(shown[n_shown++], name, sizeof name);
    }
    *ret = 0;
    for (size_t i = 0; i < n_shown && len < size; i++)
        len += (size_t) snprintf(ret + len, size - len, "%s%s", i ? ", " : "", shown[i]);
    if (more && len < size) (void) snprintf(ret + len, size - len, " and others");
    return n_shown > 0;
}

/* The stream can end with only one error, so an earlier one becomes a note. */
static struct err *next_failure(struct logs *l) {
    if (l->failed.code) logs__add_note(l, "%s", l->failed.text);
    return &l->failed;
}

/* Who does not follow must not take a part for the whole. Once for a node: each of its tasks may be read apart. */
static void note_absent(struct logs *l, const struct node *n) {
    char names[ERR_TEXT_MAX];
    if (l->req->follow || map_get(&l->absent, n->name)) return;
    (void) !map_set(&l->absent, n->name, l); /* else it is done again */
    if (name_absent(l, n, names, sizeof names))
        (void) err_say(next_failure(l), -EHOSTDOWN,
                       "node %s is not connected: its logs of %s are missing", n->name, names);
}

/* Who follows goes on with the others. Once for each time that it is down; when the client takes nothing now,
 * a later turn says it. */
static void tell_absent(struct logs *l, const struct node *n) {
    char names[ERR_TEXT_MAX], text[2 * ERR_TEXT_MAX];
    const char *notes[] = {text};
    Orlop__LogBatch m = ORLOP__LOG_BATCH__INIT;
    if (n->up) (void) map_del(&l->absent, n->name);
    if (n->up || map_get(&l->absent, n->name) || !name_absent(l, n, names, sizeof names)) return;
    snprintf(text, sizeof text, "node %s is down: its logs of %s are missing until it is back",
             n->name, names);
    m.notes = notes;
    m.n_notes = 1;
    if (map_set(&l->absent, n->name, l) == 0 && bus_send_pb(l->client, &m.base) < 0)
        (void) map_del(&l->absent, n->name);
}

/* --- nodes' streams -------------------------------------------------------------------------- */

/* Lines may have the same time, so those of the newest are counted: where a stream broke off it is read
 * again from that time on. */
static bool was_read(struct known *k, int64_t time_ns) {
    if (time_ns > k->last_ns) {
        k->last_ns = time_ns;
        k->n_last = k->n_read = 0;
    }
    if (time_ns == k->last_ns && k->n_read) {
        k->n_read--;
        return true;
    }
    k->n_last += time_ns == k->last_ns;
    return false;
}

/* Drops lines that the node was not asked for. */
static void name_lines(struct source *src, struct batch *b) {
    Orlop__LogBatch *m = b->m;
    const struct known *last = NULL;
    char *name = NULL; /* the batch may outlive what is known of its tasks */
    size_t n = 0;
    for (size_t i = 0; i < m->n_lines; i++) {
        struct known *k = map_get(&src->logs->tasks, m->lines[i]->task);
        if (!k) k = logs__find_or_add_retained(src, m->lines[i]);
        if (!k || k->source != src || was_read(k, m->lines[i]->time_unix_ns)) continue;
        if (k != last) name = arena_strdup(&b->arena, k->name);
        last = k;
        m->lines[i]->name = name ? name : m->lines[i]->task;
        m->lines[i]->revision = k->revision;
        m->lines[i]->replaced = k->replaced;
        m->lines[i]->rejected = k->rejected;
        m->lines[n++] = m->lines[i];
    }
    m->n_lines = n;
}

static void source_data(void *ctx, struct bus_stream *stream, const uint8_t *body, size_t len) {
    struct source *src = ctx;
    struct logs *l = src->logs;
    if (l->dropped) return;
    struct batch *b = mem_zalloc(sizeof *b);
    if (b) {
        arena_init(&b->arena, BATCH_BUDGET);
        b->len = len;
        b->m = arena_unpack(&b->arena, &orlop__log_batch__descriptor, body, len);
    }
    if (!b || !b->m) {
        if (b) arena_fini(&b->arena);
        mem_free(b);
        bus_cancel(stream);
        return;
    }
    bus_stream_hold(stream);
    list_add_tail(&src->batches, &b->link);
    name_lines(src, b);
    logs__record_gaps(l, b->m);
    count_bytes(l, (ssize_t) b->arena.used); /* short lines take three times their bytes */
    if (!b->m->n_lines) free_batch(src, b);
    merge(l, false);
    while (l->sched->log_bytes > API_LOGS_BYTES) drop(slowest(l->sched));
}

static void source_end(void *ctx, struct bus_stream *stream) {
    (void) ctx;
    bus_end(stream);
}

/* What SRC ended with is what the client's stream will end with. But a lost connection is not the client's to us. */
static void note_failure(struct logs *l, const struct source *src, const struct err *err) {
    const struct node *n = state_node(&l->sched->state, src->node);
    if (l->failed.code && map_get(&l->absent, src->node)) return;
    if (err->code != -ECONNRESET && err->code != -ENOTCONN && err->code != -ETIMEDOUT) {
        *next_failure(l) = *err;
        return;
    }
    if (n) note_absent(l, n);
    if (l->failed.code) return;
    l->failed = *err;
    l->failed.code = -EHOSTDOWN;
}

static void source_closed(void *ctx, struct bus_stream *stream, const struct err *err) {
    struct source *src = ctx;
    struct logs *l = src->logs;
    (void) stream;
    src->stream = NULL;
    if (err->code) release_tasks(src, false);
    if (err->code && !l->req->follow) note_failure(l, src, err);
    if (err->code == -EBUSY && l->client && !l->dropped)
        bus_fail(l->client, -EBUSY, "%s", err->text);
    if (!l->client) {
        free_source(src);
        free_if_over(l);
        return;
    }
    merge(l, false);
}

/* --- which tasks ----------------------------------------------------------------------------- */

/* A node shares a container's tail among the tasks that it has; one that has moved would have a tail on each node. */
static bool has_tail_elsewhere(const struct logs *l, const struct task *t) {
    for (const struct task *o = t->newer; o; o = o->newer)
        if (o->node != t->node && rule_started(o) && !rule_forgotten(o) && wanted(l, o))
            return true;
    return false;
}

static struct known *know(struct logs *l, const struct task *t) {
    struct known *k = map_get(&l->tasks, t->id);
    if (k) return k;
    k = mem_zalloc(sizeof *k);
    if (!k || map_set(&l->tasks, t->id, k) < 0) {
        mem_free(k);
        return NULL;
    }
    const struct spec_service *now = rule_wanted(t->service);
    state_task_name(t, k->name);
    k->revision = t->spec->revision;
    k->replaced = now && !rule_lives(t) && !spec_is_alike(now, t->def);
    k->rejected = k->replaced && app_history_was_dropped(t);
    k->ended = l->first && l->req->tail > 0 && rule_final(t) && has_tail_elsewhere(l, t);
    return k;
}

/* N cannot be asked now, and a later turn looks again: it must not take these for new ones. */
static int put_off(struct logs *l, const struct node *n) {
    note_absent(l, n);
    if (!l->first || l->req->tail <= 0) return 0;
    list_each (it, &n->tasks) {
        const struct task *t = list_entry(it, struct task, node_link);
        if (rule_forgotten(t) || !wanted(l, t)) continue;
        struct known *k = know(l, t);
        if (!k) return -ENOMEM;
        k->owed = true;
    }
    return 0;
}

/* Those that were there at first by their tail, new ones whole, others from where they broke off. */
static void choose_lines(const struct logs *l, const struct known *only, Orlop__LogsRequest *r) {
    if (l->first || (only && !only->last_ns)) return;
    if (only)
        r->since_unix_ns = only->last_ns;
    else if (r->tail == 0 && r->since_unix_ns < l->began_ns)
        r->since_unix_ns = l->began_ns;
    r->tail = -1;
}

/* Its stream begins elsewhere than the others'. */
static bool is_apart(const struct known *k) {
    return k->last_ns || k->owed;
}

static void add_task(struct source *src, struct known *k, struct task *t, Orlop__LogsRequest *r) {
    k->n_read = k->n_last;
    k->source = src;
    k->next = src->tasks;
    src->tasks = k;
    r->tasks[r->n_tasks++] = t->id;
}

/* Those of N that nobody reads yet, but for those that are read apart. */
static void add_new_tasks(struct source *src, const struct node *n, Orlop__LogsRequest *r) {
    list_each (it, &n->tasks) {
        struct task *t = list_entry(it, struct task, node_link);
        if (rule_forgotten(t)) continue; /* the node would refuse the others' with it */
        struct known *k = wanted(src->logs, t) ? know(src->logs, t) : NULL;
        if (k && !k->source && !k->ended && !is_apart(k)) add_task(src, k, t, r);
    }
}

/* Open a stream to N for its new tasks, or for ONLY. There may be thousands of these: that looks at no other task. */
static int open_source(struct logs *l, const struct node *n, struct task *only) {
    static const struct bus_stream_ops ops = {source_data, source_end, NULL, source_closed};
    struct bus_conn *conn = agents_conn(l->sched->agents, n->name);
    Orlop__LogsRequest r = *l->req;
    SCOPED_ARENA(selectors, API_BUDGET_BYTES);
    if (!only && logs__select_retained(l, n, conn != NULL, &selectors, &r) < 0) return -ENOMEM;
    if (!conn) return put_off(l, n);
    struct known *k = only ? map_get(&l->tasks, only->id) : NULL;
    auto_free const char **ids =
        mem_array(k ? 1 : map_len(&l->sched->state.tasks) + 1, sizeof *ids);
    struct source *src = mem_zalloc(sizeof *src);
    if (!ids || !src) {
        mem_free(src);
        return -ENOMEM;
    }
    src->logs = l;
    snprintf(src->node, sizeof src->node, "%s", n->name);
    list_init(&src->batches);
    src->reads_history = r.n_retained > 0;
    r.n_services = 0;
    r.tasks = ids;
    choose_lines(l, k, &r);
    if (k)
        add_task(src, k, only, &r);
    else
        add_new_tasks(src, n, &r);
    int e = r.n_tasks || r.n_retained
                ? bus_request_pb(conn, ORLOP__METHOD__LOGS, &r.base, &ops, src, &src->stream)
                : -ENOENT;
    if (e == 0) {
        list_add_tail(&l->sources, &src->link);
        return 0;
    }
    release_tasks(src, false);
    mem_free(src);
    if (e == -ENOTCONN) return put_off(l, n);
    return e == -ENOENT ? 0 : e;
}

static int open_sources(struct logs *l) {
    const struct state *s = &l->sched->state;
    const char *id;
    void *value;
    int r = 0;
    for (size_t i = 0; !r && map_next(&s->nodes, &i, NULL, &value);) {
        if (l->req->follow) tell_absent(l, value);
        r = open_source(l, value, NULL);
    }
    for (size_t i = 0; !r && map_next(&l->tasks, &i, &id, &value);) {
        const struct known *k = value;
        bool due = !l->first && !k->source && !k->ended && is_apart(k);
        struct task *t = due ? state_task(s, id) : NULL;
        if (t && !rule_forgotten(t) && wanted(l, t)) r = open_source(l, t->node, t);
    }
    l->first = l->searching = false;
    return r;
}

/* Who follows for weeks, or takes nothing, would keep something of each task that there ever was. */
static void forget_gone(struct logs *l) {
    const char *id;
    void *k;
    free_what_is_read(l);
    for (size_t i = 0; map_next(&l->tasks, &i, &id, &k);)
        if (!((struct known *) k)->source && !state_task(&l->sched->state, id))
            mem_free(map_del(&l->tasks, id));
}

static void turn(struct sched_waiter *w) {
    struct logs *l = container_of(w, struct logs, waiter);
    if (!l->client) return;
    if (!l->req->follow) {
        merge(l, false); /* a node that is down keeps the others' lines no longer */
        return;
    }
    if (!api__leads(l->sched, l->client)) return; /* nodes that come are the next leader's */
    forget_gone(l);
    int r = open_sources(l);
    if (r < 0)
        bus_fail(l->client, r, "out of memory");
    else
        merge(l, false);
}

/* As if their nodes' streams had broken off there. -E2BIG: a tenant names too many, each of which would get a stream. */
static int know_read(struct logs *l, const Orlop__LogsRequest *r) {
    for (size_t i = 0; i < r->n_read; i++) {
        const struct task *t = state_task(&l->sched->state, r->read[i]->task);
        if (!t || !wanted(l, t)) continue;
        struct known *k = know(l, t);
        if (!k) return -ENOMEM;
        k->last_ns = r->read[i]->time_unix_ns;
        if (l->payer.set && map_len(&l->tasks) > API_TENANT_NAMES_MAX) return -E2BIG;
    }
    if (r->n_read) l->first = false;
    return 0;
}

void api__logs(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    static const struct bus_stream_ops ops = {.writable = client_writable, .closed = client_closed};
    const Orlop__LogsRequest *r = (const void *) req;
    struct err why = {0};
    bool in_app = true;
    const struct app *a = state_app(&s->state, r->app);
    /* A caller that is confined to an app has had its name filled in, and so stays confined. */
    const bool all_apps = r->all_apps && !*tenant_bare(r->app) && !r->n_services;
    if (!r->n_services && !a && !all_apps)
        err_say(&why, -ENOENT, "no such app: %s", tenant_bare(r->app));
    if (!why.code) (void) !logging_check_search(r->grep, r->before, r->after, &why);
    for (size_t i = 0; i < r->n_services && !why.code; i++) {
        in_app = in_app && names_is_known_log_source(&s->state, r->app, r->services[i], true);
        if (!in_app && !names_is_known_log_source(&s->state, r->app, r->services[i], false))
            (void) names_not_found_error(&s->state, r->app, r->services[i], &why);
    }
    if (!why.code && a && in_app && r->revision > state_revision(a))
        err_say(&why, -ENOENT, "app %s has no revision %llu", tenant_bare(a->name),
                (unsigned long long) r->revision);
    if (!why.code) (void) !check_share(s, tenant_of(sched_payer(s, r->app)), &why);
    if (why.code) {
        bus_fail(stream, why.code, "%s", why.text);
        return;
    }
    Orlop__LogsRequest kept = *r; /* it goes to the nodes with each stream */
    kept.n_tasks = kept.n_read = kept.n_retained = 0;
    kept.all_apps = all_apps;
    kept.onlooker = s->for_onlooker;
    if (kept.onlooker || tenant_of(r->app).set) pb_forget_unknown(&kept.base);
    struct logs *l = mem_zalloc(sizeof *l);
    if (l) arena_init(&l->arena, API_BUDGET_BYTES);
    if (l) l->req = arena_copy(&l->arena, &kept.base);
    if (!l || !l->req) {
        if (l) arena_fini(&l->arena);
        mem_free(l);
        bus_fail(stream, -ENOMEM, "out of memory");
        return;
    }
    l->in_app = in_app;
    l->sched = s;
    l->client = stream;
    l->first = true;
    l->searching = r->history;
    l->began_ns = clock_unix_ns();
    l->waiter.turn = turn;
    l->waiter.app = sched_payer(s, l->req->app);
    l->payer = tenant_of(l->waiter.app);
    list_init(&l->sources);
    list_add_tail(&s->log_readers, &l->in_sched);
    s->n_log_readers++;
    sched_add_waiter(s, &l->waiter);
    bus_stream_accept(stream, &ops, l);
    if (!r->n_read) logs__find_gaps(l); /* a client that resumes has been told */
    int e = names_init(&l->names, r->services, r->n_services);
    if (!e) e = know_read(l, r);
    if (!e) e = open_sources(l);
    if (e == -E2BIG)
        bus_fail(stream, e, "a request can contain at most %d names", API_TENANT_NAMES_MAX);
    else if (e < 0)
        bus_fail(stream, e, "the logs cannot be read now");
    else
        merge(l, false);
}

// SPDX-License-Identifier: Apache-2.0
/* OVERVIEW: streams apps, services, nodes and containers, then their changes. It is built once per tenant for all
 * readers (feed.h): after log entries, and periodically for data outside the log. Each pass is followed by a pause
 * many times its duration, which bounds CPU use on large clusters. */
#include <errno.h>

#include "describe.h"
#include "feed.h"
#include "handlers.h"
#include "proto/base/clock.h"
#include "proto/base/str.h"
#include "proto/model/microvm.h"
#include "scheduler/core/cpu_budget.h"
#include "scheduler/core/fairness.h"
#include "scheduler/core/problem_privacy.h"
#include "scheduler/core/task_report.h"
#include "scheduler/problems/problems.h"
#include "scheduler/state/apps/leftovers.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/slots.h"
#include "watch_limit.h"

enum {
    OVERVIEW_REST_MS = 100,
    OVERVIEW_REST_TIMES = 12, /* so it takes below 8 % of a core */
    OVERVIEW_QUIET_MS = 2000,
    OVERVIEW_PIECE = 64 << 10,
    OVERVIEW_GONE_MAX = 100000, /* unread deletions at which a slow reader is dropped */
};

struct overview {
    struct sched *sched;
    struct sched_waiter waiter;
    struct timer timer;
    struct change_feed board;
    struct list readers;
    int64_t rests_until_ms;
    uint64_t idx;                /* of the state at the last pass */
    char whose[TENANT_FULL_MAX]; /* "<tenant>@" */
};

struct overview_reader {
    struct list link;
    struct watch_slot place;
    struct overview *of;
    struct bus_stream *stream;
    uint64_t read;
    bool follow, greeted;
    bool waits; /* until its stream is writable */
};

/* --- rows ------------------------------------------------------------------------------------ */

static void fill_container(const struct state *s, const struct task *t,
                           Orlop__OverviewContainer *m) {
    const Orlop__Service *def = t->def->def;
    orlop__overview_container__init(m);
    m->task = t->id;
    m->app = tenant_bare(t->service->app->name);
    m->service = def->oneoff ? def->oneoff->service : t->service->name;
    m->slot = t->slot;
    m->revision = t->spec->revision;
    if (t->node) m->node = t->node->name;
    m->state = t->status.state;
    m->health = t->status.health;
    m->restarts = t->status.restarts;
    m->started_unix_ms = t->status.started_unix_ms;
    m->ended_unix_ms = t->status.ended_unix_ms;
    m->exit_known = t->status.exit_known;
    m->exit_code = t->status.exit_code;
    m->current = rule_current(t);
    m->stopped =
        slots_has(&t->service->resting, t->slot) && rule_container(s, t->service, t->slot) == t;
    m->paused = rule_paused(t) && t->status.paused;
    m->oneoff = def->oneoff != NULL;
}

/* Detects changes without encoding the row. The name is omitted, because it only changes with the
 * app's revision. */
static uint64_t container_fingerprint(const struct task *t, const Orlop__OverviewContainer *m) {
    const uint64_t parts[] = {
        state_revision(t->service->app),
        m->revision,
        t->node ? t->node->number + 1 : 0,
        (uint64_t) m->unknown << 16 | (uint64_t) m->state << 8 | (uint64_t) m->health << 4 |
            (uint64_t) (m->exit_known << 3 | m->current << 2 | m->stopped << 1 | m->paused),
        (uint64_t) m->restarts << 32 | (uint32_t) m->exit_code,
        (uint64_t) m->started_unix_ms,
        (uint64_t) m->ended_unix_ms,
        *m->trouble ? str_hash(m->trouble, strlen(m->trouble)) : 0};
    return str_hash(parts, sizeof parts);
}

static int put_container(struct change_feed *b, struct describe *d, const struct task *t,
                         bool of_tenant) {
    Orlop__OverviewContainer m, *list = &m;
    Orlop__Overview row = ORLOP__OVERVIEW__INIT;
    char name[STATE_NAME_MAX], unknown[TASK_REPORT_TEXT_MAX];
    struct err trouble;
    if (rule_final(t) && (t->forget || rule_container(d->s, t->service, t->slot) != t)) return 0;
    fill_container(d->s, t, &m);
    describe_trouble(d, t, &trouble);
    if (!m.stopped) m.trouble = trouble.text;
    m.unknown = task_report_state_unknown(t, d->now_ms, unknown);
    uint64_t mark = container_fingerprint(t, &m);
    if (feed_keep_row_if_unchanged(b, FEED_CONTAINER, t->id, mark)) return 0;
    m.name = state_task_name(t, name);
    if (of_tenant) m.tenant = t->spec->app->tenant;
    row.containers = row.tenant_containers = &list;
    row.n_containers = !of_tenant;
    row.n_tenant_containers = of_tenant;
    return feed_put(b, FEED_CONTAINER, t->id, mark, &row);
}

static int put_service(struct change_feed *b, struct describe *d, const struct service *svc) {
    Orlop__OverviewService m = ORLOP__OVERVIEW_SERVICE__INIT, *list = &m;
    Orlop__Overview row = ORLOP__OVERVIEW__INIT;
    const struct spec_service *wanted = rule_wanted(svc);
    char key[2 * TENANT_FULL_MAX];
    m.app = tenant_bare(svc->app->name);
    if (wanted) m.image = wanted->def->image;
    m.status = describe_service(d, svc, false);
    if (!m.status) return -ENOMEM;
    snprintf(key, sizeof key, "%s/%s", m.app, svc->name);
    row.services = &list;
    row.n_services = 1;
    return feed_put(b, FEED_SERVICE, key, 0, &row);
}

static int put_app(struct change_feed *b, struct describe *d, const struct app *a) {
    if (leftovers_only(a)) return 0;
    Orlop__AppSummary *m = api__app_summary(d, a);
    Orlop__Overview row = ORLOP__OVERVIEW__INIT;
    row.apps = &m;
    row.n_apps = 1;
    int r = m ? feed_put(b, FEED_APP, m->name, 0, &row) : -ENOMEM;
    map_each_while (!r, const struct service, svc, &a->services) {
        if (!svc->oneoff) r = put_service(b, d, svc);
        list_each (it, &svc->tasks)
            if (!r) r = put_container(b, d, list_entry(it, struct task, service_link), false);
    }
    return r;
}

static int put_nodes(struct change_feed *b, struct sched *s, struct arena *a) {
    Orlop__NodeInfo m, *list = &m;
    Orlop__Overview row = ORLOP__OVERVIEW__INIT;
    struct store_view v = {0};
    void *value;
    int r = 0;
    store_get_membership_status(s->store, &v);
    row.nodes = &list;
    row.n_nodes = 1;
    for (size_t i = 0; !r && map_next(&s->state.nodes, &i, NULL, &value);) {
        r = api__node_info(s, &v, value, a, &m);
        m.acked_idx = 0; /* else each entry would change every node */
        if (!r) r = feed_put(b, FEED_NODE, m.name, 0, &row);
    }
    return r;
}

static int put_problems(struct overview *o) {
    Orlop__Overview row = ORLOP__OVERVIEW__INIT;
    struct problem_cursor at = {0};
    char owner[TENANT_FULL_MAX], app[TENANT_FULL_MAX], key[PROBLEM_KEY_MAX];
    int r = 0;
    for (const Orlop__Problem *m; !r && (m = problems_next(o->sched, &at));) {
        Orlop__Problem named = *m;
        if (*o->whose && !str_eq(o->whose, tenant_full(m->tenant, "", owner))) continue;
        if (!*o->whose) named.app = tenant_full(m->tenant, m->app, app);
        Orlop__Problem shown = *m, *list = &shown;
        if (*o->whose && problem_cause_is_private(m)) shown.cause = "";
        row.problems = &list;
        row.n_problems = 1;
        r = feed_put(&o->board, FEED_PROBLEM, problem_key(&named, key), 0, &row);
    }
    return r;
}

/* For the dashboard's node pages. Sandboxes are omitted: they change too fast, and have their own page. */
static int put_tenant_containers(struct change_feed *b, struct describe *d, const struct app *a) {
    void *value;
    int r = 0;
    for (size_t i = 0; !r && map_next(&a->services, &i, NULL, &value);)
        list_each_entry (const struct task, t, &((struct service *) value)->tasks, service_link)
            if (!r && !rule_final(t)) r = put_container(b, d, t, true);
    return r;
}

static uint64_t min_read_position(const struct overview *o) {
    uint64_t least = o->board.last;
    list_each_entry (const struct overview_reader, r, &o->readers, link)
        if (r->read < least) least = r->read;
    return least;
}

static int update_feed(struct overview *o) {
    struct sched *s = o->sched;
    struct describe d;
    const char *name;
    void *value;
    describe_init(&d, s);
    d.without_values = true;
    int r = *o->whose ? 0 : put_nodes(&o->board, s, &d.arena);
    for (size_t i = 0; !r && map_next(&s->state.apps, &i, &name, &value);) {
        if (sandbox_is_app(((struct app *) value)->spec->app)) continue;
        if (tenant_same(o->whose, name))
            r = put_app(&o->board, &d, value);
        else if (!*o->whose)
            r = put_tenant_containers(&o->board, &d, value);
    }
    if (!r) r = put_problems(o);
    arena_fini(&d.arena);
    o->idx = s->state.applied_idx;
    return r < 0 ? r : feed_sweep_unseen_rows(&o->board, min_read_position(o));
}

/* --- readers --------------------------------------------------------------------------------- */

static int send_rows(struct overview_reader *r) {
    const struct change_feed *b = &r->of->board;
    Orlop__Overview last = ORLOP__OVERVIEW__INIT;
    uint8_t more[8];
    struct buf piece;
    if (r->waits) return -EAGAIN;
    buf_init(&piece, BUS_FRAME_MAX);
    uint64_t read = feed_read(b, r->read, OVERVIEW_PIECE, &piece);
    last.more = read != b->last;
    (void) buf_add(&piece, more, orlop__overview__pack(&last, more));
    int e = buf_error(&piece) ? buf_error(&piece) : bus_send(r->stream, buf_str(&piece), piece.len);
    buf_fini(&piece);
    r->waits = e == -EAGAIN;
    if (e < 0) return e;
    r->read = read;
    r->greeted = true;
    return 0;
}

static void reader_closed(void *ctx, struct bus_stream *stream, const struct err *err);

/* Detaches at once: the client might never close the stream, and the feed would keep deleted rows
 * for it. */
static void close_reader(struct overview_reader *r) {
    static const struct bus_stream_ops nobody = {0};
    bus_end(r->stream);
    bus_stream_accept(r->stream, &nobody, NULL);
    reader_closed(r, NULL, NULL);
}

static void serve_reader(void *ctx, struct bus_stream *stream) {
    struct overview_reader *r = ctx;
    const struct change_feed *b = &r->of->board;
    int e = 0;
    while (!e && (!r->greeted || r->read != b->last)) e = send_rows(r);
    if (!e && !r->follow) close_reader(r);
    if (e == -EAGAIN && b->last - r->read > OVERVIEW_GONE_MAX && b->n_gone > OVERVIEW_GONE_MAX)
        bus_fail(stream, -EAGAIN, "the client is reading the overview too slowly; retry");
    if (e < 0 && e != -EAGAIN && e != -EPIPE) bus_fail(stream, e, "the overview cannot be sent");
}

static void on_reader_writable(void *ctx, struct bus_stream *stream) {
    ((struct overview_reader *) ctx)->waits = false;
    serve_reader(ctx, stream);
}

static void on_refresh_timer(void *ctx) {
    struct overview *o = ctx;
    o->rests_until_ms = 0;
    fairness_run_waiter(o->sched, &o->waiter);
}

static void refresh_overview(struct overview *o) {
    int64_t began_ns = cpu_budget_thread_cpu_ns();
    int e = o->sched->ready ? update_feed(o) : 0;
    list_each_safe (it, &o->readers) {
        struct overview_reader *r = list_entry(it, struct overview_reader, link);
        if (e < 0)
            bus_fail(r->stream, e, "out of memory");
        else if (api__leads(o->sched, r->stream))
            serve_reader(r, r->stream);
    }
    if (list_empty(&o->readers)) return; /* the overview is being freed */
    int64_t rest_ms = (cpu_budget_thread_cpu_ns() - began_ns) * OVERVIEW_REST_TIMES / 1000000;
    if (rest_ms < OVERVIEW_REST_MS) rest_ms = OVERVIEW_REST_MS;
    o->rests_until_ms = clock_mono_ms() + rest_ms;
    timer_start(&o->timer, o->sched->loop, rest_ms + OVERVIEW_QUIET_MS, on_refresh_timer, o);
}

static void on_state_changed(struct sched_waiter *w) {
    struct overview *o = container_of(w, struct overview, waiter);
    int64_t left_ms = o->rests_until_ms - clock_mono_ms();
    if (left_ms > 0)
        timer_start(&o->timer, o->sched->loop, left_ms, on_refresh_timer, o);
    else
        refresh_overview(o);
}

static void free_overview(void *ctx) {
    struct overview *o = ctx;
    feed_fini(&o->board);
    mem_free(o);
}

static void reader_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct overview_reader *r = ctx;
    struct overview *o = r->of;
    (void) err;
    watch_limit_release(&r->place);
    list_del(&r->link);
    mem_free(r);
    if (!list_empty(&o->readers)) return;
    (void) map_del(&o->sched->boards, o->whose);
    if (!map_len(&o->sched->boards)) map_fini(&o->sched->boards);
    sched_drop_waiter(&o->waiter);
    timer_start(&o->timer, o->sched->loop, 0, free_overview,
                o); /* refresh_overview() may be the caller */
}

/* Returns NULL if memory runs out. */
static struct overview *find_or_create_overview(struct sched *s, const char *whose) {
    struct overview *o = map_get(&s->boards, whose);
    if (o) return o;
    o = mem_zalloc(sizeof *o);
    if (!o || map_set(&s->boards, whose, o) < 0) {
        mem_free(o);
        return NULL;
    }
    o->sched = s;
    snprintf(o->whose, sizeof o->whose, "%s", whose);
    feed_init(&o->board);
    list_init(&o->readers);
    o->waiter = (struct sched_waiter){.turn = on_state_changed, .app = o->whose};
    sched_add_waiter(s, &o->waiter);
    return o;
}

void api__overview(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    static const struct bus_stream_ops ops = {.writable = on_reader_writable,
                                              .closed = reader_closed};
    const Orlop__OverviewRequest *q = (const void *) req;
    char whose[TENANT_FULL_MAX];
    struct err why = {0};
    struct overview_reader *r = mem_zalloc(sizeof *r);
    int e =
        r ? watch_limit_acquire(s, &r->place, tenant_full(q->tenant, "", whose), &why) : -ENOMEM;
    struct overview *o = e == 0 ? find_or_create_overview(s, whose) : NULL;
    if (!o) {
        if (r) watch_limit_release(&r->place);
        mem_free(r);
        bus_fail(stream, e ? e : -ENOMEM, "%s", why.code ? why.text : "out of memory");
        return;
    }
    r->of = o;
    r->stream = stream;
    r->follow = q->follow;
    list_add_tail(&o->readers, &r->link);
    bus_stream_accept(stream, &ops, r);
    if (!o->idx ||
        (!r->follow && o->idx != s->state.applied_idx)) /* streaming clients get the next refresh */
        refresh_overview(o);
    else
        serve_reader(r, stream);
}

// SPDX-License-Identifier: Apache-2.0
/* TASK_LIST with `containers`. Long lists are streamed in chunks at the client's pace, to bound memory. Only the IDs
 * are kept; each container is described when its chunk is sent. */
#include <errno.h>
#include <stdlib.h>

#include "describe.h"
#include "handlers.h"
#include "proto/base/buf.h"
#include "proto/base/mem.h"
#include "proto/model/tenant.h"
#include "scheduler/state/apps/names.h"
#include "scheduler/state/rules.h"

/* Beyond LISTINGS_MAX concurrent listings, the response is not chunked. Nor is a tenant's, because
 * only the request handler is charged to its CPU budget. */
enum { CHUNK_TASKS = 64, LISTINGS_MAX = 32 };

/* --- selection and order ---------------------------------------------------------------------- */

/* Sort key: the numeric parts of the ID of the container's first task. */
struct entry {
    uint64_t inc, idx, n;
    const struct task *task;
};

static struct entry sort_entry_of_task(const struct task *t) {
    struct entry e = {.task = t};
    char *at;
    e.inc = strtoull(task_root(t), &at, 10);
    if (*at) e.idx = strtoull(at + 1, &at, 10);
    if (*at) e.n = strtoull(at + 1, &at, 10);
    return e;
}

static int newest_first(const void *a, const void *b) {
    const struct entry *x = a, *y = b;
    if (x->inc != y->inc) return x->inc > y->inc ? -1 : 1;
    if (x->idx != y->idx) return x->idx > y->idx ? -1 : 1;
    return x->n < y->n ? -1 : x->n > y->n;
}

static bool matches_request(const struct state *s, const Orlop__TaskListRequest *r,
                            const struct task *t) {
    if (r->all ? !rule_is_container(s, t) : rule_final(t)) return false;
    return names_app(r->app, t->service->app->name);
}

/* RET has room for all tasks. */
static size_t select_tasks(const struct state *s, const Orlop__TaskListRequest *r,
                           struct entry *ret) {
    size_t n = 0;
    void *value;
    for (size_t i = 0; map_next(&s->tasks, &i, NULL, &value);)
        if (matches_request(s, r, value)) ret[n++] = sort_entry_of_task(value);
    qsort(ret, n, sizeof *ret, newest_first);
    return n;
}

/* --- describing a container ------------------------------------------------------------------- */

static Orlop__Mount *describe_mount(struct arena *a, const struct task *t, const Orlop__Mount *m) {
    const Orlop__Volume *v =
        m->kind == ORLOP__MOUNT__KIND__VOLUME ? spec_volume(t->spec, m->source) : NULL;
    Orlop__Mount *out = pb_new(a, mount);
    if (!out) return NULL;
    out->kind = m->kind;
    out->source = v ? v->name : m->source;
    out->target = m->target;
    out->read_only = m->read_only;
    return out;
}

static Orlop__TaskPlaces *describe_networks_and_mounts(struct arena *a, const struct task *t) {
    const Orlop__Service *def = t->def->def;
    Orlop__TaskPlaces *out = pb_new(a, task_places);
    if (!out) return NULL;
    out->network_mode = def->network_mode;
    out->network_of = def->network_of;
    out->expose = def->expose;
    out->n_expose = def->n_expose;
    out->networks = arena_alloc(a, (def->n_networks + 1) * sizeof *out->networks);
    out->mounts = arena_alloc(a, (def->n_mounts + 1) * sizeof(void *));
    if (!out->networks || !out->mounts) return NULL;
    for (size_t i = 0; i < def->n_networks; i++) {
        const Orlop__Network *n = spec_network(t->spec, def->networks[i]->network);
        if (n) out->networks[out->n_networks++] = n->name;
    }
    for (; out->n_mounts < def->n_mounts; out->n_mounts++)
        if (!(out->mounts[out->n_mounts] = describe_mount(a, t, def->mounts[out->n_mounts])))
            return NULL;
    return out;
}

static size_t estimate_mounts_and_ports_bytes(const Orlop__TaskPlaces *p) {
    size_t bytes = 2 * (p->n_mounts + p->n_expose);
    for (size_t i = 0; i < p->n_mounts; i++)
        bytes += strlen(p->mounts[i]->source) + strlen(p->mounts[i]->target);
    return bytes;
}

/* M->tasks must have a free element. On false, the caller should call describe_fail. */
static bool add_container(struct describe *d, const struct task *t, Orlop__TaskListAnswer *m) {
    Orlop__TaskInfo *info = describe_task(d, t);
    if (info) info->places = describe_networks_and_mounts(&d->arena, t);
    m->tasks[m->n_tasks++] = info;
    return info && info->places &&
           describe_repeats(d, estimate_mounts_and_ports_bytes(info->places));
}

/* --- single response -------------------------------------------------------------------------- */

static void respond_unchunked(struct sched *s, struct bus_stream *stream, const struct entry *all,
                              size_t n, bool without_values) {
    Orlop__TaskListAnswer m = ORLOP__TASK_LIST_ANSWER__INIT;
    struct describe d;
    describe_init(&d, s);
    d.without_values = without_values;
    m.tasks = arena_alloc(&d.arena, (n + 1) * sizeof(void *));
    bool ok = m.tasks;
    for (size_t i = 0; ok && i < n; i++) ok = add_container(&d, all[i].task, &m);
    if (ok)
        bus_respond_pb(stream, &m.base);
    else
        describe_fail(&d, stream);
    arena_fini(&d.arena);
}

/* --- chunked response ------------------------------------------------------------------------- */

struct listing {
    struct sched *sched;
    struct bus_stream *stream;
    struct buf ids; /* NUL-terminated task IDs */
    size_t at;      /* offset of the next ID */
    int64_t began_ms;
    bool without_values;
};

/* Follows restarts since the listing began, which create new tasks. Returns NULL if the task is
 * gone. */
static const struct task *find_current_task(const struct listing *l, const char *id) {
    const struct task *t = state_task(&l->sched->state, id);
    while (t && rule_final(t) && t->newer && t->newer->created_ms >= l->began_ms) t = t->newer;
    return t;
}

static int send_chunk(struct listing *l) {
    Orlop__TaskInfo *tasks[CHUNK_TASKS];
    Orlop__TaskListAnswer m = ORLOP__TASK_LIST_ANSWER__INIT;
    struct describe d;
    size_t at = l->at;
    bool ok = true;
    describe_init(&d, l->sched);
    d.without_values = l->without_values;
    m.tasks = tasks;
    for (; ok && m.n_tasks < CHUNK_TASKS && at < l->ids.len; at += strlen(l->ids.data + at) + 1) {
        const struct task *t = find_current_task(l, l->ids.data + at);
        ok = !t || add_container(&d, t, &m);
    }
    int r = !describe_repeats(&d, 0) ? -EFBIG
            : !ok                    ? -ENOMEM
            : m.n_tasks              ? bus_send_pb(l->stream, &m.base)
                                     : 0;
    if (r == 0) l->at = at;
    arena_fini(&d.arena);
    return r;
}

static void on_writable(void *ctx, struct bus_stream *stream) {
    struct listing *l = ctx;
    int r = 0;
    while (r == 0 && l->at < l->ids.len) r = send_chunk(l);
    if (r == 0) bus_end(stream);
    if (r < 0 && r != -EAGAIN) bus_fail(stream, r, "the list of containers cannot be sent");
}

static void on_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct listing *l = ctx;
    (void) err;
    l->sched->listings--;
    buf_fini(&l->ids);
    mem_free(l);
}

static int start_chunked_list(struct sched *s, struct bus_stream *stream, const struct entry *all,
                              size_t n, bool without_values) {
    static const struct bus_stream_ops ops = {.writable = on_writable, .closed = on_closed};
    struct listing *l = mem_alloc(sizeof *l);
    if (!l) return -ENOMEM;
    *l = (struct listing){.sched = s,
                          .stream = stream,
                          .began_ms = sched_now_ms(s),
                          .without_values = without_values};
    buf_init(&l->ids, n * STATE_TASK_ID_MAX);
    for (size_t i = 0; i < n; i++)
        (void) buf_add(&l->ids, all[i].task->id, strlen(all[i].task->id) + 1);
    s->listings++;
    bus_stream_accept(stream, &ops, l);
    if (!buf_error(&l->ids)) on_writable(l, stream);
    return buf_error(&l->ids);
}

void api__container_list(struct sched *s, struct bus_stream *stream,
                         const Orlop__TaskListRequest *r) {
    auto_free struct entry *all = mem_array(map_len(&s->state.tasks) + 1, sizeof *all);
    size_t n = all ? select_tasks(&s->state, r, all) : 0;
    bool whole = n <= CHUNK_TASKS || tenant_of(r->app).set || s->listings >= LISTINGS_MAX;
    if (all && whole)
        respond_unchunked(s, stream, all, n, r->without_values);
    else if (!all || start_chunked_list(s, stream, all, n, r->without_values) < 0)
        bus_fail(stream, -ENOMEM, "out of memory");
}

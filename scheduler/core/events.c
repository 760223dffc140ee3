// SPDX-License-Identifier: Apache-2.0
#include "events.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "problem_privacy.h"
#include "proto/base/buf.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/tenant.h"
#include "proto/platform/os_names.h"
#include "scheduler/plan/gate.h"
#include "scheduler/state/apps/job_state.h"
#include "scheduler/state/identity/members.h"
#include "scheduler/state/release/app_history.h"
#include "scheduler/state/shares.h"

enum { TALLIES = 251 };

struct event {
    uint64_t number;
    char kind[32];
    int64_t time_ms;
    uint64_t idx;
    bool exited, by_itself, inner;
    bool local, repeats;
    char
        *problem; /* code, severity, remedy and cause, each with a NUL; NULL: not about a problem */
    char *labels, *networks; /* its own, in one piece; NULL: none */
    size_t labels_len;
    int32_t exit_code, signal;
    char root[STATE_TASK_ID_MAX], container[STATE_CONTAINER_MAX]; /* made of it when it is read */
    char app[2 * TENANT_NAME_MAX], service[64], task[64], name[STATE_NAME_MAX],
        text[EVENTS_TEXT_MAX], image[EVENTS_TEXT_MAX];
};

struct events {
    uint64_t next;
    size_t n;
    struct event **order;      /* N of them, the oldest first: a window that moves through ORDERS */
    uint32_t *whose;           /* the same: odd is a tenant's, even a plain node's, 0 nobody's */
    uint16_t at_most[TALLIES]; /* so many have the owners of each tally together */
    struct event *orders[2 * EVENTS_MAX];
    uint32_t owners[2 * EVENTS_MAX];
    struct event all[EVENTS_MAX];
};

int events_new(struct events **ret) {
    struct events *e = mem_alloc(sizeof *e); /* 4 MiB, each part written before it is read */
    if (!e) return -ENOMEM;
    e->next = 0;
    e->n = 0;
    events_clear(e);
    *ret = e;
    return 0;
}

static void event_fini(struct event *ev) {
    mem_free(ev->labels);
    mem_free(ev->problem);
}

void events_clear(struct events *e) {
    for (size_t i = 0; i < e->n; i++) event_fini(e->order[i]);
    e->n = 0;
    memset(e->at_most, 0, sizeof e->at_most);
    e->order = e->orders;
    e->whose = e->owners;
}

void events_free(struct events *e) {
    if (e) events_clear(e);
    mem_free(e);
}

uint64_t events_next(const struct events *e) {
    return e->next;
}

static const char *state_kind(Orlop__TaskState s) {
    static const char *const kinds[] = {
        "task.unknown",  "task.pending",  "task.assigned", "task.preparing",
        "task.starting", "task.running",  "task.stopping", "task.complete",
        "task.failed",   "task.shutdown", "task.rejected", "task.orphaned",
    };
    return (size_t) s < array_len(kinds) ? kinds[s] : kinds[0];
}

const char *events_kind(const struct change *c) {
    static const char *const kinds[] = {
        [CHANGE_APP_APPLIED] = "app.applied",
        [CHANGE_APP_SCALED] = "app.scaled",
        [CHANGE_APP_RESTARTED] = "app.restarted",
        [CHANGE_APP_REMOVING] = "app.removing",
        [CHANGE_APP_DELETED] = "app.deleted",
        [CHANGE_TASK_CREATED] = "task.created",
        [CHANGE_TASK_ASSIGNED] = "task.assigned",
        [CHANGE_TASK_DRAINING] = "task.draining",
        [CHANGE_TASK_STOPPING] = "task.stop",
        [CHANGE_TASK_TOLD] = "task.told",
        [CHANGE_TASK_PAUSED] = "task.paused",
        [CHANGE_MEMBERS] = "scheduler.members",
        [CHANGE_RESTORED] = "scheduler.restored",
        [CHANGE_APP_RUN] = "app.run",
        [CHANGE_RELEASE] = "app.release",
        [CHANGE_TENANT_LIMIT] = "tenant.limit",
        [CHANGE_TASK_RESTARTED] = "task.restarted",
        [CHANGE_TASK_OOM] = "task.oom",
        [CHANGE_TASK_GONE] = "task.gone",
        [CHANGE_TASK_DELETED] = "task.deleted",
        [CHANGE_FACT] = "service.completed",
        [CHANGE_NODE_REGISTERED] = "node.registered",
        [CHANGE_NODE_SYNCED] = "node.synced",
        [CHANGE_NODE_UP] = "node.up",
        [CHANGE_NODE_DOWN] = "node.down",
        [CHANGE_LEADER] = "scheduler.leader",
        [CHANGE_NODE_LABELS] = "node.labels",
        [CHANGE_NODE_MODE] = "node.mode",
        [CHANGE_NODES_SILENT] = "node.silent",
        [CHANGE_NODE_REMOVED] = "node.removed",
        [CHANGE_TASK_MOVING] = "task.moving",
        [CHANGE_TASK_PREEMPTED] = "task.preempted",
        [CHANGE_PLACING] = "node.placement",
        [CHANGE_ROUTING] = "route.settings",
        [CHANGE_CERTIFICATE] = "route.certificate",
        [CHANGE_UPDATE] = "service.update",
        [CHANGE_AUTOSCALED] = "service.scaled",
        [CHANGE_SNAP_TAKEN] = "snapshot.taken",
        [CHANGE_SNAP_REMOVED] = "snapshot.removed",
        [CHANGE_SNAP_FAILED] = "snapshot.failed",
        [CHANGE_SWAP] = "app.swap",
        [CHANGE_JOB_RUN] = "job.run",
        [CHANGE_JOB_SKIPPED] = "job.skipped",
        [CHANGE_JOB_TOLD] = "job.told",
        [CHANGE_NETWORK_CREATED] = "network.created",
        [CHANGE_NETWORK_GROWN] = "network.grown",
        [CHANGE_NETWORK_REMOVED] = "network.removed",
        [CHANGE_PRINCIPAL_JOINED] = "cluster.joined",
        [CHANGE_PRINCIPAL_REMOVED] = "cluster.removed",
        [CHANGE_CLOCK_SET] = "cluster.clock",
    };
    if (c->kind == CHANGE_TASK_STATE) return state_kind(c->task->status.state);
    if (c->kind == CHANGE_TASK_PAUSED && !c->task->status.paused) return "task.unpaused";
    if (c->kind == CHANGE_TASK_HEALTH)
        return c->task->status.health == ORLOP__HEALTH__HEALTH_HEALTHY     ? "task.healthy"
               : c->task->status.health == ORLOP__HEALTH__HEALTH_UNHEALTHY ? "task.unhealthy"
                                                                           : "task.health_starting";
    return (size_t) c->kind < array_len(kinds) && kinds[c->kind] ? kinds[c->kind] : "unknown";
}

const char *events_kind_at(size_t i) {
    enum { STATES = ORLOP__TASK_STATE__ORPHANED + 1, CHANGES = 256 };
    /* Those that depend on more than the change, and those of events_emit. */
    static const char *const others[] = {
        "task.paused",          "task.unpaused",  "task.healthy",     "task.unhealthy",
        "task.health_starting", "image.pulled",   "image.imported",   "image.tagged",
        "image.untagged",       "image.deleted",  "volume.created",   "volume.removed",
        "events.missed",        "problem.opened", "problem.resolved", "node.space_freed"};
    if (i < STATES) return state_kind((Orlop__TaskState) i);
    i -= STATES;
    if (i >= CHANGES) return i - CHANGES < array_len(others) ? others[i - CHANGES] : NULL;
    if (i == CHANGE_TASK_STATE || i == CHANGE_TASK_PAUSED || i == CHANGE_TASK_HEALTH) return "";
    const char *kind = events_kind(&(struct change){.kind = (enum change_kind) i});
    return str_eq(kind, "unknown") ? "" : kind;
}

/* As much as there is room for; the rest of TO is zeros. */
#define KEEP(to, text) memcpy(to, text, strnlen(text, sizeof(to) - 1))

static void write_revision(struct event *e, const struct spec *p) {
    snprintf(e->text, sizeof e->text, "revision %lu%s", (unsigned long) p->revision,
             p->cause == SPEC_ROLLBACK ? " (rollback)" : "");
}

static void write_text(struct event *e, const struct change *c) {
    const struct task_status *st = c->task ? &c->task->status : NULL;
    if (c->text && *c->text)
        KEEP(e->text, c->text);
    else if (c->kind == CHANGE_APP_APPLIED || c->kind == CHANGE_APP_SCALED)
        write_revision(e, app_history_at(c->app, 0));
    else if (c->kind == CHANGE_TASK_ASSIGNED && c->node)
        snprintf(e->text, sizeof e->text, "to node %s", c->node->name);
    else if (c->kind == CHANGE_TASK_STATE && st->oom && st->state != ORLOP__TASK_STATE__COMPLETE)
        snprintf(e->text, sizeof e->text, "killed: out of memory");
    else if (c->kind == CHANGE_TASK_STATE && st->state == ORLOP__TASK_STATE__FAILED &&
             st->exit_known)
        snprintf(e->text, sizeof e->text, "exit code %d", st->exit_code);
}

static int32_t end_signal(const struct task *t) {
    int number = t->more->orders.kill ? SIGKILL : t->more->orders.stop_signal;
    if (!number) number = os_signal(t->def->def->stop_signal, NULL);
    return number > 0 ? number : 0;
}

static uint32_t owner_of(const char *app) {
    const struct tenant_id id = tenant_of(app);
    return id.set ? (uint32_t) str_hash(id.name, strlen(id.name)) | 1 : 0;
}

/* A plain node says as much of itself and its tasks as it likes. */
static uint32_t owner_of_change(const struct change *c, const char *app) {
    const struct node *n = c->node;
    bool plain = n && n->state->n_members && !state_member_on(n->state, n->name);
    return plain && !tenant_of(app).set ? 2 * n->number : owner_of(app);
}

/* Which one goes for another of OWNER: the oldest, or of who has its share the oldest of its own. Before
 * these one of its own with the text AGAIN (may be NULL). */
static size_t which_goes(const struct events *e, uint32_t owner, const char *again) {
    size_t own = 0, first = 0, share = owner & 1 ? shares_one(EVENTS_MAX) : EVENTS_MAX / 2;
    for (size_t i = 0; again && i < e->n; i++)
        if (e->whose[i] == owner && str_eq(e->order[i]->text, again)) return i;
    if (!owner || e->at_most[owner % TALLIES] < share) return 0;
    for (size_t i = e->n; i > 0; i--) {
        if (e->whose[i - 1] != owner) continue;
        own++;
        first = i - 1;
    }
    return own >= share ? first : 0;
}

/* The one at AT leaves the order: those before it move up, which are none for the oldest. */
static struct event *take_out(struct events *e, size_t at) {
    struct event *gone = e->order[at];
    e->at_most[e->whose[at] % TALLIES]--;
    memmove(e->order + 1, e->order, at * sizeof *e->order);
    memmove(e->whose + 1, e->whose, at * sizeof *e->whose);
    e->order++;
    e->whose++;
    e->n--;
    if (e->order > e->orders + EVENTS_MAX) {
        e->order = memmove(e->orders, e->order, e->n * sizeof *e->order);
        e->whose = memmove(e->owners, e->whose, e->n * sizeof *e->whose);
    }
    return gone;
}

/* At the end of the order. */
static struct event *make_room(struct events *e, uint32_t owner, const char *again) {
    bool is_new = e->n < EVENTS_MAX; /* nothing of it has been written yet */
    struct event *ev = is_new ? &e->all[e->n] : take_out(e, which_goes(e, owner, again));
    if (!is_new) event_fini(ev);
    e->whose[e->n] = owner;
    e->at_most[owner % TALLIES]++;
    return e->order[e->n++] = ev;
}

/* Each start makes a task, and a container that is only made is one that has ended. */
static bool is_inner(const struct change *c) {
    const struct task *t = c->task;
    if (c->kind == CHANGE_TASK_CREATED) return !str_eq(task_root(t), t->id);
    if (c->kind == CHANGE_TASK_DELETED)
        return (t->older && str_eq(task_root(t->older), task_root(t))) ||
               (t->newer && str_eq(task_root(t->newer), task_root(t)));
    return !t->node;
}

/* Those that fit. They may be megabytes, and one entry has thousands of events: so not all are looked at. */
static void add_labels(struct buf *b, const Orlop__Service *def) {
    enum { LOOK_BYTES = 16 * EVENTS_LABELS_MAX };
    for (size_t i = 0, seen = 0; i < def->n_labels && seen < LOOK_BYTES; i++) {
        const Orlop__KeyValue *l = def->labels[i];
        size_t key = strnlen(l->key, EVENTS_LABELS_MAX);
        size_t value = strnlen(l->value, EVENTS_LABELS_MAX);
        seen += key + value;
        if (b->len + key + value + 2 > EVENTS_LABELS_MAX) continue;
        buf_add(b, l->key, key);
        buf_putc(b, '=');
        buf_add(b, l->value, value + 1);
    }
}

/* Steps on the way are told without. Without memory all are. */
static void note_labels(struct event *ev, const struct change *c) {
    const Orlop__Service *def = c->task->def->def;
    Orlop__TaskState state = c->task->status.state;
    struct buf b;
    if ((!def->n_labels && !ev->by_itself) || c->kind == CHANGE_TASK_ASSIGNED ||
        c->kind == CHANGE_TASK_GONE ||
        (c->kind == CHANGE_TASK_STATE && state < ORLOP__TASK_STATE__RUNNING))
        return;
    buf_init(&b, EVENTS_LABELS_MAX + 2 * EVENTS_TEXT_MAX);
    add_labels(&b, def);
    size_t len = b.len;
    for (size_t i = 0; ev->by_itself && i < def->n_networks; i++) {
        const Orlop__Network *n = spec_network(c->task->spec, def->networks[i]->network);
        if (n && b.len - len + strlen(n->name) < EVENTS_TEXT_MAX)
            (void) buf_printf(&b, "%s%s", b.len > len ? "," : "", n->name);
    }
    ev->labels = buf_error(&b) ? NULL : mem_dup(buf_str(&b), b.len + 1);
    ev->labels_len = ev->labels ? len : 0;
    ev->networks = ev->labels ? ev->labels + len : NULL;
    buf_fini(&b);
}

void events_emit(struct events *e, const char *kind, int64_t time_ms, const char *of,
                 const char *name, const char *text) {
    struct event *ev = make_room(e, owner_of(of), NULL);
    *ev = (struct event){.number = e->next++, .time_ms = time_ms, .local = true};
    KEEP(ev->kind, kind);
    char tenant[TENANT_FULL_MAX];
    KEEP(ev->app, tenant_beside(of, "", tenant));
    snprintf(ev->name, sizeof ev->name, "%s", name);
    snprintf(ev->text, sizeof ev->text, "%s", text);
    str_make_printable(ev->name, ""); /* a node has said them */
    str_make_printable(ev->text, "");
}

/* Without memory, the event has only its text. */
static void keep_problem(struct event *ev, const char *code, const char *severity,
                         const char *remedy, const char *cause) {
    ev->problem =
        *code ? mem_printf("%s%c%s%c%s%c%s", code, 0, severity, 0, remedy, 0, cause) : NULL;
}

void events_problem(struct events *e, const Orlop__Problem *m, bool open, int64_t time_ms) {
    char app[TENANT_FULL_MAX];
    struct event *ev = make_room(e, owner_of(tenant_full(m->tenant, m->app, app)), NULL);
    *ev = (struct event){.number = e->next++, .time_ms = time_ms, .local = true};
    snprintf(ev->kind, sizeof ev->kind, "problem.%s", open ? "opened" : "resolved");
    KEEP(ev->app, app);
    KEEP(ev->service, m->service);
    KEEP(ev->name, m->node);
    snprintf(ev->text, sizeof ev->text, "%s: %s", m->code, m->text);
    /* A tenant and the administrators read the same event. */
    keep_problem(ev, m->code, m->severity, m->remedy, problem_cause_is_private(m) ? "" : m->cause);
}

static struct event *note(struct events *e, const struct change *c, const char *again) {
    char of[TENANT_FULL_MAX];
    const char *app = c->app ? c->app->name : tenant_full(c->tenant ? c->tenant : "", "", of);
    struct event *ev = make_room(e, owner_of_change(c, app), again);
    *ev = (struct event){.number = e->next++,
                         .time_ms = c->time_ms,
                         .idx = c->idx,
                         .local = !c->idx,
                         .repeats = again != NULL};
    const char *kind = events_kind(c);
    KEEP(ev->kind, kind);
    const struct service *svc = c->service ? c->service : c->task ? c->task->service : NULL;
    KEEP(ev->app, app);
    if (svc) KEEP(ev->service, jobs_service_name(svc));
    if (c->task) {
        KEEP(ev->task, c->task->id);
        KEEP(ev->root, task_root(c->task));
        ev->exited = c->kind == CHANGE_TASK_STATE && c->task->status.exit_known;
        ev->exit_code = ev->exited ? c->task->status.exit_code : 0;
        state_task_name(c->task, ev->name);
        KEEP(ev->image, c->task->def->def->image);
        ev->by_itself = c->task->spec->app->ports_at_run;
        ev->inner = is_inner(c);
        note_labels(ev, c);
        if (c->kind == CHANGE_TASK_STOPPING) ev->signal = end_signal(c->task);
        if (c->kind == CHANGE_TASK_STATE && c->task->more->orders.kill) ev->signal = SIGKILL;
    } else if (c->node) {
        KEEP(ev->name, c->node->name);
    } else if (c->network) {
        KEEP(ev->name, c->network->name);
    }
    write_text(ev, c);
    return ev;
}

/* It was over before its node had said that it runs. Docker's clients wait for a start all the same. */
static bool ran_untold(const struct events *e, const struct change *c) {
    const struct task *t = c->task;
    if (c->kind != CHANGE_TASK_STATE || t->status.state < ORLOP__TASK_STATE__STOPPING ||
        !t->status.started_unix_ms || !t->spec->app->ports_at_run)
        return false;
    for (size_t i = e->n; i > 0; i--) {
        const struct event *ev = e->order[i - 1];
        if (!str_eq(ev->task, t->id)) continue;
        if (str_eq(ev->kind, "task.running")) return false;
        if (str_eq(ev->kind, "task.assigned")) return true;
    }
    return false;
}

static void set_state_kind(struct event *ev, Orlop__TaskState state) {
    snprintf(ev->kind, sizeof ev->kind, "%s", state_kind(state));
}

/* Under a restart policy the task never enters the state FAILED: the node reports the exit with the next attempt. */
static void note_crash(struct events *e, const struct change *c) {
    const struct task_more *m = c->task->more;
    if (!*m->last_end || (m->last_exit_known && !m->last_exit_code)) return;
    struct event *ev = note(e, c, NULL);
    set_state_kind(ev, ORLOP__TASK_STATE__FAILED);
    ev->exited = m->last_exit_known;
    ev->exit_code = m->last_exit_code;
    snprintf(ev->text, sizeof ev->text, "%s", m->last_end);
}

/* A tenant sees only events after its creation, so none may stay in the future when the clock goes back. */
static void clamp_times(struct events *e, int64_t now_ms) {
    for (size_t i = 0; i < e->n; i++)
        if (e->order[i]->time_ms > now_ms) e->order[i]->time_ms = now_ms;
}

void events_note(struct events *e, const struct change *c) {
    if (c->kind == CHANGE_JOURNAL) return;
    if (c->kind == CHANGE_CLOCK_SET) clamp_times(e, c->time_ms);
    if (c->kind == CHANGE_TASK_RESTARTED) note_crash(e, c);
    if (ran_untold(e, c)) {
        struct event *ev = note(e, c, NULL);
        set_state_kind(ev, ORLOP__TASK_STATE__RUNNING);
        ev->exited = false;
        ev->exit_code = ev->signal = 0;
        *ev->text = '\0';
    }
    struct event *ev = note(e, c, NULL);
    if (c->kind == CHANGE_TASK_RESTARTED && *c->task->more->last_end) {
        ev->exited = c->task->more->last_exit_known;
        ev->exit_code = c->task->more->last_exit_code;
    }
}

void events_repeat(struct events *e, const struct change *c) {
    (void) note(e, c, c->text);
}

const char *events_limit(const struct events *e, const char *app, int64_t since_ms) {
    uint32_t owner = owner_of(app);
    for (size_t i = e->n; owner && i > 0 && e->order[i - 1]->time_ms >= since_ms; i--) {
        const struct event *ev = e->order[i - 1];
        if (e->whose[i - 1] == owner && str_eq(ev->kind, "tenant.limit")) return ev->text;
    }
    return NULL;
}

static size_t position_of(const struct events *e, uint64_t number) {
    size_t at = 0, end = e->n;
    while (at < end) {
        size_t mid = at + (end - at) / 2;
        if (e->order[mid]->number < number)
            at = mid + 1;
        else
            end = mid;
    }
    return at;
}

bool events_get(const struct events *e, uint64_t *number, Orlop__Event *out) {
    size_t at = position_of(e, *number);
    if (at == e->n) return false;
    struct event *ev = e->order[at];
    if (*ev->root && !*ev->container) container_id_of(ev->root, ev->container);
    *number = ev->number;
    orlop__event__init(out);
    out->time_unix_ms = ev->time_ms;
    out->kind = ev->kind;
    out->app = ev->app;
    out->service = ev->service;
    out->task = ev->task;
    out->container = ev->container;
    out->name = ev->name;
    out->text = ev->text;
    out->idx = ev->idx;
    out->exited = ev->exited;
    out->exit_code = ev->exit_code;
    out->image = ev->image;
    out->signal = ev->signal;
    out->by_itself = ev->by_itself;
    out->inner = ev->inner;
    out->labels = (ProtobufCBinaryData){.len = ev->labels_len, .data = (uint8_t *) ev->labels};
    if (ev->networks) out->networks = ev->networks;
    if (ev->problem) {
        out->code = ev->problem;
        out->severity = out->code + strlen(out->code) + 1;
        out->remedy = out->severity + strlen(out->severity) + 1;
        out->cause = out->remedy + strlen(out->remedy) + 1;
    }
    return true;
}

bool events_seek(const struct events *e, uint64_t *number, bool *ret_local) {
    size_t at = position_of(e, *number);
    if (at == e->n) return false;
    *number = e->order[at]->number;
    *ret_local = e->order[at]->local;
    return true;
}

void events_export(const struct events *e, uint64_t number, Orlop__JournalEvent *ret,
                   Orlop__Event *event) {
    size_t at = position_of(e, number);
    ensure(events_get(e, &number, event));
    orlop__journal_event__init(ret);
    ret->event = event;
    ret->node =
        e->whose[at] & 1 ? 0 : e->whose[at] / 2; /* a tenant's hash differs between processes */
    ret->repeats = e->order[at]->repeats;
}

static void import_labels(struct event *ev, const Orlop__Event *m) {
    size_t len = m->labels.len, networks = strlen(m->networks);
    if ((!len && !networks) || !(ev->labels = mem_alloc(len + networks + 1))) return;
    if (len) memcpy(ev->labels, m->labels.data, len);
    ev->labels_len = len;
    ev->networks = memcpy(ev->labels + len, m->networks, networks + 1);
}

void events_import(struct events *e, const Orlop__JournalEvent *m) {
    const Orlop__Event *from = m->event;
    if (!from) return;
    struct event *ev =
        make_room(e, m->node ? 2 * m->node : owner_of(from->app), m->repeats ? from->text : NULL);
    *ev = (struct event){.number = e->next++,
                         .time_ms = from->time_unix_ms,
                         .idx = from->idx,
                         .exited = from->exited,
                         .by_itself = from->by_itself,
                         .inner = from->inner,
                         .repeats = m->repeats,
                         .exit_code = from->exit_code,
                         .signal = from->signal};
    KEEP(ev->kind, from->kind);
    KEEP(ev->app, from->app);
    KEEP(ev->service, from->service);
    KEEP(ev->task, from->task);
    KEEP(ev->container, from->container);
    KEEP(ev->name, from->name);
    KEEP(ev->text, from->text);
    KEEP(ev->image, from->image);
    import_labels(ev, from);
    keep_problem(ev, from->code, from->severity, from->remedy, from->cause);
}

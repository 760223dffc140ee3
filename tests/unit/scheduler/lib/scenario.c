// SPDX-License-Identifier: Apache-2.0
#include "scenario_int.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scheduler/api/app_state.h"
#include "scheduler/api/blocker.h"
#include "scheduler/api/describe.h"
#include "scheduler/plan/gate.h"
#include "scheduler/plan/plan.h"
#include "scheduler/plan/predict.h"
#include "scheduler/state/apply/apply.h"
#include "scheduler/state/apps/names.h"
#include "scheduler/state/persist/state_codec.h"
#include "scheduler/state/rules.h"
#include "tests/lib/invariants.h"

static const char *kind_name(enum change_kind k) {
    static const char *const names[] = {
        "?",
        "app.applied",
        "app.scaled",
        "app.restarted",
        "app.removing",
        "app.deleted",
        "task.created",
        "task.assigned",
        "task.draining",
        "task.stopping",
        "task.state",
        "task.health",
        "task.restart",
        "task.gone",
        "task.deleted",
        "fact",
        "node.register",
        "node.synced",
        "node.up",
        "node.down",
        "leader",
        "task.oom",
        "update",
        "node.labels",
        "task.told",
        "network.created",
        "network.removed",
        "task.paused",
        "node.mode",
        "members",
        "cluster.joined",
        "cluster.removed",
        "node.removed",
        "task.moving",
        "node.silent",
        "restored",
        "app.run",
        [CHANGE_TASK_PREEMPTED] = "task.preempted",
        [CHANGE_PLACING] = "node.placement",
        [CHANGE_JOB_RUN] = "job.run",
        [CHANGE_JOB_SKIPPED] = "job.skipped",
        [CHANGE_JOB_TOLD] = "job.told",
        [CHANGE_NETWORK_GROWN] = "network.grown",
        [CHANGE_SNAP_TAKEN] = "snapshot.taken",
        [CHANGE_SNAP_REMOVED] = "snapshot.removed",
        [CHANGE_RELEASE] = "app.release",
        [CHANGE_SWAP] = "app.swap",
        [CHANGE_AUTOSCALED] = "service.scaled",
    };
    return names[k];
}

static void observe(void *ctx, const struct change *c) {
    struct scenario *sc = ctx;
    char name[STATE_NAME_MAX] = "";
    if (c->task)
        state_task_name(c->task, name);
    else if (c->service)
        snprintf(name, sizeof name, "%s-%s", c->app->name, c->service->name);
    else if (c->app)
        snprintf(name, sizeof name, "%s", c->app->name);
    else if (c->node)
        snprintf(name, sizeof name, "%s", c->node->name);
    else if (c->network)
        snprintf(name, sizeof name, "%s", c->network->name);
    if (c->kind == CHANGE_NETWORK_REMOVED && sc->s.rules == STATE_VERSION_NEWEST)
        ensure(!c->network->n_users);
    if (c->kind == CHANGE_NODE_REMOVED) scenario__close_session(sc, name);
    buf_printf(sc->out, "  %s %s", kind_name(c->kind), name);
    if (c->kind == CHANGE_APP_APPLIED || c->kind == CHANGE_APP_SCALED)
        buf_printf(sc->out, " revision %lu", (unsigned long) state_revision(c->app));
    if (c->kind == CHANGE_TASK_CREATED) buf_printf(sc->out, " %s", c->task->id);
    if (c->kind == CHANGE_TASK_ASSIGNED) {
        buf_printf(sc->out, " %s", c->task->node->name);
        for (size_t i = 0; i < c->task->n_addresses; i++) {
            char text[STR_IPV4_MAX];
            buf_printf(sc->out, " %s", str_from_ipv4(c->task->addresses[i].address, text));
        }
    }
    if (c->kind == CHANGE_TASK_STATE)
        buf_printf(sc->out, " %s", gate_state_name(c->task->status.state));
    if (c->kind == CHANGE_TASK_STOPPING && c->task->forced) buf_puts(sc->out, " forced");
    if (c->text && *c->text) buf_printf(sc->out, " (%s)", c->text);
    buf_putc(sc->out, '\n');
}

static size_t split(char *line, const char **words) {
    size_t n = 0;
    char *save;
    for (char *w = strtok_r(line, " ", &save); w; w = strtok_r(NULL, " ", &save)) {
        ensure(n < WORDS_MAX);
        words[n++] = w;
    }
    return n;
}

/* --- clients' commands ----------------------------------------------------------------------- */

/* What has been collected, as the app FULL. */
static Orlop__App *app_named(struct scenario *sc, const char *full) {
    Orlop__App *app = manifest_text_app(&sc->manifest, tenant_bare(full));
    char tenant[TENANT_NAME_MAX];
    ensure((app->tenant = arena_strdup(&sc->manifest.arena, scenario__tenant(full, tenant))));
    return app;
}

static void do_apply(struct scenario *sc, const char **w, size_t n) {
    Orlop__AppApplyRequest r = ORLOP__APP_APPLY_REQUEST__INIT;
    Orlop__RequestId id;
    const char *force[WORDS_MAX], *only[WORDS_MAX];
    scenario__request_id(sc, &id);
    r.request = &id;
    r.app = app_named(sc, w[1]);
    r.tenant = r.app->tenant;
    r.remove_orphans = true;
    r.force_recreate = force;
    r.only = only;
    for (size_t i = 2; i < n; i++) {
        if (str_starts(w[i], "force=")) force[r.n_force_recreate++] = w[i] + 6;
        if (str_starts(w[i], "again=")) force[r.n_force_recreate++] = w[i] + 6;
        r.only_failed |= str_starts(w[i], "again=");
        r.remove_orphans &= !str_eq(w[i], "orphans");
        r.skip_canary |= str_eq(w[i], "rollback");
        r.in_place |= str_eq(w[i], "in-place");
        r.renew_volumes |= str_eq(w[i], "renew");
        r.has_timeout |= str_eq(w[i], "now");
        r.app->remove_ended |= str_eq(w[i], "until-ended");
        r.start |= str_eq(w[i], "start");
        r.create |= str_eq(w[i], "create");
        r.app->ports_at_run |= str_eq(w[i], "ports-at-run");
        if (str_starts(w[i], "from=")) r.origin = w[i] + 5;
        if (str_starts(w[i], "tenant=")) r.tenant = r.app->tenant = w[i] + 7;
        if (str_starts(w[i], "only=")) only[r.n_only++] = w[i] + 5;
    }
    scenario__apply_one(sc, ORLOP__ENTRY__WHAT_APP_APPLY, &r);
    manifest_text_fini(&sc->manifest);
    manifest_text_init(&sc->manifest);
}

/* run APP SERVICE [rm]: the services collected so far, of which that one is the one-off. */
static void do_run(struct scenario *sc, const char **w, size_t n) {
    Orlop__AppRunRequest r = ORLOP__APP_RUN_REQUEST__INIT;
    Orlop__RequestId id;
    Orlop__OneOff of = ORLOP__ONE_OFF__INIT;
    char name[64], full[TENANT_FULL_MAX];
    scenario__request_id(sc, &id);
    r.request = &id;
    r.app = app_named(sc, w[1]);
    tenant_beside(w[1], w[2], full);
    r.service = full;
    of.service = w[2];
    of.remove = n > 3;
    snprintf(name, sizeof name, "%s-%s", r.app->name, w[2]);
    for (size_t i = 0; i < r.app->n_services; i++) {
        if (!str_eq(r.app->services[i]->name, w[2])) continue;
        r.app->services[i]->oneoff = &of;
        r.app->services[i]->container_name = name;
    }
    struct err why = {0};
    if (!sc->asks && apply_admits_run(&sc->s, &r, &why) < 0)
        buf_printf(sc->out, "  not admitted: %s\n", why.text);
    else
        scenario__apply_one(sc, ORLOP__ENTRY__WHAT_APP_RUN, &r);
    manifest_text_fini(&sc->manifest);
    manifest_text_init(&sc->manifest);
}

static void do_scale(struct scenario *sc, const char **w, size_t n) {
    Orlop__AppScaleRequest r = ORLOP__APP_SCALE_REQUEST__INIT;
    Orlop__RequestId id;
    Orlop__ScaleTo to[WORDS_MAX], *list[WORDS_MAX];
    scenario__request_id(sc, &id);
    r.request = &id;
    r.app = w[1];
    r.services = list;
    for (size_t i = 2; i < n; i++) {
        Orlop__ScaleTo *t = &to[r.n_services];
        char *value = strchr(w[i], '=');
        ensure(value);
        *value++ = '\0';
        orlop__scale_to__init(t);
        t->service = w[i];
        ensure(str_to_u32(value, UINT32_MAX, &t->replicas) == 0);
        list[r.n_services++] = t;
    }
    scenario__apply_one(sc, ORLOP__ENTRY__WHAT_APP_SCALE, &r);
}

static void do_restart(struct scenario *sc, const char **w, size_t n) {
    Orlop__AppRestartRequest r = ORLOP__APP_RESTART_REQUEST__INIT;
    Orlop__RequestId id;
    scenario__request_id(sc, &id);
    r.request = &id;
    r.app = w[1];
    r.services = w + 2;
    r.n_services = n - 2;
    scenario__apply_one(sc, ORLOP__ENTRY__WHAT_APP_RESTART, &r);
}

static const char *const verbs[] = {
    "?",    "stop",  "start",   "again", /* `restart` is a request of its own */
    "kill", "pause", "unpause", "rm",    "rename"};

static Orlop__LifeVerb verb_of(const char *word) {
    for (size_t i = 1; i < array_len(verbs); i++)
        if (str_eq(verbs[i], word)) return (Orlop__LifeVerb) i;
    return ORLOP__LIFE_VERB__LIFE_UNSET;
}

/* VERB APP [NAME...] [timeout=MS] [signal=N] [to=NAME] */
static void do_life(struct scenario *sc, const char **w, size_t n) {
    Orlop__AppLifeRequest r = ORLOP__APP_LIFE_REQUEST__INIT;
    Orlop__RequestId id;
    const char *names[WORDS_MAX];
    uint32_t v = 0;
    scenario__request_id(sc, &id);
    r.request = &id;
    r.verb = verb_of(w[0]);
    r.app = w[1];
    r.names = names;
    for (size_t i = 2; i < n; i++) {
        if (str_starts(w[i], "timeout=")) {
            r.has_timeout = true;
            ensure(str_to_u32(w[i] + 8, UINT32_MAX, &v) == 0);
            r.timeout_ms = v;
        } else if (str_starts(w[i], "signal=")) {
            ensure(str_to_u32(w[i] + 7, 64, &v) == 0);
            r.signal = (int32_t) v;
        } else if (str_starts(w[i], "to=")) {
            r.to = w[i] + 3;
        } else if (str_eq(w[i], "--no-deps")) {
            r.no_deps = true;
        } else {
            names[r.n_names++] = w[i];
        }
    }
    scenario__apply_one(sc, ORLOP__ENTRY__WHAT_APP_LIFE, &r);
}

static void do_remove(struct scenario *sc, const char **w, size_t n) {
    Orlop__AppRemoveRequest r = ORLOP__APP_REMOVE_REQUEST__INIT;
    Orlop__RequestId id;
    scenario__request_id(sc, &id);
    r.request = &id;
    r.app = w[1];
    r.volumes = n > 2 && str_eq(w[2], "volumes");
    r.leave_networks = n > 2 && str_eq(w[2], "leave");
    scenario__apply_one(sc, ORLOP__ENTRY__WHAT_APP_REMOVE, &r);
}

/* A container that has never run gets files. */
static void do_place(struct scenario *sc, const char **w) {
    Orlop__EntryTaskPlace e = ORLOP__ENTRY_TASK_PLACE__INIT;
    const struct task *t = scenario__task(sc, w[1]);
    ensure(t);
    e.task = t->id;
    e.node = w[2];
    scenario__apply_one(sc, ORLOP__ENTRY__WHAT_TASK_PLACE, &e);
}

static void show_tasks(const struct state *s, struct buf *out) {
    static const char *const wants[] = {"", "run", "drain", "stop"};
    void *value;
    for (size_t i = 0; map_next(&s->tasks, &i, NULL, &value);) {
        const struct task *t = value;
        char name[STATE_NAME_MAX];
        buf_printf(out, "  %s %s r%lu %s%s%s%s\n", t->id, state_task_name(t, name),
                   (unsigned long) t->spec->revision, gate_state_name(t->status.state),
                   t->want == ORLOP__WANT__WANT_RUN ? "" : " want ",
                   t->want == ORLOP__WANT__WANT_RUN ? "" : wants[t->want],
                   rule_current(t) ? "" : " outdated");
    }
}

static void do_backup(struct scenario *sc) {
    mem_free(sc->backup);
    ensure(state_encode(&sc->s, &sc->backup, &sc->backup_len) == 0);
}

static void do_restore(struct scenario *sc) {
    Orlop__EntryRestore e = ORLOP__ENTRY_RESTORE__INIT;
    e.snapshot = (ProtobufCBinaryData){sc->backup_len, sc->backup};
    scenario__apply_one(sc, ORLOP__ENTRY__WHAT_RESTORE, &e);
}

static void do_ps(struct scenario *sc) {
    show_tasks(&sc->s, sc->out);
}

/* What the next manifest would make of APP; the state stays as it is. */
static void do_foresee(struct scenario *sc, const char *app) {
    Orlop__AppApplyRequest r = ORLOP__APP_APPLY_REQUEST__INIT;
    Orlop__Entry e = ORLOP__ENTRY__INIT;
    Orlop__RequestId id;
    struct state copy;
    struct err why = {0};
    scenario__request_id(sc, &id);
    r.request = &id;
    r.app = app_named(sc, app);
    r.tenant = r.app->tenant;
    r.remove_orphans = r.start = true;
    e.what_case = ORLOP__ENTRY__WHAT_APP_APPLY;
    e.app_apply = &r;
    uint8_t *before = NULL, *after = NULL;
    size_t n_before, n_after;
    ensure(state_encode(&sc->s, &before, &n_before) == 0);
    if (predict_write_on_copy(&sc->s, sc->now_ms, &e, &copy, &why) == 0 &&
        predict_outcome(&copy, &e, app, &why) == 0)
        show_tasks(&copy, sc->out);
    else
        buf_printf(sc->out, "  refused: %s\n", why.text);
    ensure(state_encode(&sc->s, &after, &n_after) == 0);
    ensure(n_before == n_after && memcmp(before, after, n_after) == 0);
    mem_free(before);
    mem_free(after);
    state_fini(&copy);
    manifest_text_fini(&sc->manifest);
    manifest_text_init(&sc->manifest);
}

static void do_volumes(struct scenario *sc) {
    list_each (it, &sc->s.volumes_gone)
        buf_printf(sc->out, "  %s\n", list_entry(it, struct tomb, link)->name);
}

/* Every task does what is wanted of it; one-shots (services named migrate) complete. */
static bool do_obey(struct scenario *sc) {
    static char lines[256][160]; /* images named bad do not start */
    size_t n = 0;
    void *value;
    scenario__commit(sc);
    for (size_t i = 0; n < 256 && map_next(&sc->s.tasks, &i, NULL, &value);) {
        const struct task *t = value;
        if (!t->node || !t->holds || !t->node->up) continue;
        bool stop = t->want == ORLOP__WANT__WANT_STOP ||
                    t->status.state == ORLOP__TASK_STATE__STOPPING; /* there is no way back */
        bool runs = !str_eq(t->service->name, "migrate") &&
                    t->status.state == ORLOP__TASK_STATE__RUNNING &&
                    t->status.health == ORLOP__HEALTH__HEALTH_HEALTHY;
        if (!stop && runs && !rule_final(t)) continue;
        snprintf(lines[n++], sizeof lines[0], "say %s %s", t->id,
                 stop || rule_final(t)                   ? "shutdown gone"
                 : str_starts(t->def->def->image, "bad") ? "failed exit=1 gone"
                 : str_eq(t->service->name, "migrate")   ? "complete exit=0 gone"
                                                         : "running healthy");
    }
    for (size_t i = 0; i < n; i++) {
        const char *words[WORDS_MAX];
        size_t count = split(lines[i], words);
        if (state_task(&sc->s, words[1])) scenario__say(sc, words, count);
    }
    return scenario__save_removed(sc) || n > 0;
}

static bool do_plan(struct scenario *sc);

/* Nodes are up, everybody obeys, time passes: at the end all that is wanted is there. */
static void do_rest(struct scenario *sc) {
    void *node;
    sc->acks = true;
    for (size_t i = 0; map_next(&sc->s.nodes, &i, NULL, &node);) {
        const struct node *n = node;
        char active[] = "active";
        const char *words[] = {NULL, n->name, active};
        if (!n->up) scenario__up(sc, n->name);
        if (n->mode) scenario__mode(sc, words);
    }
    bool busy = true;
    for (int round = 0; busy; round++) {
        ensure(round < 500); /* creations are bounded */
        busy = do_plan(sc);
        busy |= do_obey(sc);
        if (!busy) sc->now_ms += 70000; /* back-off, rest */
        if (!busy) busy = do_plan(sc);
    }
    struct err why = {0};
    if (invariants_at_rest(&sc->s, &why) == 0) return;
    do_ps(sc);
    fprintf(stderr, "%s\nnot at rest: %s\n", buf_str(sc->out), why.text);
    abort();
}

/* --- planning -------------------------------------------------------------------------------- */

/* Continues from a state that an older release has stored. */
static void do_stored(struct scenario *sc, const char *name) {
    auto_free char *path = mem_printf(SCENARIO_DIR "/stored/%s.snapshot", name), *data = NULL;
    size_t len;
    ensure(path && fd_read_file(AT_FDCWD, path, 1 << 20, &data, &len) == 0);

    state_fini(&sc->s);
    ensure(state_decode(&sc->s, (const uint8_t *) data, len, NULL) == 0);
    state_observe(&sc->s, observe, sc);
    sc->idx = sc->requests = sc->s.applied_idx; /* each request had an entry */
    sc->now_ms = sc->s.now_ms;
}

static void do_upgrade(struct scenario *sc) {
    struct plan p;
    plan_init(&p, &sc->s, sc->now_ms, UINT64_MAX);
    plan_state_version(&p);
    scenario__apply(sc, p.entries, p.n);
    plan_fini(&p);
}

static bool do_plan(struct scenario *sc) {
    struct plan p;
    void *a;
    plan_init(&p, &sc->s, sc->now_ms, sc->acks ? UINT64_MAX : sc->frozen_ack);
    for (size_t i = 0; map_next(&sc->s.apps, &i, NULL, &a);) ensure(plan_app(&p, a) == 0);
    bool any = p.n > 0;
    if (any) scenario__apply(sc, p.entries, p.n);
    plan_fini(&p);
    return any;
}

static void do_settle(struct scenario *sc) {
    int rounds = 0;
    while (do_plan(sc)) /* a quiet state is reached */
        if (++rounds == 100) {
            const char *all = buf_str(sc->out);
            size_t len = strlen(all);
            fprintf(stderr, "%s\nthe planner does not come to rest\n",
                    all + (len > 9000 ? len - 9000 : 0));
            abort();
        }
}

static void do_why(struct scenario *sc, const char *name) {
    struct task *t = state_task_named(&sc->s, name);
    ensure(t);
    struct err why = {0};
    if (plan_waiting(&sc->s, t, UINT64_MAX, &why) < 0)
        buf_printf(sc->out, "  %s\n", why.text);
    else
        buf_puts(sc->out, "  nothing is in the way\n");
}

/* As `orlop up` and `orlop restart` follow it. */
static void do_status(struct scenario *sc, const char **w) {
    struct describe d = {.s = &sc->s, .acked_idx = UINT64_MAX, .now_ms = sc->now_ms};
    arena_init(&d.arena, DESCRIBE_BUDGET_BYTES);
    const struct service *svc = state_service(&sc->s, w[1], w[2]);
    const Orlop__ServiceStatus *st = svc ? describe_service(&d, svc, false) : NULL;
    ensure(st);
    buf_printf(sc->out, "  %s, %u of %u ready%s%s\n",
               st->failed    ? "failed"
               : st->settled ? "settled"
                             : "under way",
               st->ready, st->replicas, *st->detail ? ": " : "", st->detail);
    arena_fini(&d.arena);
}

static void do_blockers(struct scenario *sc, const char **w) {
    struct describe d = {.s = &sc->s, .acked_idx = UINT64_MAX, .now_ms = sc->now_ms};
    struct blockers b = {.d = &d};
    const struct app *a = state_app(&sc->s, w[1]);
    const char *name;
    void *svc;
    ensure(a);
    arena_init(&d.arena, DESCRIBE_BUDGET_BYTES);
    buf_printf(sc->out, "  %s\n", describe_app_state(&d, a));
    for (size_t i = 0; map_next(&a->services, &i, &name, &svc);) {
        const char *text = blocker_of_service(&b, svc, describe_service(&d, svc, false));
        if (*text) buf_printf(sc->out, "  %s: %s\n", name, text);
    }
    blockers_fini(&b);
    arena_fini(&d.arena);
}

/* All that `ps` and `why` tell; it is not shown. */
static void do_look(struct scenario *sc) {
    struct describe d = {.s = &sc->s, .acked_idx = UINT64_MAX, .now_ms = sc->now_ms};
    arena_init(&d.arena, DESCRIBE_BUDGET_BYTES);
    list_each (it, &sc->s.services_changed)
        ensure(describe_service(&d, list_entry(it, struct service, changed), true));
    arena_fini(&d.arena);
}

static void do_mean(struct scenario *sc, const char **w) {
    const char *app = str_eq(w[1], "-") ? "" : w[1];
    struct err why = {0};
    void *value;
    if (names_check(&sc->s, app, w[2], &why) < 0) buf_printf(sc->out, "  %s\n", why.text);
    struct names names;
    ensure(names_init(&names, &w[2], 1) == 0);
    for (size_t i = 0; map_next(&sc->s.tasks, &i, NULL, &value);)
        if (names_match(&sc->s, app, &names, value))
            buf_printf(sc->out, "  %s\n", ((const struct task *) value)->id);
    names_fini(&names);
}

static void do_time(struct scenario *sc, const char *by) {
    uint32_t ms = 0;
    ensure(*by == '+' && str_to_u32(by + 1, UINT32_MAX, &ms) == 0);
    sc->now_ms += ms;
}

static bool command_of_nodes(struct scenario *sc, const char **w, size_t n) {
    const char *c = w[0];
    if (str_eq(c, "node"))
        scenario__node(sc, w, n, 1);
    else if (str_eq(c, "wipe"))
        scenario__node(sc, w, n, 2);
    else if (str_eq(c, "found") || str_eq(c, "give-up") || str_eq(c, "missing") ||
             str_eq(c, "returned"))
        scenario__volume(sc, w, n);
    else if (str_eq(c, "data-rm"))
        scenario__data_rm(sc, w);
    else if (str_eq(c, "sync"))
        scenario__sync(sc, w, n);
    else if (str_eq(c, "label"))
        scenario__label(sc, w);
    else if (str_eq(c, "mode"))
        scenario__mode(sc, w);
    else if (str_eq(c, "placement"))
        scenario__placement(sc, w, n);
    else if (str_eq(c, "away"))
        scenario__rm(sc, w, n);
    else if (str_eq(c, "rebalance"))
        scenario__rebalance(sc, n > 1);
    else if (str_eq(c, "view"))
        scenario__view(sc, w, n);
    else if (str_eq(c, "updates"))
        scenario__updates(sc);
    else if (str_eq(c, "down"))
        scenario__down(sc, w);
    else if (str_eq(c, "up"))
        scenario__up(sc, w[1]);
    else if (str_eq(c, "say"))
        scenario__say(sc, w, n);
    else
        return false;
    return true;
}

static void command(struct scenario *sc, const char **w, size_t n) {
    const char *c = w[0];
    if (command_of_nodes(sc, w, n)) return;
    if (scenario__snapshot(sc, w, n) || scenario__standby(sc, w, n)) return;
    if (scenario__periodic(sc, w, n) || scenario__who(sc, w, n) || scenario__owned(sc, w, n))
        return;
    if (str_eq(c, "service") || str_eq(c, "network") || str_eq(c, "volume"))
        manifest_text_add(&sc->manifest, w, n);
    else if (str_eq(c, "apply"))
        do_apply(sc, w, n);
    else if (str_eq(c, "foresee"))
        do_foresee(sc, w[1]);
    else if (str_eq(c, "run"))
        do_run(sc, w, n);
    else if (str_eq(c, "scale"))
        do_scale(sc, w, n);
    else if (verb_of(c))
        do_life(sc, w, n);
    else if (str_eq(c, "restart"))
        do_restart(sc, w, n);
    else if (str_eq(c, "remove"))
        do_remove(sc, w, n);
    else if (str_eq(c, "follow"))
        scenario__follow(sc);
    else if (str_eq(c, "asks"))
        sc->asks = true;
    else if (str_eq(c, "look"))
        do_look(sc);
    else if (str_eq(c, "place"))
        do_place(sc, w);
    else if (str_eq(c, "plan"))
        (void) do_plan(sc);
    else if (str_eq(c, "obey"))
        (void) do_obey(sc);
    else if (str_eq(c, "backup"))
        do_backup(sc);
    else if (str_eq(c, "restore"))
        do_restore(sc);
    else if (str_eq(c, "rest"))
        do_rest(sc);
    else if (str_eq(c, "maybe")) {
        if (scenario__task(sc, w[1]) && scenario__task(sc, w[1])->node) scenario__say(sc, w, n);
    } else if (str_eq(c, "settle"))
        do_settle(sc);
    else if (str_eq(c, "time"))
        do_time(sc, w[1]);
    else if (str_eq(c, "why"))
        do_why(sc, w[1]);
    else if (str_eq(c, "mean"))
        do_mean(sc, w);
    else if (str_eq(c, "status"))
        do_status(sc, w);
    else if (str_eq(c, "blockers"))
        do_blockers(sc, w);
    else if (str_eq(c, "ps"))
        do_ps(sc);
    else if (str_eq(c, "volumes"))
        do_volumes(sc);
    else if (str_eq(c, "stored"))
        do_stored(sc, w[1]);
    else if (str_eq(c, "upgrade"))
        do_upgrade(sc);
    else if (str_eq(c, "rules"))
        ensure(str_to_u32(w[1], STATE_VERSION_NEWEST, &sc->s.rules) == 0);
    else if (str_eq(c, "acks")) {
        sc->acks = str_eq(w[1], "on");
        sc->frozen_ack = sc->s.applied_idx;
    } else {
        fprintf(stderr, "scenario: %s?\n", c);
        abort();
    }
}

struct task *scenario__task(const struct scenario *sc, const char *name) {
    struct task *t = state_task_named(&sc->s, name);
    return t ? t : state_task(&sc->s, name);
}

/* LINE with the id of a task in the place of %N, into RET. False: there is no task. */
static bool name_task(const struct state *s, const char *line, char ret[static LINE_MAX]) {
    const char *at = strchr(line, '%');
    char *rest;
    void *t = NULL;
    snprintf(ret, LINE_MAX, "%s", line);
    if (!at || !map_len(&s->tasks)) return !at;
    size_t nth = strtoul(at + 1, &rest, 10) % map_len(&s->tasks);
    for (size_t i = 0; map_next(&s->tasks, &i, NULL, &t) && nth;) nth--;
    snprintf(ret, LINE_MAX, "%.*s%s%s", (int) (at - line), line, ((struct task *) t)->id, rest);
    return true;
}

void scenario__lines(struct scenario *sc, const char *input) {
    auto_free char *copy = mem_strdup(input);
    char *save;
    for (char *l = strtok_r(copy, "\n", &save); l; l = strtok_r(NULL, "\n", &save)) {
        const char *words[WORDS_MAX];
        char line[LINE_MAX];
        if (*l == '#') buf_printf(sc->out, "%s\n", l);
        if (!str_starts(l, "$ ") || !name_task(&sc->s, l, line)) continue;
        buf_printf(sc->out, "%s\n", line);
        size_t n = split(line + 2, words);
        sc->late = n && str_eq(words[0], "late");
        if (n) command(sc, words + sc->late, n - sc->late);
        sc->late = false;
        if (!sc->skip_invariants) scenario__push_views(sc);
    }
}

void scenario__init(struct scenario *sc, struct buf *out) {
    sc->out = out;
    sc->acks = true;
    sc->now_ms = 1000000;
    state_init(&sc->s);
    state_observe(&sc->s, observe, sc);
    manifest_text_init(&sc->manifest);
    Orlop__EntryIncarnation inc = ORLOP__ENTRY_INCARNATION__INIT;
    inc.inc = 1;
    scenario__apply_one(sc, ORLOP__ENTRY__WHAT_INCARNATION, &inc);
    sc->s.rules = STATE_VERSION_NEWEST;
}

void scenario__fini(struct scenario *sc) {
    scenario__commit(sc);
    scenario__unfollow(sc);
    scenario__close_sessions(sc);
    mem_free(sc->backup);
    map_fini(&sc->most_tasks);
    samples_fini(&sc->figures);
    manifest_text_fini(&sc->manifest);
    state_fini(&sc->s);
}

void scenario_run(const char *input, struct buf *out) {
    auto_free struct scenario *sc = mem_zalloc(sizeof *sc); /* large */
    ensure(sc);
    scenario__init(sc, out);
    scenario__lines(sc, input);
    scenario__fini(sc);
}

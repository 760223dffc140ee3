// SPDX-License-Identifier: Apache-2.0
#include "describe.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/memory_shortage.h"
#include "proto/model/tenant.h"
#include "redact.h"
#include "scheduler/core/feature.h"
#include "scheduler/core/task_report.h"
#include "scheduler/plan/gate.h"
#include "scheduler/plan/plan.h"
#include "scheduler/session/agents.h"
#include "scheduler/state/apps/job_state.h"
#include "scheduler/state/apps/leftovers.h"
#include "scheduler/state/data/data_inventory.h"
#include "scheduler/state/data/data_unsaved.h"
#include "scheduler/state/network/net_ipv6.h"
#include "scheduler/state/reach.h"
#include "scheduler/state/release/canary.h"
#include "scheduler/state/release/release.h"
#include "scheduler/state/release/rules_update.h"
#include "scheduler/state/release/trial.h"
#include "scheduler/state/release/update.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/slots.h"
#include "scheduler/state/tables.h"

/* So often in a row, and it is told as failed, though it is tried again. */
enum { TRIES_HOPELESS = 2 };

char *describe_printf(struct describe *d, const char *fmt, ...) {
    char text[1024];
    va_list ap;
    va_start(ap, fmt);
    vsnprintf(text, sizeof text, fmt, ap);
    va_end(ap);
    return arena_strdup(&d->arena, text);
}

void describe_init(struct describe *d, struct sched *s) {
    *d = (struct describe){.s = &s->state,
                           .sched = s->cluster ? s : NULL, /* the simulator has no cluster */
                           .agents = s->agents,
                           .acked_idx = agents_acked_idx(s->agents),
                           .now_ms = sched_now_ms(s)};
    arena_init(&d->arena, DESCRIBE_BUDGET_BYTES);
}

bool describe_is_gated(const struct describe *d, const struct service *svc) {
    return !d->last_good && update_is_blocked(svc);
}

/* --- a task ---------------------------------------------------------------------------------- */

static void trouble_of_end(const struct task *t, struct err *ret) {
    const struct task_status *st = &t->status;
    const char *state = gate_state_name(st->state);
    if (st->oom && st->state != ORLOP__TASK_STATE__COMPLETE &&
        !strstr(st->reason, MEMORY_SHORTAGE_REASON))
        err_say(ret, -EINVAL, "%s: killed because it exceeded its memory limit", state);
    else if (*st->reason)
        err_say(ret, -EINVAL, "%s: %s", state, st->reason);
    else if (t->more->signal)
        err_say(ret, -EINVAL, "%s: killed by signal %d", state, t->more->signal);
    else if (st->exit_known)
        err_say(ret, -EINVAL, "%s: exit code %d", state, st->exit_code);
    else
        err_say(ret, -EINVAL, "%s: exit code unknown", state);
}

static int waiting_behind_gate(struct describe *d, const struct task *t) {
    if (describe_may_search(t, &d->search_steps))
        return plan_waiting_behind_gate(d->s, t, d->acked_idx, &d->waiting);
    return err_say(&d->waiting, -EAGAIN, "waiting for a node; see `orlop why %s`",
                   jobs_service_name(t->service));
}

/* Asking once for each spec: ten thousand pending replicas wait for the same. */
static void waiting_of(struct describe *d, const struct task *t, struct err *ret) {
    if (d->waiting_def != t->def || t->more->preemption) {
        d->waiting = (struct err){0};
        enum gate g = d->open_def == t->def
                          ? GATE_OPEN
                          : gate_check_with(&d->gates, d->s, t->service, t->def, &d->waiting);
        if (g == GATE_OPEN) d->open_def = t->def;
        int r = g == GATE_OPEN ? waiting_behind_gate(d, t) : -EAGAIN;
        if (r == -ENOMEM) err_set(&d->waiting, r, "look");
        d->waiting_def = r == -EBUSY || r == -ENODATA ? NULL : t->def; /* of this slot alone */
    }
    *ret = d->waiting;
}

/* Why it is not elsewhere yet. */
static void trouble_of_node(struct describe *d, const struct task *t, struct err *ret) {
    char what[LOCALITY_TEXT_MAX];
    struct err why = {0};
    if (t->node->returning_idx)
        err_say(ret, -EHOSTDOWN, "its node %s is reconnecting", t->node->name);
    else if (map_len(&d->s->nodes) > 1 && !spec_is_global(t->def) && data_pins_task(t, what))
        err_say(ret, -EHOSTDOWN, "its node %s is down, and %s is there", t->node->name, what);
    else if (map_len(&d->s->nodes) > 1 && describe_may_search(t, &d->search_steps) &&
             plan_moves_to(d->s, t, &why) < 0 && why.code)
        err_say(ret, -EHOSTDOWN, "its node %s is down, and no other node can run it: %s",
                t->node->name, why.text);
    else
        err_say(ret, -EHOSTDOWN, "its node %s is down", t->node->name);
}

void describe_trouble(struct describe *d, const struct task *t, struct err *ret) {
    const struct task_status *st = &t->status;
    char restarts[TASK_REPORT_TEXT_MAX];
    *ret = (struct err){0};
    if (task_report_service_exited(t))
        err_say(ret, -ENODATA, "exited with code 0 and is no longer running");
    if (st->state == ORLOP__TASK_STATE__COMPLETE) return;
    if (rule_final(t)) {
        trouble_of_end(t, ret);
    } else if (st->state == ORLOP__TASK_STATE__PENDING) {
        waiting_of(d, t, ret);
    } else if (t->node && !t->node->up) {
        trouble_of_node(d, t, ret);
    } else if (t->node && task_report_predates_restore(t)) {
        err_say(ret, -EAGAIN, "its node %s has not reported since the restore", t->node->name);
    } else if (rule_paused(t)) {
        err_say(ret, -EAGAIN, "it is paused; resume it with `orlop unpause %s`", t->service->name);
    } else if (st->state == ORLOP__TASK_STATE__RUNNING) {
        if (st->health == ORLOP__HEALTH__HEALTH_UNHEALTHY)
            err_say(ret, -EINVAL, "its health check fails%s%s", *t->more->health_output ? ": " : "",
                    t->more->health_output);
        else if (st->health == ORLOP__HEALTH__HEALTH_STARTING)
            err_say(ret, -EAGAIN, "its health check has not succeeded yet%s%s",
                    *t->more->health_output ? ": " : "", t->more->health_output);
        else if (*st->reason) /* out of memory, a log that does not reach its server */
            err_say(ret, st->oom ? -ENOMEM : -EAGAIN, "%s", st->reason);
        else if (task_report_crash_loop(t, d->now_ms) &&
                 task_report_restarts(t, d->now_ms, restarts))
            err_say(ret, -EAGAIN, "%s", restarts);
    } else {
        err_say(ret, -EAGAIN, "%s%s%s", gate_state_name(st->state), *st->reason ? ": " : "",
                st->reason);
    }
}

static const char *command_of(struct describe *d, const struct task *t) {
    const Orlop__Service *def = t->def->def;
    char entry[256], rest[256];
    if (*t->status.command) return t->status.command;
    str_join(def->entrypoint, def->n_entrypoint, entry, sizeof entry);
    str_join(def->command, def->n_command, rest, sizeof rest);
    const char *both[] = {entry, rest};
    size_t from = *entry ? 0 : 1, n = (*entry != 0) + (size_t) (*rest != 0);
    char text[256];
    str_join(both + from, n, text, sizeof text);
    return arena_strdup(&d->arena, text);
}

static void numbers(Orlop__TaskInfo *out, const struct task *t) {
    out->slot = t->slot;
    out->revision = t->spec->revision;
    out->want = t->want;
    out->created_unix_ms = t->created_ms;
    out->ports = t->def->def->ports;
    out->n_ports = t->def->def->n_ports;
    out->labels = t->def->def->labels;
    out->n_labels = t->def->def->n_labels;
    out->service_labels = t->def->def->service_labels;
    out->n_service_labels = t->def->def->n_service_labels;
}

static bool is_newest(const struct state *s, const struct task *t) {
    return rule_container(s, t->service, t->slot) == t;
}

/* Its node has told the command, too. */
static Orlop__TaskStatus *status_of(struct describe *d, const struct task *t) {
    Orlop__TaskStatus *m = task_status_to_message(t, &d->arena);
    if (!m || !d->without_values || !*m->command) return m;
    m->command = redact_command(&d->arena, m->command);
    return m->command ? m : NULL;
}

/* On the wire, at least. */
static size_t bytes_of_labels(Orlop__KeyValue *const *v, size_t n) {
    size_t bytes = 2 * n;
    for (size_t i = 0; i < n; i++) bytes += strlen(v[i]->key) + strlen(v[i]->value);
    return bytes;
}

static Orlop__TaskInfo__Removal removal_of(const struct task *t) {
    if (unsaved_data_kinds_of_task(t, true)) return ORLOP__TASK_INFO__REMOVAL__SAVED;
    if (!unsaved_would_be_lost(t)) return ORLOP__TASK_INFO__REMOVAL__NO_DATA;
    return t->service->oneoff ? ORLOP__TASK_INFO__REMOVAL__DELETED_ONE_OFF
                              : ORLOP__TASK_INFO__REMOVAL__DELETED_OLDER;
}

Orlop__TaskInfo *describe_task(struct describe *d, const struct task *t) {
    const Orlop__Service *def = t->def->def;
    size_t bytes = bytes_of_labels(def->labels, def->n_labels) +
                   bytes_of_labels(def->service_labels, def->n_service_labels) + 2 * def->n_ports;
    Orlop__TaskInfo *out = pb_new(&d->arena, task_info);
    if (!out || !describe_repeats(d, bytes)) return NULL;
    char name[STATE_NAME_MAX], container[STATE_CONTAINER_MAX];
    out->addresses = net_ipv6_task_addresses(d->s, t, &d->arena);
    out->n_addresses = t->holds ? t->n_addresses : 0;
    out->container = arena_strdup(&d->arena, task_container(t, container));
    out->name = arena_strdup(&d->arena, state_task_name(t, name));
    out->command = command_of(d, t);
    if (d->without_values && out->command) out->command = redact_command(&d->arena, out->command);
    if (!out->addresses || !out->container || !out->name || !out->command) return NULL;
    out->task = t->id;
    out->app = tenant_bare(t->service->app->name);
    out->service = t->service->name;
    out->oneoff = t->def->def->oneoff != NULL;
    if (out->oneoff) out->service = t->def->def->oneoff->service;
    if (out->oneoff) out->run = t->def->def->oneoff->run;
    if (t->node) out->node = t->node->name;
    out->status = status_of(d, t);
    if (!out->status) return NULL;
    out->image = t->def->def->image;
    out->image_digest = t->def->def->image_digest;
    out->newest = is_newest(d->s, t) && !t->forget;
    out->stopped = out->newest && slots_has(&t->service->resting, t->slot);
    out->leftover = leftovers_may_forget(t) && !t->node->returning_idx;
    out->removal = removal_of(t);
    out->paused = rule_paused(t) && t->status.paused;
    out->pausing = rule_paused(t) && !t->status.paused;
    char unknown[TASK_REPORT_TEXT_MAX];
    if (task_report_state_unknown(t, d->now_ms, unknown))
        out->unknown = arena_strdup(&d->arena, unknown);
    out->role = task_report_role_in_update(t);
    if (!out->unknown) return NULL;
    numbers(out, t);
    out->current = rule_current(t) && !describe_is_gated(d, t->service);
    if (t->status.state != ORLOP__TASK_STATE__PENDING) return out;
    struct err why;
    describe_trouble(d, t, &why);
    out->waiting = arena_strdup(&d->arena, why.text);
    return out->waiting ? out : NULL;
}

/* --- a service ------------------------------------------------------------------------------- */

struct census {
    uint32_t running, ready, ended, outdated, older_ready, restarts, under_way;
    const struct task *troubled; /* the one whose trouble says most */
    const struct task *silent;   /* one that does not listen yet on what is published */
    const struct task *isolated; /* a replacement behind a blocked link */
    bool hopeless, blocked, unplaced;
    struct slots served;
};

/* Its slot is not wanted now, though it may not have been told yet. */
static bool is_surplus(const struct task *t) {
    return !rule_wants(t->service, t->slot);
}

/* The next plan ends or replaces it, and a command's answer may come before that plan: its trouble is past. */
static bool is_given_up(const struct task *t) {
    return is_surplus(t) ||
           (!rule_current(t) && !canary_keeps_old_replica(t) && (!t->node || rule_final(t)));
}

static bool hopeless(const struct task *t, int64_t now_ms) {
    if (!rule_current(t) || is_surplus(t) || t->want != ORLOP__WANT__WANT_RUN) return false;
    if (t->status.state == ORLOP__TASK_STATE__COMPLETE) /* the one before it serves, and stays */
        return task_report_service_exited(t) && rule_beside(t->service, t->slot, t);
    /* Its release may still be accepted. */
    if (!rule_final(t) && t->service->trial == TRIAL_MIGRATION) return trial_restarts_endlessly(t);
    if (!rule_final(t))
        return (t->status.health == ORLOP__HEALTH__HEALTH_UNHEALTHY &&
                !update_is_disturbed(t, now_ms, NULL)) ||
               task_report_crash_loop(t, now_ms) || update_never_listened(t, now_ms);
    return !rule_replaceable(t) || t->tries >= TRIES_HOPELESS;
}

static void count(struct census *c, const struct describe *d, const struct task *t) {
    if (release_migration_rerun_failed(t) && !t->newer && !is_surplus(t)) {
        c->ended += slots_add(&c->served, t->slot);
        return;
    }
    const struct task_status *st = &t->status;
    bool newest = is_newest(d->s, t), loops = task_report_crash_loop(t, d->now_ms);
    bool known = !task_report_predates_restore(t), ready = known && !loops && rule_ready(t);
    if (st->state == ORLOP__TASK_STATE__RUNNING && t->node && t->node->up && known) c->running++;
    bool wanted =
        (rule_current(t) && !describe_is_gated(d, t->service)) || rule_is_kept_by_paused_update(t);
    bool ended = task_report_service_exited(t);
    bool counts = wanted && (newest || !rule_final(t)) && !is_surplus(t);
    if (counts && ended && t->want == ORLOP__WANT__WANT_RUN && slots_add(&c->served, t->slot))
        c->ended++;
    if (counts && !ended && ready && slots_add(&c->served, t->slot)) c->ready++;
    if (counts && rule_serving(t) && st->n_silent_ports &&
        !(c->silent && update_never_listened(c->silent, d->now_ms)))
        c->silent = t;
    if (counts && ready && reach_is_worse_than_predecessor(t, NULL)) c->isolated = t;
    if (wanted && newest) c->restarts += st->restarts;
    if (!wanted && !rule_out(t)) {
        c->outdated++;
        c->older_ready += known && rule_serving(t);
    }
    if (!rule_out(t) && (t->want != ORLOP__WANT__WANT_RUN || is_surplus(t))) c->under_way++;
    c->unplaced |= st->state == ORLOP__TASK_STATE__PENDING;
    bool last =
        rule_newest(d->s, t->service, t->slot) == t; /* also when the one before it goes on */
    bool fails = last && known && hopeless(t, d->now_ms);
    c->hopeless |= fails;
    if (last && !ready && t->want == ORLOP__WANT__WANT_RUN && !is_given_up(t) &&
        (!c->troubled || fails || st->health == ORLOP__HEALTH__HEALTH_UNHEALTHY))
        c->troubled = t;
}

char *describe_update(struct describe *d, const struct service *svc) {
    const struct update *u = &svc->update;
    const char *reason = u->reason ? u->reason : "it failed";
    char to[64] = "";
    if (u->good) snprintf(to, sizeof to, " revision %lu", (unsigned long) u->good->revision);
    if (release_keeps_for_logs(svc))
        return describe_printf(d, "the release that added it was rejected: %s", reason);
    if (u->phase == ORLOP__UPDATE_PHASE__UPDATE_ROLLING_BACK)
        return describe_printf(d, "its update failed and is rolling back to%s: %s", to, reason);
    if (u->phase == ORLOP__UPDATE_PHASE__UPDATE_ROLLED_BACK)
        return describe_printf(d, "its update failed and was rolled back to%s: %s", to, reason);
    if (u->phase == ORLOP__UPDATE_PHASE__UPDATE_PAUSED)
        return describe_printf(d, "its update failed: %s%s%s%s", reason,
                               u->good ? "; failed replicas reverted to" : "", to,
                               u->good ? "" : "; there is no working revision to revert to");
    return arena_strdup(&d->arena, "");
}

/* Seconds for which a new replica that runs is still watched, before the old one leaves; 0: none. */
static int64_t watched_s(const struct describe *d, const struct service *svc) {
    int64_t until = INT64_MAX;
    list_each (it, &svc->tasks) {
        const struct task *t = list_entry(it, struct task, service_link);
        if (rule_lives(t) && rule_current(t)) (void) update_is_stable(t, d->now_ms, &until);
    }
    return until == INT64_MAX ? 0 : (until - d->now_ms + 999) / 1000;
}

static void say_pace(const struct service *svc, unsigned outdated, struct err *why) {
    uint32_t most = update_config(svc)->parallelism;
    if (outdated == 1)
        err_say(why, -EAGAIN, "replacing 1 replica of an older revision");
    else if (most == 1)
        err_say(why, -EAGAIN, "replacing %u replicas of an older revision, one at a time",
                outdated);
    else
        err_say(why, -EAGAIN, "replacing %u replicas of an older revision, %u at a time", outdated,
                most && most < outdated ? most : outdated);
}

static const char *detail_of(struct describe *d, const struct service *svc, struct census *c) {
    struct err why = {0};
    char deaf[TASK_REPORT_TEXT_MAX];
    bool gated = describe_is_gated(d, svc);
    const struct spec_service *wanted = gated ? update_target(svc) : rule_wanted(svc);
    if (wanted && (gated || c->ready < rule_active(svc))) {
        bool asked = gated || c->unplaced || c->outdated; /* what has started waits for nobody */
        enum gate g = asked ? gate_check_with(&d->gates, d->s, svc, wanted, &why) : GATE_OPEN;
        if (g == GATE_NEVER) c->hopeless = c->blocked = true;
        if (g == GATE_OPEN && c->troubled) describe_trouble(d, c->troubled, &why);
        /* Between two attempts, the task's state does not show that it is in a crash loop. */
        if (g == GATE_OPEN && c->troubled &&
            c->troubled->status.state < ORLOP__TASK_STATE__RUNNING &&
            *c->troubled->more->last_end && task_report_crash_loop(c->troubled, d->now_ms) &&
            task_report_restarts(c->troubled, d->now_ms, deaf))
            err_say(&why, -EAGAIN, "%s", deaf);
        if (why.code == -ENOSPC && !gated && !update_is_under_way(svc))
            c->hopeless = true; /* until somebody makes room */
    }
    if (!why.code && svc->update.phase > ORLOP__UPDATE_PHASE__UPDATE_ROLLING)
        return describe_update(d, svc);
    if (!why.code && c->isolated && task_report_unreachable(c->isolated, d->now_ms, deaf))
        err_say(&why, -EAGAIN, "keeping the old container, because the new %s", deaf);
    if (!why.code && c->silent && update_never_listened(c->silent, d->now_ms))
        err_say(&why, -ETIMEDOUT, "the new container did not listen on port %u within %d s",
                c->silent->more->silent_ports[0], UPDATE_SILENT_MS / 1000);
    if (!why.code && c->silent && update_is_under_way(svc))
        err_say(&why, -EAGAIN, "%s", task_report_port_wait(c->silent, deaf));
    int64_t watched = !why.code && c->outdated && update_is_under_way(svc) ? watched_s(d, svc) : 0;
    if (watched > 1)
        err_say(&why, -EAGAIN, "monitoring a new replica for %lld s before stopping the old one",
                (long long) watched);
    if (!why.code && c->outdated) say_pace(svc, c->outdated, &why);
    if (!why.code && trial_decides(svc) && trial_has_passed(svc, d->now_ms))
        err_say(&why, -EAGAIN, "waits for the rest of its release");
    if (!why.code && c->ready && trial_is_monitoring(svc))
        err_say(&why, -EAGAIN, "%s",
                c->silent ? "nothing listens on its port yet"
                          : "monitoring the new service before accepting the release");
    return arena_strdup(&d->arena, why.text);
}

/* It runs, but. Of its replicas the first that is so: the others are as it is. */
static bool fill_notes(struct describe *d, const struct service *svc, Orlop__ServiceStatus *out) {
    char silent[TASK_REPORT_TEXT_MAX];
    out->notes =
        arena_alloc(&d->arena, (2 * out->n_ports + 2 + SCHED_FEATURES_MAX) * sizeof *out->notes);
    if (!out->notes) return false;
    list_each (it, &svc->tasks) {
        const struct task *t = list_entry(it, struct task, service_link);
        if (!rule_current(t) || !task_report_unreachable(t, d->now_ms, silent)) continue;
        out->notes[out->n_notes] = arena_strdup(&d->arena, silent);
        if (!out->notes[out->n_notes++]) return false;
        break;
    }
    const struct task *first = state_newest(svc, 1);
    if (first && release_migration_rerun_failed(first)) {
        out->notes[out->n_notes] = describe_printf(
            d,
            "it failed when repeated after a rollback, which is ignored because it had "
            "succeeded before; see `orlop logs %s`",
            svc->name);
        if (!out->notes[out->n_notes++]) return false;
    }
    feature_each (f, service_status) {
        if (f->service_status(d, svc, out) < 0) return false;
    }
    return describe_closed_ports(d, svc, out->notes, &out->n_notes) &&
           describe_taken_ports(d, svc, out->notes, &out->n_notes);
}

static bool fill_tasks(struct describe *d, const struct service *svc, Orlop__ServiceStatus *out) {
    size_t n = 0;
    list_each (it, &svc->tasks) n++;
    out->tasks = arena_alloc(&d->arena, (n + 1) * sizeof(void *));
    if (!out->tasks) return false;
    list_each (it, &svc->tasks) {
        Orlop__TaskInfo *info = describe_task(d, list_entry(it, struct task, service_link));
        if (!info) return false;
        out->tasks[out->n_tasks++] = info;
    }
    return true;
}

static bool fill_vips(struct describe *d, const struct service *svc, Orlop__ServiceStatus *out) {
    char quad[STR_IPV4_MAX];
    out->vips = arena_alloc(&d->arena, (svc->n_vips + 1) * sizeof *out->vips);
    for (size_t i = 0; out->vips && i < svc->n_vips; i++) {
        const struct network *n = state_network(d->s, svc->vips[i].network);
        if (!n || n->macvlan || !svc->vips[i].address) continue;
        Orlop__KeyValue *v = out->vips[out->n_vips++] = pb_new(&d->arena, key_value);
        if (!v) return false;
        v->key = n->name;
        v->value = arena_strdup(&d->arena, str_from_ipv4(svc->vips[i].address, quad));
        if (!v->value) return false;
    }
    return out->vips != NULL;
}

Orlop__ServiceStatus *describe_service(struct describe *d, const struct service *svc, bool tasks) {
    Orlop__ServiceStatus *out = pb_new(&d->arena, service_status);
    if (!out) return NULL;
    struct census c = {0};
    list_each (it, &svc->tasks) count(&c, d, list_entry(it, struct task, service_link));
    const struct spec_service *wanted = rule_wanted(svc);
    bool updating = (update_is_under_way(svc) && !trial_is_stopped(svc)) ||
                    describe_is_gated(d, svc) || trial_is_monitoring(svc);
    if (d->last_good && updating && trial_has_passed(svc, d->now_ms)) updating = false;
    if (updating) c.hopeless = false; /* the update decides what follows */
    out->service = svc->name;
    out->replicas = wanted && spec_is_global(wanted) ? rule_active(svc) : rule_replicas(svc);
    out->running = c.running;
    out->ready = c.ready;
    out->outdated = c.outdated;
    out->older_ready = c.older_ready;
    out->ended = c.ended;
    out->silent = c.silent != NULL;
    out->restarts = c.restarts;
    out->detail = detail_of(d, svc, &c);
    const bool is_rejected_migration =
        release_has_stopped_migration(svc) && !svc->update.follows && !svc->is_skipped;
    out->failed = c.hopeless || (is_rejected_migration && !d->last_good);
    out->blocked = c.blocked;
    out->awaited = wanted && wanted->awaited;
    out->settled = c.ready + c.ended == rule_active(svc) && !c.outdated && !c.under_way &&
                   !updating && !(out->awaited && c.running);
    out->update = svc->update.phase;
    out->follows_failure = svc->update.follows;
    out->rejected = release_keeps_for_logs(svc);
    out->update_text = describe_update(d, svc);
    out->update_base = svc->update.good ? svc->update.good->revision : 0;
    if (out->update_base && (!str_empty(out->update_text) || update_is_blocked(svc)))
        out->good_revision = out->update_base;
    out->oneshot_done = wanted && state__has_completed_hash(svc, wanted->hash);
    if (wanted) {
        out->ports = wanted->def->ports;
        out->n_ports = wanted->def->n_ports;
    }
    if (!fill_notes(d, svc, out)) return NULL;
    if (tasks && wanted && !wanted->def->no_vip && !fill_vips(d, svc, out)) return NULL;
    if (!out->detail || !out->update_text || (tasks && !fill_tasks(d, svc, out))) return NULL;
    return out;
}

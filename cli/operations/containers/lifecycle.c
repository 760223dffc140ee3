// SPDX-License-Identifier: Apache-2.0
#include "lifecycle.h"

#include "proto/base/str.h"

const struct lifecycle_words *lifecycle_words(Orlop__LifeVerb verb) {
    static const struct lifecycle_words words[] = {
        [ORLOP__LIFE_VERB__LIFE_STOP] = {"Stopping", "Stopped"},
        [ORLOP__LIFE_VERB__LIFE_START] = {"Starting", "Started"},
        [ORLOP__LIFE_VERB__LIFE_RESTART] = {"Restarting", "Started"},
        [ORLOP__LIFE_VERB__LIFE_KILL] = {"Killing", "Killed"},
        [ORLOP__LIFE_VERB__LIFE_PAUSE] = {NULL, "Paused"},
        [ORLOP__LIFE_VERB__LIFE_UNPAUSE] = {NULL, "Unpaused"},
        [ORLOP__LIFE_VERB__LIFE_REMOVE] = {"Removing", "Removed"},
        [ORLOP__LIFE_VERB__LIFE_RENAME] = {NULL, "Renamed"},
    };
    return &words[verb];
}

static Orlop__TaskState state_of(const Orlop__TaskInfo *t) {
    return t->status ? t->status->state : ORLOP__TASK_STATE__PENDING;
}

static bool has_ended(const Orlop__TaskInfo *t) {
    return state_of(t) >= ORLOP__TASK_STATE__COMPLETE;
}

static bool is_running(const Orlop__TaskInfo *t) {
    return state_of(t) == ORLOP__TASK_STATE__RUNNING;
}

bool lifecycle_command_applies(Orlop__LifeVerb verb, const Orlop__TaskInfo *t) {
    switch (verb) {
    case ORLOP__LIFE_VERB__LIFE_STOP:
    case ORLOP__LIFE_VERB__LIFE_RESTART:
    case ORLOP__LIFE_VERB__LIFE_RENAME:
        return true;
    case ORLOP__LIFE_VERB__LIFE_START:
        return has_ended(t) || t->stopped;
    case ORLOP__LIFE_VERB__LIFE_KILL:
        return !has_ended(t);
    case ORLOP__LIFE_VERB__LIFE_PAUSE:
        return is_running(t) && !t->paused;
    case ORLOP__LIFE_VERB__LIFE_UNPAUSE:
        return is_running(t) && (t->paused || t->pausing);
    case ORLOP__LIFE_VERB__LIFE_REMOVE:
        return has_ended(t) || (t->leftover && t->stopped);
    case ORLOP__LIFE_VERB__LIFE_UNSET:
    case _ORLOP__LIFE_VERB_IS_INT_SIZE:
        break;
    }
    return false;
}

const char *lifecycle_refusal_reason(Orlop__LifeVerb verb, const Orlop__TaskInfo *t, bool by_name) {
    if (lifecycle_command_applies(verb, t)) return NULL;
    if (verb == ORLOP__LIFE_VERB__LIFE_PAUSE && is_running(t)) return "is already paused";
    if (verb == ORLOP__LIFE_VERB__LIFE_UNPAUSE && is_running(t)) return "is not paused";
    if (!by_name || verb == ORLOP__LIFE_VERB__LIFE_START) return NULL;
    return verb == ORLOP__LIFE_VERB__LIFE_REMOVE ? "is running: stop it first, or use -f"
                                                 : "is not running";
}

/* Whether a new task will replace T. It will not if a start cancelled a stop before the node saw
 * it. */
static bool will_be_replaced(const Orlop__TaskInfo *t) {
    return has_ended(t) || !t->current || t->want != ORLOP__WANT__WANT_RUN;
}

static enum progress_mark progress_of_starting_task(enum lifecycle_wait wait,
                                                    const Orlop__TaskInfo *t) {
    const Orlop__TaskStatus *s = t->status;
    if (has_ended(t)) {
        bool well = s->started_unix_ms && !(t->stopped && wait != LIFECYCLE_STARTED) &&
                    (wait < LIFECYCLE_SUCCEEDED || s->state == ORLOP__TASK_STATE__COMPLETE);
        return well ? PROGRESS_DONE : PROGRESS_FAILED;
    }
    if (!is_running(t)) return PROGRESS_BUSY;
    if (wait == LIFECYCLE_STARTED || t->paused) return PROGRESS_DONE;
    if (wait == LIFECYCLE_COMPLETED) return PROGRESS_BUSY;
    if (s->health == ORLOP__HEALTH__HEALTH_UNHEALTHY) return PROGRESS_FAILED;
    return s->health == ORLOP__HEALTH__HEALTH_STARTING ? PROGRESS_BUSY : PROGRESS_DONE;
}

enum progress_mark lifecycle_progress(Orlop__LifeVerb verb, enum lifecycle_wait wait,
                                      const Orlop__TaskInfo *t, const char *before) {
    switch (verb) {
    case ORLOP__LIFE_VERB__LIFE_START:
    case ORLOP__LIFE_VERB__LIFE_RESTART:
        if (!t) return PROGRESS_FAILED;
        if (str_eq(t->task, before) && will_be_replaced(t)) return PROGRESS_BUSY;
        return progress_of_starting_task(wait, t);
    case ORLOP__LIFE_VERB__LIFE_STOP:
    case ORLOP__LIFE_VERB__LIFE_KILL:
        /* A different task means that the container was started again meanwhile. */
        return !t || has_ended(t) || !str_eq(t->task, before) ? PROGRESS_DONE : PROGRESS_BUSY;
    case ORLOP__LIFE_VERB__LIFE_PAUSE:
        return !t || !is_running(t) || t->paused ? PROGRESS_DONE : PROGRESS_BUSY;
    case ORLOP__LIFE_VERB__LIFE_UNPAUSE:
        /* t->paused clears with the request; the status clears when the node has thawed it. */
        return !t || !(t->paused || (is_running(t) && t->status->paused)) ? PROGRESS_DONE
                                                                          : PROGRESS_BUSY;
    case ORLOP__LIFE_VERB__LIFE_REMOVE:
        return t && str_eq(t->task, before) ? PROGRESS_BUSY : PROGRESS_DONE;
    case ORLOP__LIFE_VERB__LIFE_RENAME: /* takes effect immediately */
    case ORLOP__LIFE_VERB__LIFE_UNSET:
    case _ORLOP__LIFE_VERB_IS_INT_SIZE:
        break;
    }
    return PROGRESS_DONE;
}

bool lifecycle_is_stuck(const Orlop__ServiceStatus *s, const Orlop__TaskInfo *t) {
    return s->failed && !str_empty(t->waiting) && str_eq(t->waiting, s->detail);
}

bool lifecycle_is_behind_stuck_replica(const Orlop__ServiceStatus *s, const Orlop__TaskInfo *t,
                                       const char *before) {
    bool stuck = false;
    if (!str_eq(t->task, before) || t->current) return false;
    for (size_t i = 0; i < s->n_tasks; i++) {
        const Orlop__TaskInfo *other = s->tasks[i];
        if (!other->newest || has_ended(other)) continue;
        if (lifecycle_is_stuck(s, other))
            stuck = true;
        else if (!is_running(other) || other->want != ORLOP__WANT__WANT_RUN ||
                 other->status->health == ORLOP__HEALTH__HEALTH_STARTING)
            return false; /* the restart may continue after that replica */
    }
    return stuck;
}

const char *lifecycle_blocker(Orlop__LifeVerb verb, const Orlop__ServiceStatus *s,
                              const Orlop__TaskInfo *t, const char *before) {
    if (!t) return "";
    if (!str_empty(t->blocker)) return t->blocker;
    if (!s || (verb != ORLOP__LIFE_VERB__LIFE_START && verb != ORLOP__LIFE_VERB__LIFE_RESTART))
        return "";
    /* Once T is stopping or starting, other replicas no longer matter. */
    bool queued = str_eq(t->task, before) && (has_ended(t) || t->want == ORLOP__WANT__WANT_RUN);
    return queued || state_of(t) == ORLOP__TASK_STATE__PENDING ? s->blocker : "";
}

const char *lifecycle_wait_reason(Orlop__LifeVerb verb, const Orlop__ServiceStatus *s,
                                  const Orlop__TaskInfo *t, const char *before) {
    const char *blocker = lifecycle_blocker(verb, s, t, before);
    if (*blocker || !t || !t->status) return blocker;
    if (!str_empty(t->waiting)) return t->waiting;
    if (!has_ended(t) && t->want != ORLOP__WANT__WANT_RUN) return "waiting for it to exit";
    if (verb == ORLOP__LIFE_VERB__LIFE_STOP) return "waiting for its dependents to stop";
    if (s && !str_empty(s->detail)) return s->detail;
    return str_empty(t->status->reason) ? "waiting for its node" : t->status->reason;
}

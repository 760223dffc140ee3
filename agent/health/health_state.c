// SPDX-License-Identifier: Apache-2.0
#include "agent/health/health.h"

static int64_t span_ms(uint64_t ms) {
    return (int64_t) (ms < INT32_MAX ? ms : INT32_MAX);
}

static bool in_start_period(const struct health_state *s, int64_t now_ms) {
    return now_ms - s->started_ms < span_ms(s->spec->start_period_ms);
}

static int64_t earlier(int64_t a, int64_t b) {
    return a < b ? a : b;
}

/* The first probe comes one interval after the start, or one start interval while it starts:
 * Docker's way. */
static int64_t pause_ms(const struct health_state *s, int64_t now_ms) {
    bool starting = s->health == ORLOP__HEALTH__HEALTH_STARTING && in_start_period(s, now_ms);
    return span_ms(starting ? s->spec->start_interval_ms : s->spec->interval_ms);
}

void health_state_init(struct health_state *s, const struct spec_health *spec, Orlop__Health health,
                       bool looks, int64_t now_ms) {
    *s = (struct health_state){.spec = spec, .health = health, .started_ms = now_ms};
    s->first_ms = s->next_ms = now_ms + pause_ms(s, now_ms);
    s->looks = looks && health == ORLOP__HEALTH__HEALTH_STARTING;
    if (s->looks) s->next_ms = earlier(now_ms + HEALTH_EARLY_MS, s->first_ms);
}

/* A look leaves the first probe its time, and others their turn: what it asks may not be back yet, and
 * say nothing. */
static int64_t look_over_ms(const struct health_state *s, int64_t now_ms) {
    int64_t ran = now_ms - s->started_ms;
    return earlier(now_ms + (ran < HEALTH_EARLY_TIMEOUT_MS ? HEALTH_EARLY_TIMEOUT_MS : ran),
                   s->first_ms);
}

int64_t health_state_begin(struct health_state *s, int64_t now_ms) {
    int64_t over_ms = now_ms + span_ms(s->spec->timeout_ms);
    s->looks = s->looks && now_ms < s->first_ms;
    s->begun_ms = now_ms;
    s->next_ms = INT64_MAX;
    return s->looks ? earlier(over_ms, look_over_ms(s, now_ms)) : over_ms;
}

void health_state_skip(struct health_state *s, int64_t now_ms) {
    s->next_ms = now_ms + pause_ms(s, now_ms);
}

/* Of the time that it takes to become healthy, a third at most is lost by looking too late; looking
 * itself takes no more than a third either. */
static int64_t next_look_ms(const struct health_state *s, int64_t now_ms) {
    int64_t pause = (now_ms - s->started_ms) / 2, took = now_ms - s->begun_ms;
    if (pause < HEALTH_EARLY_MS) pause = HEALTH_EARLY_MS;
    return earlier(now_ms + (pause < 2 * took ? 2 * took : pause), s->first_ms);
}

bool health_state_result(struct health_state *s, bool ok, int64_t now_ms) {
    Orlop__Health before = s->health;
    if (!ok && s->looks) {
        s->next_ms = next_look_ms(s, now_ms);
        return false;
    }
    s->looks = false;
    if (ok) {
        s->failures = 0;
        s->health = ORLOP__HEALTH__HEALTH_HEALTHY;
    } else if (s->health != ORLOP__HEALTH__HEALTH_STARTING || !in_start_period(s, now_ms)) {
        s->failures += s->failures < UINT32_MAX;
        if (s->failures >= s->spec->retries) s->health = ORLOP__HEALTH__HEALTH_UNHEALTHY;
    }
    s->next_ms = now_ms + pause_ms(s, now_ms);
    return s->health != before;
}

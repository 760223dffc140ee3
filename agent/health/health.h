// SPDX-License-Identifier: Apache-2.0
/* Container health checks, with Docker's semantics. Status changes become reconciler events. Event loop only.
 * A starting container is probed every start_interval, and failures do not count during start_period. Later it is
 * probed every interval; `retries` consecutive failures make it unhealthy. A container that was healthy before a
 * reboot also gets early probes, of which only successes count.
 * Each task has at most one probe running. Each app is guaranteed one (for HEALTH_TENANT_APPS_MAX apps per tenant).
 * Further probes share HEALTH_IN_FLIGHT_MAX slots each for tenants and non-tenants, with HEALTH_TENANT_MAX per
 * tenant. */
#ifndef ORLOP_AGENT_HEALTH_HEALTH_H
#define ORLOP_AGENT_HEALTH_HEALTH_H

#include "agent/core/core.h"
#include "agent/health/tail.h"

enum {
    HEALTH_IN_FLIGHT_MAX = 16,
    HEALTH_TENANT_MAX = 4,
    HEALTH_TENANT_APPS_MAX = 32,
    HEALTH_CHANGE_MS = 10, /* rate limit of a tenant's status changes, with this burst: */
    HEALTH_CHANGES_AT_ONCE = 100,
    HEALTH_OUTPUT_MAX = TAIL_MAX,
    HEALTH_EARLY_MS = 100,         /* minimum interval of early probes */
    HEALTH_EARLY_TIMEOUT_MS = 1000 /* their timeout, or the task's uptime */
};

/* ---- state machine (no I/O) ---- */
struct health_state {
    const struct spec_health *spec;
    Orlop__Health health;
    int64_t started_ms;
    int64_t first_ms; /* time of the first probe */
    int64_t begun_ms; /* start of the latest probe */
    int64_t next_ms;  /* time of the next probe; INT64_MAX while one runs */
    bool looks;       /* the probe is an early one, whose failure is ignored */
    uint32_t failures;
};
/* HEALTH is an adopted task's last status, or HEALTH_STARTING. LOOKS enables early probes. */
void health_state_init(struct health_state *s, const struct spec_health *spec, Orlop__Health health,
                       bool looks, int64_t now_ms);
/* Returns the probe's deadline. */
int64_t health_state_begin(struct health_state *s, int64_t now_ms);
/* Omits the probe that is due. */
void health_state_skip(struct health_state *s, int64_t now_ms);
/* Returns true if the health status changed. */
bool health_state_result(struct health_state *s, bool ok, int64_t now_ms);

/* ---- running probes ---- */
struct health;
struct klink;
must_use int health_new(struct core *core, struct klink *k, struct health **ret);
void health_free(struct health *h); /* unwatch all tasks first */
/* T must be RUNNING and stay allocated until health_unwatch. A no-op if T is watched or not described yet. */
void health_watch(struct health *h, struct task *t);
/* Ignores a failure of the current probe, because T is briefly frozen. No probe starts while `parts.stilled`. */
void health_ignore_failure(struct task *t);
bool health_is_probing(const struct task *t);
void health_unwatch(struct task *t); /* kills a running probe; idempotent */

#endif

// SPDX-License-Identifier: Apache-2.0
/* Groups the open problems into incidents, and decides when a chat is told about one. No I/O.
 *
 * A chat gets a message when the phase of an incident differs from the one that it was last told, and has settled. That
 * compares states, not events, so a new leader needs only the ChatIncident records of the old one. */
#ifndef ORLOP_SCHEDULER_FEATURES_WEBHOOKS_INCIDENTS_H
#define ORLOP_SCHEDULER_FEATURES_WEBHOOKS_INCIDENTS_H

#include "scheduler/problems/table.h"
#include "scheduler/state/state.h"

enum {
    INCIDENT_GATHER_MS =
        10000,                /* before bad news: related problems are found a few seconds apart */
    INCIDENT_CALM_MS = 30000, /* before good news about several problems: symptoms can lag */
};

/* From best to worst. The journal stores these numbers. */
enum incident_phase {
    INCIDENT_OVER,
    INCIDENT_REMAINS,  /* the root is resolved, and warnings are left */
    INCIDENT_WARNING,  /* the root is a warning, and no follower is critical */
    INCIDENT_CRITICAL, /* only the root is critical */
    INCIDENT_OUTAGE,   /* a follower is critical */
    INCIDENT_STUCK,    /* and a failover is blocked, so an operator has to act */
};

struct incident {
    Orlop__ChatIncident *told; /* NULL: nothing yet */
    struct arena arena;        /* of `told` */
    enum incident_phase next;  /* the phase that is settling */
    int64_t next_since_ms;
};

/* The incidents of one chat. Starts zeroed, except for the callback. */
struct incidents {
    struct map by_key; /* -> struct incident */
    /* TOLD has changed; the callee queues its message, if that is new. NULL: the incident is forgotten. */
    void (*changed)(void *ctx, const char *key, const Orlop__ChatIncident *told);
    void *ctx;
};

struct incident_inputs {
    const struct problem_table *problems;
    const struct state *state; /* for its silences */
    const Orlop__StoredWebhook *chat;
    int64_t now_ms, mono_ms;
    bool adopt; /* record the open problems as told, without messages */
};

void incidents_fini(struct incidents *all);

/* All fail only with -ENOMEM. */
must_use int incidents_update(struct incidents *all, const struct incident_inputs *in);
/* Continues with a record of an earlier leader, and calls `changed`. */
must_use int incidents_restore(struct incidents *all, const char *key,
                               const Orlop__ChatIncident *told);
/* Clears each message whose ID is not a key of QUEUED, so that the next leader does not repeat it. */
void incidents_confirm_messages(struct incidents *all, const struct map *queued);

#endif

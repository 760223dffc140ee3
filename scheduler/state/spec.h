// SPDX-License-Identifier: Apache-2.0
/* One immutable, reference-counted revision of an app. Event loop only.
 * It holds the decoded App and, for each service, the hash that decides whether tasks must be replaced. The hash
 * covers the packed Service without replicas, and the networks, volumes, secrets and configs that it uses. */
#ifndef ORLOP_SCHEDULER_STATE_SPEC_H
#define ORLOP_SCHEDULER_STATE_SPEC_H

#include <string.h>

#include "index.h"
#include "manifest.pb-c.h"
#include "proto/base/err.h"
#include "proto/base/map.h"
#include "proto/codec/arena.h"

/* The budget exceeds a decoded entry (APPLY_BUDGET_BYTES) merged with an older revision, so a copy always fits. */
enum { SPEC_HASH_MAX = 33, SPEC_BUDGET_BYTES = 512 << 20 };

/* A service that runs in the namespaces of another. */
struct spec_sharer {
    const struct spec_service *def;
    const struct spec_sharer *next;
};

struct spec_service {
    const Orlop__Service *def;
    const char *tenant; /* of its app */
    const Orlop__App *app;
    const struct spec_sharer *sharers; /* in the manifest's order; NULL: none */
    char hash[SPEC_HASH_MAX];
    size_t task_bytes;  /* size of a task spec: the definition and what it uses */
    size_t ended_bytes; /* the same once it has ended: without secrets and configs */
    size_t view_bytes;  /* size in the network view, without replicas */
    uint32_t first_template, n_templates; /* its range in spec.templates */
    bool once;                            /* runs to completion: a job, or `awaited` */
    bool awaited;                         /* another service waits for its completion */
    bool required;                        /* `awaited`, and not only with `required: false` */
    bool failed;                          /* it has failed, or was never accepted: app_history.h */
    bool superseded;                      /* `failed` through no fault of its own */
    bool for_managers;                    /* its docker.sock gives its node administrator access */
};

/* A service that mounts a volume with placeholders in its name. */
struct spec_template {
    const Orlop__Volume *volume;
    const char *pattern; /* its name for that service, with a line feed for each slot */
};

/* What created a revision. The numbers are stored. */
enum spec_cause {
    SPEC_DEPLOY,
    SPEC_ROLLBACK,
    SPEC_RESTORE,
    SPEC_REVERT, /* this and the rest were written by state version 9 only */
    SPEC_REVERT_SETTINGS,
    SPEC_ACCEPT
};
enum { SPEC_REASON_MAX = 256 };

struct spec {
    unsigned refs; /* from the state; they affect retention and quotas, so must be deterministic */
    unsigned pins; /* references from outside the state */
    uint64_t revision;
    uint16_t variant;     /* 0: as requested; otherwise the scheduler has composed it */
    int64_t created_ms;   /* 0: unknown */
    char author[160];     /* the user in the audit record; "": unknown */
    bool restricted;      /* no administrator has deployed it: app_access.h */
    uint64_t rollback_to; /* the target of a rollback of the whole app, or 0 */
    const struct Orlop__Commit *commit; /* in the arena; NULL: none */
    uint64_t name_bits;                 /* spec_name_bits() of all its container_names */
    struct arena arena;
    size_t bytes;                  /* packed, as it was copied */
    size_t sealed_bytes;           /* tenants only: size in a Raft snapshot */
    size_t hashed_bytes;           /* tenants only: total input of the service hashes */
    Orlop__App *app;               /* mutable only between spec_copy and spec_seal */
    struct spec_service *services; /* app->n_services of them, in the manifest's order */
    struct map by_name;            /* -> struct spec_service */
    struct map volumes;            /* by key; empty where they are few */
    struct index volume_names;     /* the same by spec_hash_of() their names */
    struct map secrets, configs;   /* by name; empty where they are few */
    struct spec_template *templates;
    size_t n_templates;
    bool takes_snapshots;  /* some of its services have Service.snapshot */
    bool has_jobs, scales; /* some of its services: Service.schedule, Service.autoscale */
    bool has_routes, has_standby;
    bool staged; /* this and the next: legacy/staged.h */
    struct spec *requested;
    enum spec_cause cause;
    char revert_reason[SPEC_REASON_MAX]; /* why it was rejected */
};

/* Makes a mutable deep copy of APP, with one reference. spec_seal() computes its hashes and indexes, and freezes it.
 * -ENOMEM. */
must_use int spec_copy(const Orlop__App *app, uint64_t revision, struct spec **ret);
must_use int spec_seal(struct spec *p);
must_use int spec_copy_sealed(const Orlop__App *app, uint64_t revision, struct spec **ret);
/* Sets OUT->hash from OUT->def and the definitions in P that it uses. -ENOMEM. */
must_use int spec_hash_service(const struct spec *p, struct spec_service *out);
struct spec *spec_ref(struct spec *p);
void spec_unref(struct spec *p); /* NULL allowed */
/* Keeps a revision alive across applies, for code outside the state machine. */
struct spec *spec_pin(struct spec *p);
void spec_unpin(struct spec *p); /* NULL allowed */

const struct spec_service *spec_find(const struct spec *p, const char *service);
const Orlop__Network *spec_network(const struct spec *p, const char *key);
const Orlop__Volume *spec_volume(const struct spec *p, const char *key);
/* Whether P has a volume with the unexpanded NAME. HASH is spec_hash_of(NAME), which varies by process. */
bool spec_has_volume(const struct spec *p, const char *name, uint64_t hash);
uint64_t spec_hash_of(const char *name);
const Orlop__Content *spec_secret(const struct spec *p, const char *name);
const Orlop__Content *spec_config(const struct spec *p, const char *name);

/* Bloom filter bits: a revision whose name_bits lacks any has no container NAME. */
uint64_t spec_name_bits(const char *name);

/* Identifies P among the manifests of its app, in Raft snapshots. */
enum { SPEC_VARIANT_SHIFT = 48 };
static inline uint64_t spec_id(const struct spec *p) {
    return (uint64_t) p->variant << SPEC_VARIANT_SHIFT | p->revision;
}

/* Whether tasks of A and B are interchangeable. */
static inline bool spec_is_alike(const struct spec_service *a, const struct spec_service *b) {
    return a == b || memcmp(a->hash, b->hash, SPEC_HASH_MAX - 1) == 0;
}

/* Whether P has a service that is interchangeable with DEF. */
static inline bool spec_has_alike(const struct spec *p, const struct spec_service *def) {
    const struct spec_service *other = spec_find(p, def->def->name);
    return other && spec_is_alike(other, def);
}
/* One task for each node, in the slot of its number. */
static inline bool spec_is_global(const struct spec_service *def) {
    return def->def->mode == ORLOP__SERVICE__MODE__GLOBAL ||
           def->def->mode == ORLOP__SERVICE__MODE__GLOBAL_JOB;
}

#endif

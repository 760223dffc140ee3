// SPDX-License-Identifier: Apache-2.0
/* scheduler/state/spec.h - one revision of an app: immutable, shared by reference count.
 *
 * Role     holds the unpacked App in an arena and, for each service, the hash that decides whether
 *          its tasks must be replaced: over the packed Service without replicas, and over the
 *          definitions of the networks, volumes, secrets and configs that it uses.
 * Thread   [loop].
 */
#ifndef ORLOP_SCHEDULER_STATE_SPEC_H
#define ORLOP_SCHEDULER_STATE_SPEC_H

#include <string.h>

#include "index.h"
#include "manifest.pb-c.h"
#include "proto/arena.h"
#include "runtime/base/err.h"
#include "runtime/base/map.h"

/* The budget is above what decoding an entry (APPLY_BUDGET_BYTES) and merging it with an older
 * revision can come to: a copy of what was decoded never fails for its size. */
enum { SPEC_HASH_MAX = 33, SPEC_BUDGET_BYTES = 512 << 20 };

/* A service that runs in the namespaces of another. */
struct spec_sharer {
    const struct spec_service *def;
    const struct spec_sharer *next;
};

struct spec_service {
    const Orlop__Service *def;
    const struct spec_sharer *sharers; /* in the manifest's order; NULL: none */
    char hash[SPEC_HASH_MAX];
    size_t task_bytes;  /* of what a node is told of each task: the definition and what it uses */
    size_t ended_bytes; /* the same once it has ended: without secrets and configs */
    size_t view_bytes;  /* of what all nodes are told of it, but for its replicas */
    uint32_t first_template, n_templates; /* its own of spec.templates */
    bool once;         /* runs once and is done: a job, or others wait for its end */
    bool awaited;      /* the latter */
    bool for_managers; /* by its docker.sock, its node is an administrator */
};

/* A service that mounts a volume with placeholders in its name. */
struct spec_template {
    const Orlop__Volume *volume;
    const char *pattern; /* its name for that service, with a line feed for each slot */
};

struct spec {
    unsigned
        refs; /* of the state: they decide what is kept and counted, so all schedulers have the same */
    unsigned pins; /* of whoever else */
    uint64_t revision;
    uint64_t name_bits; /* spec_name_bits() of all its container_names */
    struct arena arena;
    size_t bytes;                  /* packed, as it was copied */
    size_t sealed_bytes;           /* of a tenant's: packed, as a snapshot has it */
    size_t hashed_bytes;           /* of a tenant's: each service with all that it uses */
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
    bool has_routes;
};

/* A deep copy of APP (borrowed) that may still be changed; spec_seal computes hashes and index and
 * ends that. *ret has one reference. -ENOMEM. */
must_use int spec_copy(const Orlop__App *app, uint64_t revision, struct spec **ret);
must_use int spec_seal(struct spec *p);
/* Sets OUT->hash from OUT->def and the definitions in P that it uses. -ENOMEM. */
must_use int spec_hash_service(const struct spec *p, struct spec_service *out);
struct spec *spec_ref(struct spec *p);
void spec_unref(struct spec *p); /* NULL allowed */
/* For who keeps a revision of the state while entries are applied. */
struct spec *spec_pin(struct spec *p);
void spec_unpin(struct spec *p); /* NULL allowed */

const struct spec_service *spec_find(const struct spec *p, const char *service);
const Orlop__Network *spec_network(const struct spec *p, const char *key);
const Orlop__Volume *spec_volume(const struct spec *p, const char *key);
/* One of its volumes has NAME, as it is written. HASH: spec_hash_of(NAME), which differs from process to process. */
bool spec_has_volume(const struct spec *p, const char *name, uint64_t hash);
uint64_t spec_hash_of(const char *name);
const Orlop__Content *spec_secret(const struct spec *p, const char *name);
const Orlop__Content *spec_config(const struct spec *p, const char *name);

/* A revision that lacks one of these has no container of that NAME. */
uint64_t spec_name_bits(const char *name);

/* A task of the one is as good as one of the other. */
static inline bool spec_is_alike(const struct spec_service *a, const struct spec_service *b) {
    return a == b || memcmp(a->hash, b->hash, SPEC_HASH_MAX - 1) == 0;
}

/* One task for each node, in the slot of its number. */
static inline bool spec_is_global(const struct spec_service *def) {
    return def->def->mode == ORLOP__SERVICE__MODE__GLOBAL ||
           def->def->mode == ORLOP__SERVICE__MODE__GLOBAL_JOB;
}

#endif

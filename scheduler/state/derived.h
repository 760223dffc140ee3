// SPDX-License-Identifier: Apache-2.0
/* Caches derived from the state: the placement index (plan/fit.h), totals over all apps, tasks by container ID and
 * apps by container name.
 * They are not persisted, affect no decision and can be rebuilt, so a failed allocation just drops a cache. Event
 * loop only. */
#ifndef ORLOP_SCHEDULER_STATE_DERIVED_H
#define ORLOP_SCHEDULER_STATE_DERIVED_H

#include <stdint.h>

#include "proto/base/err.h"
#include "proto/base/list.h"
#include "proto/base/map.h"

struct app;
struct fit;
struct node;
struct service;
struct spec;
struct state;
struct task;

struct mate {
    uint16_t node, count; /* node number; 0: empty bucket */
};

/* Per-node count of a service's tasks that hold resources and have not ended. */
struct mates {
    struct mate *table; /* open addressing; NULL: not known */
    uint32_t mask, used;
    uint16_t *of_class; /* the same per node class */
    uint64_t division;  /* of_class is valid while this equals derived.division */
};

/* Upper bounds on the usage of all apps. Far from a limit, they save a scan of every app. */
struct derived_most {
    bool has_bytes, has_told; /* `bytes` is valid; `view` and `tasks` are valid */
    uint32_t rules;           /* state version for which `bytes` is valid */
    size_t nodes;             /* node count for which `view` and `tasks` are valid */
    uint64_t bytes;           /* size of manifests: quota_bytes.h */
    uint64_t view, tasks;     /* bytes sent to nodes: quota_nodes.h */
};

/* Index of tasks by container ID prefix (task_head()); ties are in table order. */
struct derived_heads {
    struct task **tasks; /* NULL: not known */
    uint32_t *ends;      /* end offset for each ID prefix */
    unsigned asked;      /* lookups since the last invalidation */
};

/* Index of apps by container_name. Entries are never removed; the index is dropped when it has doubled. */
struct derived_names {
    struct map apps; /* container name -> a copy of the app's name, or "" for several apps */
    size_t limit;    /* of its entries; 0: not built */
};

struct derived {
    struct derived_names names;
    struct derived_most most;
    struct derived_heads heads;
    struct fit *fit; /* NULL: not built yet, or invalidated */
    void (*fit_free)(struct fit *);
    struct list stirred;      /* struct node.stirred: nodes to refresh in the index */
    uint64_t plans;           /* plans that have used the index */
    const uint16_t *class_of; /* owned by the index; by node number */
    uint64_t division;        /* version of class_of */
};

/* Call when N's load or schedulability changes. */
void derived_mark_dirty(struct node *n);
/* Call when the set of nodes or their attributes change. */
void derived_invalidate(struct state *s);
/* Call when T may have been assigned or have ended. */
void derived_update_replica_count(struct task *t);
/* Returns the tasks whose task_head() is HEAD, valid until a task is added or deleted. NULL: the caller must scan
 * all tasks, which is faster for the first few lookups. */
struct task *const *derived_tasks_with_id_prefix(const struct state *s, uint16_t head,
                                                 size_t *ret_n);
void derived_drop_id_prefix_index(struct state *s); /* a task was added or deleted */
/* Sets *RET to the only app that can have the container_name NAME, or to NULL if none can. False: the caller must scan
 * all apps. */
must_use bool derived_app_of_container_name(const struct state *s, const char *name,
                                            const struct app **ret);
/* Call when P becomes the newest revision of A, or that of a one-off in A. */
void derived_index_container_names(const struct app *a, const struct spec *p);
void derived_drop_container_name_index(struct state *s);
/* Builds svc->mates. -ENOMEM. */
must_use int derived_build_replica_counts(struct service *svc);
void derived_drop_replica_counts(struct service *svc);
/* Builds mates.of_class for N classes, after derived_build_replica_counts(). -ENOMEM. */
must_use int derived_count_replicas_by_class(struct service *svc, uint32_t n);

/* Returns a node's bucket, or the empty one that it would use. The odd multiplier scatters consecutive numbers,
 * without collisions in a table as large as the cluster. */
static inline struct mate *derived_mate(const struct mates *m, uint32_t number) {
    uint32_t i = number * 40503 & m->mask;
    /* Probe until empty or matching. One branch tests both, since the outcome is unpredictable. */
    while ((uint64_t) m->table[i].node * (m->table[i].node ^ number) > 0) i = (i + 1) & m->mask;
    return &m->table[i];
}

#endif

// SPDX-License-Identifier: Apache-2.0
/* Decides which problems exist now. Pure functions of the state and of the facts that the caller supplies. Each
 * finding goes to a sink. Loop thread only. See README.md */
#ifndef ORLOP_SCHEDULER_PROBLEMS_DERIVE_H
#define ORLOP_SCHEDULER_PROBLEMS_DERIVE_H

#include "kinds.h"
#include "problems.pb-c.h"
#include "proto/base/disk.h"
#include "scheduler/state/state.h"

enum {
    PROBLEM_STARTUP_MS =
        60000, /* something that may only be starting is no problem for this long */
    PROBLEM_FIRST_START_MS = 1800000,
    PROBLEM_SKEW_MS = 30000,
    PROBLEM_OOM_MS = 600000, /* an OOM kill is reported for this long after the restart */
    PROBLEM_NODE_CERTIFICATE_DAYS = 30,
    PROBLEM_REMEDY_MAX = 400,
};

struct problem_sink {
    /* M is borrowed. It counts as a problem once it has lasted for DELAY_MS. */
    void (*add)(void *ctx, const Orlop__Problem *m, int64_t delay_ms);
    void *ctx;
    int64_t now_ms; /* cluster time */
};

struct finding {
    enum problem_kind kind;
    const char *node; /* the subject is a node, a service, or with neither the cluster */
    const struct service *service;
    const char *app;   /* instead of a service: an app that need not exist; for cluster_problems */
    const char *limit; /* for PROBLEM_LIMIT_NEAR: its name */
    const struct node *down_node; /* the likely cause, if the state does not show it: causes.h */
    const char *severity;         /* NULL: that of its kind */
    int64_t since_ms;             /* 0: the time at which it is first found */
    int64_t delay_ms;
    const char *remedy; /* taken literally; NULL: the template */
    const char
        *template; /* like problem_def.remedy, and never with users' text; NULL: that of its kind */
};

void problem_report(const struct problem_sink *to, struct finding f, const char *fmt, ...)
    printf_like(3, 4);

/* From the node's heartbeats. Zeros: unknown. */
struct node_facts {
    bool too_old; /* the leader refuses its release */
    struct disk_space disk, volumes_disk;
    int64_t clock_skew_ms; /* its clock minus the leader's */
    int64_t cert_until_s;
    const char *disk_users; /* the largest apps on a nearly full disk; NULL or "": unknown */
    uint64_t disk_stalled_ms, volumes_disk_stalled_ms;
    bool disk_read_only, volumes_disk_read_only;
    const char *memory_shortage;      /* see memory_shortage_describe */
    const struct limit_usage *limits; /* by enum node_limit */
    const Orlop__PathFault *path_faults;
    size_t n_path_faults;
};

struct scheduler_facts {
    bool has_leader;
    bool awaits_learner; /* this is the only voter, and another scheduler may have taken over */
    bool is_demoted;     /* it cannot take over */
    bool had_leader;     /* since this scheduler started */
    bool state_unknown;  /* it had none, and cannot tell which entries of its log are committed */
    const char *leader;  /* "" unless it is a member of a cluster */
    const char *self;    /* the node of this scheduler; likewise */
    uint32_t n, n_down;
    const char *down[STATE_MEMBERS_MAX];
    bool too_old[STATE_MEMBERS_MAX]; /* of each in DOWN: its release is the cause */
};

struct agents;
struct describe;
struct sched;

/* What `ps` and `up` report, so that the problem list cannot contradict them. NULL: out of memory. */
struct app_facts {
    const Orlop__ServiceStatus *(*service)(struct describe *d, const struct service *svc);
    void (*trouble)(struct describe *d, const struct task *t, struct err *ret);
    bool (*crash_loops)(const struct task *t, int64_t now_ms);
    /* A published port that a firewall or a host process blocks, or NULL. */
    const char *(*blocked_port)(struct describe *d, const struct service *svc);
    struct describe *ctx;
    const struct agents *agents; /* for heartbeat data; may be NULL */
    const struct sched *sched;   /* for the in-memory data of features; may be NULL */
};

void problems_derive_schedulers(const struct problem_sink *to, const struct scheduler_facts *facts);
void problems_derive_node(const struct problem_sink *to, const struct node *n,
                          const struct node_facts *facts);
must_use int problems_derive_app(const struct problem_sink *to, const struct app *a,
                                 const struct app_facts *facts); /* -ENOMEM */

/* For features. Only monitored services have problems. */
bool problems_is_monitored(const struct service *svc);
/* Whether SVC is new, and has yet to serve for the first time. Its absence is then no outage. */
bool problems_is_first_start(const struct service *svc, int64_t now_ms);
/* Reports a problem of SVC and returns true if no node can run T, which may be NULL. */
bool problems_check_placement(const struct problem_sink *to, const struct app_facts *facts,
                              const struct service *svc, const struct task *t);

#endif

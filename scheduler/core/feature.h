// SPDX-License-Identifier: Apache-2.0
/* The interface between the scheduler process and its features. Each feature defines one
 * descriptor, and features/features.c lists them; the rest of the scheduler names no feature.
 * Every member is optional. Hooks run on the loop thread, in the order of that list. */
#ifndef ORLOP_SCHEDULER_CORE_FEATURE_H
#define ORLOP_SCHEDULER_CORE_FEATURE_H

#include "build.pb-c.h"
#include "method.h"
#include "sched.h"

struct describe;       /* api/describe.h */
struct http_published; /* listeners/http_port.h */
struct plan;           /* plan/plan.h */
struct problem_sink;   /* problems/derive.h */
struct app_facts;      /* problems/derive.h */
struct scope;          /* api/scope.h */
struct strv;           /* proto/base/str.h */
struct why;            /* api/why.h */

struct feature {
    const struct method_binding *methods; /* ends with a zeroed row */

    /* Lifecycle. START runs before the log is read; the store, bus and cluster do not exist yet. */
    size_t data_size; /* of the zeroed memory that feature_data returns */
    void (*start)(struct sched *s);
    void (*stop)(struct sched *s); /* stops timers and requests, before the bus closes */
    void (*fini)(struct sched *s); /* frees memory, after the loop has ended */

    /* Once a second. MAY_PLAN: this is the leader, and every node has connected or is down. */
    void (*tick)(struct sched *s, bool may_plan);
    /* Once a second while MAY_PLAN: adds to P the entries that are due for A, which has jobs
     * or autoscaling. 0 or -ENOMEM. */
    int (*plan_due)(struct sched *s, struct plan *p, const struct app *a, int64_t wall_ms);
    /* As plan.check_images. */
    int (*check_images)(struct sched *s, const struct task *old, const struct node *n,
                        struct err *why);
    /* The pending or failed result of CHECK_IMAGES for SVC, or NULL. */
    const struct err *(*image_status)(const struct sched *s, const struct service *svc);
    /* NODE has asked for it, or its disk is nearly full. Repeated at a limited rate while that lasts. */
    void (*collect_garbage)(struct sched *s, const char *node);

    /* Around the handler of each decoded request. BEFORE_REQUEST returns 0 or -ENOMEM; memory from A lasts until
     * AFTER_REQUEST, which also follows a request that was rejected before either. */
    int (*before_request)(struct sched *s, struct bus_stream *stream, const struct method *m,
                          const struct scope *q, const ProtobufCMessage *req, struct arena *a);
    void (*after_request)(struct sched *s, const struct bus_stream *stream);

    /* Admission; a negative errno rejects the request. The first runs on followers too. */
    int (*admit_request)(struct sched *s, const struct scope *q, bool writes, struct err *why);
    /* Checks the images of the services ONLY (none: all). A dry run skips it. */
    int (*admit_images)(const struct sched *s, const Orlop__App *app, const char *const *only,
                        size_t n_only, struct err *why);
    /* The same for a deployer of APP (api/deployer.h), and whether it may pull IMAGE. */
    int (*admit_deployer_images)(const struct state *s, const Orlop__App *app, struct err *why);
    int (*admit_deployer_pull)(const struct state *s, const char *app, const char *image,
                               struct err *why);
    /* For a deployer that builds without root: whether the cluster has the tag FULL, and the image lists of RET. */
    bool (*has_image_name)(const struct state *s, const char *full);
    int (*list_base_images)(const struct state *s, const Orlop__BuildPermission *permission,
                            Orlop__UnprivilegedBuild *ret, struct arena *a);
    /* Changes what the manifest APP asks for, before its permissions are checked. APP is not validated yet.
     * ONLY lists the services that will run; empty: all. Memory is from A. */
    int (*rewrite_app)(const struct state *s, Orlop__App *app, const struct strv *only,
                       struct arena *a, struct strv *warnings, struct err *why);
    /* May modify the services of APP before it is proposed, with memory from A. */
    int (*prepare_app)(const struct state *s, const Orlop__App *app, struct arena *a,
                       struct err *why);

    /* Status; 0 or -ENOMEM. SERVICE_STATUS may append one note. SERVICE_PROGRESS follows it in
     * APP_STATUS, on which `up` waits. */
    int (*service_status)(struct describe *d, const struct service *svc, Orlop__ServiceStatus *out);
    int (*service_progress)(struct describe *d, const struct service *svc, bool detailed,
                            Orlop__ServiceStatus *out);
    int (*app_problems)(const struct problem_sink *to, const struct app *a,
                        const struct app_facts *facts);
    /* True if the feature is going to bring SVC back without an operator. RET then says how and when. */
    bool (*automatic_recovery)(const struct sched *s, const struct service *svc,
                               char ret[static ERR_TEXT_MAX]);
    void (*cluster_problems)(struct sched *s, const struct problem_sink *to); /* on the leader */
    /* Adds to FEATURES each PROGRAMS_FOR_* (host_programs.h) that a leader needs in this state. 0 or -ENOMEM. */
    int (*leader_programs)(const struct state *s, struct strv *features);
    /* On the leader: adds to OUT what TENANT ("": an administrator) may see. 0 or -ENOMEM. */
    int (*cluster_status)(const struct sched *s, const char *tenant, struct arena *a,
                          Orlop__ClusterStatus *out);
    /* On the leader: sets the `errors` of OUT, for the previews of APP ("": all apps). 0 or -ENOMEM. */
    int (*preview_errors)(const struct sched *s, const char *app, struct arena *a,
                          Orlop__PreviewList *out);
    /* Adds to USED how many of the feature's objects count towards the quotas of TENANT. */
    void (*tenant_counts)(const struct state *s, const char *tenant, Orlop__Tenant *used);
    /* What blocks an operation that holds the services of APP back (api/blocker.h), or NULL. */
    char *(*app_blocker)(struct describe *d, const char *app);
    /* Why the data of the unsaved task T cannot be saved, or NULL. */
    char *(*unsaved_blocker)(struct describe *d, const struct task *t);
    /* Appends to TEXT a way to move T, which its data ties to a draining node, or clears TEXT if the feature moves T. */
    void (*drain_hint)(const struct task *t, struct err *text);
    /* The number of items that the feature still has to copy from the draining node N. */
    uint32_t (*drain_copies)(const struct sched *s, const struct node *n);
    /* Adds a line to LIST for each item that only N has, if the state alone does not tell (only_copy.h). 0 or -ENOMEM. */
    int (*list_only_on)(const struct sched *s, const struct node *n, struct strv *list);

    /* `orlop why`. WHY_TASK returns true if its lines replace the standard explanation. */
    bool (*why_task)(struct why *w, const struct task *t);
    void (*why_service)(struct why *w, const struct service *svc);
    void (*why_app)(struct why *w, const struct app *a);

    /* Fills in the zeroed RET if proxies publish the HTTP API. Called after every change of the state. */
    void (*published_http)(const struct sched *s, struct http_published *ret);

    /* Node views (session/view.h); 0 or -ENOMEM. OUT may borrow from the state and from A. */
    uint64_t (*view_version)(const struct state *s); /* log index of VIEW_NODE's last change */
    int (*view_node)(const struct node *node, struct arena *a, Orlop__Wanted *out);
    /* Called for the first network of SVC that is not internal. */
    int (*view_service)(const struct service *svc, const struct node *node, struct arena *a,
                        Orlop__ViewService *out);
    int (*view_task)(const struct task *t, struct arena *a, Orlop__TaskSpec *out);
};

extern const struct feature *const sched_features[SCHED_FEATURES_MAX + 1]; /* ends with NULL */

/* Iterates over the features that implement HOOK. */
/* NOLINTBEGIN(bugprone-macro-parentheses) */
#define feature_each(f, hook)                                                                      \
    for (const struct feature *const *f##_at = sched_features, *f; (f = *f##_at); f##_at++)        \
        if (f->hook)
/* NOLINTEND(bugprone-macro-parentheses) */

/* The position of FEATURE in sched_features and in sched.feature_data. */
static inline size_t feature_index(const struct feature *feature) {
    size_t i = 0;
    while (sched_features[i] && sched_features[i] != feature) i++;
    ensure(i < SCHED_FEATURES_MAX && sched_features[i]);
    return i;
}

static inline void *feature_data(const struct sched *s, const struct feature *feature) {
    return s->feature_data[feature_index(feature)];
}

#endif

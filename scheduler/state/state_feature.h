// SPDX-License-Identifier: Apache-2.0
/* How a feature (scheduler/features) extends the replicated state machine: its log entries, its
 * tables and its hooks. Every member is optional. Event loop only.
 * Hooks run inside apply, so they must be deterministic. Unless noted, they return 0, -ENOMEM
 * (fatal), or another negative errno with a message in WHY, which rejects the entry. */
#ifndef ORLOP_SCHEDULER_STATE_STATE_FEATURE_H
#define ORLOP_SCHEDULER_STATE_STATE_FEATURE_H

#include <errno.h>

#include "proto/base/buf.h"
#include "proto/base/str.h"
#include "state.h"

enum { ENTRY_NOT_HANDLED = 1 };

/* What remains of the state that `orlop restore` has replaced. */
struct consequences;

struct replaced_state {
    struct map tenants; /* the feature that owns the rows frees them */
    bool users_kept;    /* the users are still those of the replaced state */
};

struct state_feature {
    /* --- log entries --- */

    /* Returns ENTRY_NOT_HANDLED for entries of other features. An entry whose message begins with a
     * RequestId is a client write: it is applied once, and may fill RESPONSE. */
    int (*apply)(struct state *s, const Orlop__Entry *e, struct buf *response, struct err *why);
    /* See apply_admits(). Returns 0 for requests of other features. */
    int (*admit)(const struct state *s, Orlop__Entry__WhatCase what, const void *request,
                 struct err *why);
    /* Precedes the admission of every client write, to protect the objects that the feature manages. */
    int (*guard)(const struct state *s, Orlop__Entry__WhatCase what, const void *request,
                 struct err *why);
    /* If E is a write for a tenant, sets *TENANT, or *APP to a qualified app name. */
    void (*entry_owner)(const Orlop__Entry *e, const char **tenant, const char **app);

    /* --- tables, which start zeroed --- */

    /* Raft snapshots. OUT may borrow from S. A loader returns -EBADMSG for corrupt data. */
    int (*save)(struct arena *a, const struct state *s, Orlop__Snapshot *out);
    int (*load_before_apps)(struct state *s, const Orlop__Snapshot *m, struct err *why);
    int (*load)(struct state *s, const Orlop__Snapshot *m, struct err *why);
    void (*fini)(struct state *s);
    /* The cluster's time went back: clamps timestamps to s->now_ms (clock_set.h). */
    int (*clamp_times)(struct state *s);
    /* A backup has been loaded. Running containers are adopted afterwards. */
    int (*backup_restored)(struct state *s, struct replaced_state *old);

    /* --- apps --- */

    /* Checks and may edit P, the unsealed next revision of A (NULL for a new app). */
    int (*prepare_revision)(const struct state *s, const struct app *a, struct spec *p,
                            bool at_admission, struct err *why);
    /* Admission of P, the sealed next revision of A (NULL for a new app). A restore skips it, because the user
     * cannot edit a saved definition. */
    int (*admit_deployment)(const struct state *s, const struct app *a, const struct spec *p,
                            struct err *why);
    /* A's spec has replaced OLD; its services are not updated yet. */
    int (*revision_installed)(struct state *s, struct app *a, const struct spec *old);
    /* A client has begun to remove APP, with or without its VOLUMES. */
    int (*app_removing)(struct state *s, const char *app, bool volumes);
    /* The removal of A ends: appends to KEPT, which is empty, a sentence on what the feature has kept of it. */
    void (*describe_kept)(const struct state *s, const struct app *a, struct buf *kept);
    /* Whether the feature deploys the revisions of A, rather than a user. */
    bool (*deploys_app)(const struct app *a);
    /* A user has stopped or started SVC as a whole. */
    void (*service_stopped)(struct state *s, struct service *svc, bool stopped);
    /* Whether the one-off SVC must not start yet. WHY may be NULL. */
    bool (*oneoff_waits)(const struct service *svc, struct err *why);
    /* -ENODATA if T must not be assigned to a node yet, because its data is missing. */
    int (*check_task_data)(const struct task *t, struct err *why);
    /* Whether tenants must not publish PORT. */
    bool (*reserves_port)(const struct state *s, const Orlop__Port *port);
    /* Calls VISIT for the manifest of each snapshot, restore or move that needs its images. */
    void (*visit_saved_apps)(const struct state *s, void (*visit)(void *ctx, const Orlop__App *app),
                             void *ctx);

    /* --- previews --- */

    /* The row M was created, or has changed its state. Only -ENOMEM is returned. */
    int (*preview_changed)(struct state *s, const Orlop__Preview *m);

    /* --- data on nodes --- */

    /* N has lost, or now has, the disk that n->store identifies. */
    int (*disk_lost)(struct state *s, const struct node *n);
    int (*disk_found)(struct state *s, const struct node *n);
    /* Add a line to LIST for each item that only N has, or that BACKUP lacks (only_copy.h). */
    int (*list_only_on)(const struct node *n, struct strv *list);
    /* Adds what the valid write REQUEST would do besides its purpose (consequences/consequences.h). */
    void (*list_consequences)(const struct state *s, Orlop__Entry__WhatCase what,
                              const void *request, struct consequences *list);
    int (*list_not_in)(const struct state *s, const struct state *backup, struct strv *list);
    /* Returns 1 if a backup has E, with the command that restores it in COMMAND (ERR_TEXT_MAX bytes). */
    int (*find_backup)(const struct state *s, const Orlop__DataEntry *e, char *command);
    /* Returns 1 while a restore of the cluster has yet to bring back the data of APP. */
    int (*is_restoring)(const struct state *s, const char *app);
    /* Return 1 if a standby has a copy of VOLUME, or of a volume of T. ADVICE (ERR_TEXT_MAX bytes) says how to use it. */
    int (*find_standby)(const struct state *s, const char *volume, char *advice);
    int (*find_task_standby)(const struct task *t, char *advice);

    /* --- tenants --- */

    void (*tenant_changing)(struct state *s); /* before any tenant is created or updated */
    int (*check_tenant_removal)(const struct state *s, const char *tenant, struct err *why);
    void (*tenant_removed)(struct state *s, const char *tenant);
};

/* For loaders: turns the rejection R of a row, described by WHAT, into -EBADMSG. */
static inline int state_load_result(int r, const char *what, struct err *why) {
    return r < 0 && r != -ENOMEM ? err_say(why, -EBADMSG, "Raft snapshot: %s is damaged", what) : r;
}

/* For check_tenant_removal: TENANT still has WHAT, and `orlop COMMAND NAME` removes one. */
static inline int state_tenant_in_use(struct err *why, const char *tenant, const char *what,
                                      const char *command, const char *name) {
    return err_say(why, -EBUSY, "tenant %s has %s: `orlop --tenant %s %s %s` removes one of them",
                   tenant, what, tenant, command, tenant_bare(name));
}

/* NULL-terminated; defined in scheduler/features/state_features.c. */
extern const struct state_feature *const state_features[];

/* Calls HOOK of each feature until one returns nonzero, and evaluates to that result, or 0. */
#define STATE_FEATURES_CALL(hook, ...)                                                             \
    ({                                                                                             \
        int result_ = 0;                                                                           \
        for (const struct state_feature *const *f_ = state_features; !result_ && *f_; f_++)        \
            if ((*f_)->hook) result_ = (*f_)->hook(__VA_ARGS__);                                   \
        result_;                                                                                   \
    })

/* Calls a void HOOK of every feature. */
#define STATE_FEATURES_NOTIFY(hook, ...)                                                           \
    do {                                                                                           \
        for (const struct state_feature *const *f_ = state_features; *f_; f_++)                    \
            if ((*f_)->hook) (*f_)->hook(__VA_ARGS__);                                             \
    } while (0)

#endif

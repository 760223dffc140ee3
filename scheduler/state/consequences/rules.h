// SPDX-License-Identifier: Apache-2.0
/* The rules that consequences.c applies. */
#ifndef ORLOP_SCHEDULER_STATE_CONSEQUENCES_RULES_H
#define ORLOP_SCHEDULER_STATE_CONSEQUENCES_RULES_H

#include "consequences.h"

/* A deployment, rollback or restore. */
struct manifest_change {
    const struct state *state;
    const struct app *app;     /* NULL: a new one */
    const struct spec *before; /* its accepted release; NULL for a new app */
    const Orlop__App *after;   /* the whole app, with the services that the request leaves alone */
    enum spec_cause cause;
    struct consequences *list;
};

/* data.c */
void consequences__moved_data(const struct manifest_change *c, const Orlop__Service *next);
/* The same for an app that is down. */
void consequences__volumes_of_removed_app(const struct manifest_change *c, const char *app);
void consequences__volumes_of_other_apps(const struct manifest_change *c);
/* SVC (NULL: a new one) gets REPLICAS of NEXT, a service of MANIFEST. */
void consequences__writers(const struct service *svc, const Orlop__App *manifest,
                           const Orlop__Service *next, uint32_t replicas,
                           struct consequences *list);
void consequences__scaling_to_zero(const struct service *svc, struct consequences *list);
/* T is removed, and nobody has asked to delete its data. */
void consequences__removed_container(const struct task *t, struct consequences *list);
void consequences__node_leaves(const struct node *n, bool is_removed, struct consequences *list);

/* returns.c */
void consequences__old_secrets(const struct manifest_change *c, const Orlop__Service *next);
void consequences__old_variables(const struct manifest_change *c, const Orlop__Service *next);
void consequences__old_files(const struct manifest_change *c, const Orlop__Service *next);
void consequences__old_software(const struct manifest_change *c, const Orlop__Service *next);

/* access.c */
void consequences__wider_access(const struct manifest_change *c, const Orlop__Service *next);

/* project.c */
void consequences__other_project(const struct manifest_change *c, const Orlop__AppApplyRequest *r);
/* A may be NULL. */
void consequences__removal_by_other_project(const struct app *a, const Orlop__AppRemoveRequest *r,
                                            struct consequences *list);

#endif

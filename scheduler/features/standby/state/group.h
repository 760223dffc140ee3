// SPDX-License-Identifier: Apache-2.0
/* A service with x-orlop.standby as the state has it now, and the choice of its standby node. Pure; event loop only. */
#ifndef ORLOP_SCHEDULER_FEATURES_STANDBY_STATE_GROUP_H
#define ORLOP_SCHEDULER_FEATURES_STANDBY_STATE_GROUP_H

#include "proto/model/standby.h"
#include "scheduler/features/snapshots/state/standbys.h"

/* Borrows from the state. */
struct standby {
    const struct state *state;
    const struct service *owner;
    const Orlop__StandbyPolicy *policy;
    struct standby_group group;
    const struct service *members[STANDBY_GROUP_MAX];
    const char *volumes[STANDBY_VOLUMES_MAX]; /* those that have been placed on a node */
    size_t n_members, n_volumes;
    const struct node *primary; /* has the first of those; may be NULL */
    const Orlop__Standby *row;  /* NULL: no standby node is chosen */
    const struct node *node;    /* of `row` */
};

/* False: SVC is NULL or has no standby. */
must_use bool standby_of(const struct service *svc, struct standby *ret);
/* Iterates over the standbys of A, like map_next(). */
must_use bool standby_next(const struct app *a, size_t *pos, struct standby *ret);
/* Whether SVC should have a running container. */
bool standby_service_should_run(const struct service *svc);
/* The size limit of VOLUME; 0: none. */
uint64_t standby_volume_limit(const struct standby *b, const char *volume);
/* Whether the ready copy has all volumes. */
bool standby_has_copy(const struct standby *b);

/* Checks that the volumes can be copied now. -EAGAIN: they do not exist yet. */
must_use int standby_check_primary_volumes(const struct standby *b, struct err *why);
/* Fails if the group has data that a promotion would leave behind, or shares a volume with another app. */
must_use int standby_check_covers_all_data(const struct standby *b, struct err *why);
/* Checks that N (may be NULL) could run the group now. -ENOSPC: it could at least keep the copy. */
must_use int standby_check_node(const struct standby *b, const struct node *n, struct err *why);
/* The best node other than the current standby, or NULL. Only a first one may lack room. */
const struct node *standby_choose_node(const struct standby *b, struct err *why);
/* -ENOSPC if APP cannot have another standby record. */
must_use int standby_check_limit(const struct state *s, const char *app, struct err *why);
/* Appends to W the fills that put COPY in place on the standby node. Check A's `exhausted` flag. */
void standby_add_volumes_to_swap(struct arena *a, const struct standby *b,
                                 const Orlop__StandbyCopy *copy, Orlop__Swap *w);

#endif

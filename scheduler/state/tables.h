// SPDX-License-Identifier: Apache-2.0
/* Creates and deletes rows of the state, for apply and Raft snapshots. Event loop only. -ENOMEM is fatal (see
 * apply.h), so nothing is rolled back. */
#ifndef ORLOP_SCHEDULER_STATE_TABLES_H
#define ORLOP_SCHEDULER_STATE_TABLES_H

#include "changes.h"
#include "state.h"

must_use int state__add_app(struct state *s, const char *name, struct app **ret);
must_use int state__add_service(struct state *s, struct app *a, const char *name,
                                struct service **ret);
must_use int state__add_task(struct state *s, struct service *svc, const char *id, uint32_t slot,
                             struct spec *spec, struct task **ret);
must_use int state__add_node(struct state *s, const char *name, struct node **ret);
must_use int state__set_node_number(struct node *n, uint32_t number); /* NUMBER must be unused */
void state__delete_node(struct state *s, struct node *n);             /* N must have no tasks */
must_use int state__add_client(struct state *s, const char *key, struct client **ret);

void state__free_app(struct app *a); /* without its services and networks */
must_use int state__delete_service(struct state *s, struct service *svc);
must_use int state__delete_task(struct state *s, struct task *t); /* leaves a tombstone */
must_use int state__set_client_tenant(struct client *c, const char *tenant);
must_use int state__set_client_error(struct client *c, int code, const char *text);
void state__delete_client(struct state *s, struct client *c);

must_use int state__set_node_inventory(struct node *n,
                                       const Orlop__Inventory *inv); /* NULL: none */

/* A NULL VALUE removes the label. */
must_use int state__set_label(struct node *n, const char *name, const char *value);

/* Assigns T to N. If HOLDS, its resources count there until state__release_task_resources(). */
void state__assign_task_to_node(struct task *t, struct node *n, bool holds);
/* Frees T's resources once its sandbox is gone, and starts the cooldown of its addresses. */
must_use int state__release_task_resources(struct state *s, struct task *t);
/* Moves T to revision P without replacing it. */
void state__set_task_spec(struct task *t, struct spec *p);

/* A fact records that a one-shot service has completed with the spec HASH. */
bool state__has_completed_hash(const struct service *svc, const char *hash);
void state__record_completed_hash(struct service *svc, const char *hash);

static inline void state__bump(uint64_t *mod, uint64_t *before, uint64_t idx) {
    if (*mod != idx) *before = *mod;
    *mod = idx;
}
/* Version check that ignores changes made by the current batch, whose entries were planned from the same state. */
static inline bool state__mod_is(uint64_t mod, uint64_t before, uint64_t named, uint64_t idx) {
    return named == mod || (mod == idx && named == before);
}

#endif

// SPDX-License-Identifier: Apache-2.0
/* scheduler/state/tables.h - making and deleting the rows of the tables; for apply*.c and
 * snapshot.c.
 *
 * Thread   [loop]. -ENOMEM from any of these ends the process (apply.h says why), so nothing is
 *          undone.
 */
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
must_use int state__number_node(struct node *n, uint32_t number); /* that no other has */
void state__delete_node(struct state *s, struct node *n);         /* nothing is left of it */
must_use int state__add_client(struct state *s, const char *key, struct client **ret);

void state__free_app(struct app *a); /* without its services and networks */
must_use int state__delete_service(struct state *s, struct service *svc);
must_use int state__delete_task(struct state *s, struct task *t); /* leaves a tombstone */
void state__delete_client(struct state *s, struct client *c);

must_use int state__take_inventory(struct node *n, const Orlop__Inventory *inv); /* NULL: none */

/* VALUE NULL: without it. */
must_use int state__set_label(struct node *n, const char *name, const char *value);

/* T moves to NODE: accounted there until state__release, if it HOLDS anything. */
void state__place(struct task *t, struct node *n, bool holds);
/* Its sandbox is gone: addresses start their rest, resources are free. */
must_use int state__release(struct state *s, struct task *t);
/* T goes on as a task of P, which says the same of it. */
void state__respec(struct task *t, struct spec *p);

must_use int state__push_history(struct app *a, struct spec *old); /* TAKES OLD */
void state__trim_history(struct app *a);
bool state__has_fact(const struct service *svc, const char *hash);
void state__add_fact(struct service *svc, const char *hash);

static inline void state__bump(uint64_t *mod, uint64_t *before, uint64_t idx) {
    if (*mod != idx) *before = *mod;
    *mod = idx;
}
/* Entries of one batch were planned from one state: the first one does not void the others. */
static inline bool state__mod_is(uint64_t mod, uint64_t before, uint64_t named, uint64_t idx) {
    return named == mod || (mod == idx && named == before);
}

#endif

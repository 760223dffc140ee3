// SPDX-License-Identifier: Apache-2.0
/* scheduler/state/changes.h - who hears of a change while an entry is applied: nodes, by the lists that their deltas are made
 * of, and the observer.
 *
 * Thread   [loop]. -ENOMEM as in tables.h.
 */
#ifndef ORLOP_SCHEDULER_STATE_CHANGES_H
#define ORLOP_SCHEDULER_STATE_CHANGES_H

#include "state.h"

must_use int state__tomb(struct state *s, enum tomb_kind kind, uint64_t id, const char *name,
                         const char *node);
void state__free_tomb(struct tomb *t);
/* `down -v` took this volume; an app that is applied again with it takes that back. */
must_use int state__volume_gone(struct state *s, const char *name, uint64_t idx);
void state__volume_back(struct state *s, const char *name);
/* False: this entry has taken so many of its tenant that one more might push out what no node has heard of yet. */
bool state__volume_can_go(const struct state *s, const char *name);

/* Nodes must hear of it: to the end of its list, with the idx being applied. */
void state__touch_service(struct state *s, struct service *svc);
void state__touch_task(struct state *s, struct task *t);
void state__touch_node(struct state *s, struct node *n);
void state__touch_network(struct state *s, struct network *n);

void state__emit(struct state *s, enum change_kind kind, const struct app *a,
                 const struct service *svc, const struct task *t, const char *text);
void state__emit_node(struct state *s, enum change_kind kind, const struct node *n,
                      const char *text);

#endif

// SPDX-License-Identifier: Apache-2.0
/* Change tracking during apply: the change lists and tombstones from which node deltas are built, and events for the
 * observer. Event loop only. -ENOMEM is fatal, as in tables.h. */
#ifndef ORLOP_SCHEDULER_STATE_CHANGES_H
#define ORLOP_SCHEDULER_STATE_CHANGES_H

#include "state.h"

must_use int state__add_tombstone(struct state *s, enum tomb_kind kind, uint64_t id,
                                  const char *name, const char *node);
void state__free_tomb(struct tomb *t);
/* Record that `down -v` removed a volume, or cancel that when an app declares it again. */
must_use int state__add_volume_tombstone(struct state *s, const char *name, uint64_t idx);
void state__drop_volume_tombstone(struct state *s, const char *name);
/* False if this entry has removed so many of the tenant's volumes that another could evict an undelivered tombstone. */
bool state__can_add_volume_tombstone(const struct state *s, const char *name);

/* Mark an object as changed at the current log index, so that the next deltas include it. */
void state__touch_service(struct state *s, struct service *svc);
void state__touch_task(struct state *s, struct task *t);
void state__touch_node(struct state *s, struct node *n);
void state__touch_network(struct state *s, struct network *n);

void state__emit(struct state *s, enum change_kind kind, const struct app *a,
                 const struct service *svc, const struct task *t, const char *text);
void state__emit_node(struct state *s, enum change_kind kind, const struct node *n,
                      const char *text);

#endif

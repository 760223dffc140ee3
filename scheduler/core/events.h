// SPDX-License-Identifier: Apache-2.0
/* scheduler/core/events.h - what happened, for people: the last changes.
 *
 * Role     whoever causes many pushes out the oldest ones; a tenant that has its share (state/shares.h) its own, and so
 *          does a plain node that has half of them.
 * Thread   [loop].
 * Limits   EVENTS_MAX events; texts are cut at EVENTS_TEXT_MAX. Every scheduler derives most of them from the log;
 *          problems/journal.h replicates the others, and stores all of them in snapshots.
 */
#ifndef ORLOP_SCHEDULER_CORE_EVENTS_H
#define ORLOP_SCHEDULER_CORE_EVENTS_H

#include "problems.pb-c.h"
#include "scheduler/state/state.h"

enum { EVENTS_MAX = 4096, EVENTS_TEXT_MAX = 256, EVENTS_LABELS_MAX = 4096 };

struct events;

must_use int events_new(struct events **ret);
void events_free(struct events *e);
void events_note(struct events *e, const struct change *c);
/* Of what is said again and again: where there is no room, it pushes out an earlier one with its text, not others'. */
void events_repeat(struct events *e, const struct change *c);
/* What a node has done to the image or volume NAME, which is not in the log. OF as an app's name, or "". */
void events_tell(struct events *e, const char *kind, int64_t time_ms, const char *of,
                 const char *name, const char *text);
void events_problem(struct events *e, const Orlop__Problem *m, bool open, int64_t time_ms);

/* For the journal. Moves *NUMBER to the first event from there on; false: there is none. *RET_LOCAL: this process has
 * created it without a log entry. */
bool events_seek(const struct events *e, uint64_t *number, bool *ret_local);
/* NUMBER is from events_seek. RET points to EVENT, whose strings are borrowed. */
void events_export(const struct events *e, uint64_t number, Orlop__JournalEvent *ret,
                   Orlop__Event *event);
void events_import(struct events *e, const Orlop__JournalEvent *m);
void events_clear(struct events *e); /* numbers keep rising */

uint64_t events_next(const struct events *e); /* number of the next event */
/* The first event from *NUMBER on that is still there, into OUT (strings borrowed until the next events_note), and
 * its number; false: there is none. */
bool events_get(const struct events *e, uint64_t *number, Orlop__Event *out);
/* What the limit was that APP's tenant has reached since SINCE_MS; NULL: none. */
const char *events_limit(const struct events *e, const char *app, int64_t since_ms);
const char *events_kind(const struct change *c);
/* All kinds that there are, from 0 on, with "" between them; NULL behind the last. */
const char *events_kind_at(size_t i);

#endif

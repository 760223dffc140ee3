// SPDX-License-Identifier: Apache-2.0
/* The buffer of recent events. It holds EVENTS_MAX, with texts truncated to EVENTS_TEXT_MAX, and evicts the oldest.
 * A tenant at its share (state/shares.h), or a worker node with half of the buffer, evicts its own events.
 * Every scheduler derives most events from the log; problems/journal.h replicates the others and stores all in Raft
 * snapshots. Loop thread only. */
#ifndef ORLOP_SCHEDULER_CORE_EVENTS_H
#define ORLOP_SCHEDULER_CORE_EVENTS_H

#include "problems.pb-c.h"
#include "scheduler/state/state.h"

enum { EVENTS_MAX = 4096, EVENTS_TEXT_MAX = 256, EVENTS_LABELS_MAX = 4096 };

struct events;

must_use int events_new(struct events **ret);
void events_free(struct events *e);
void events_note(struct events *e, const struct change *c);
/* For recurring events: when the buffer is full, evicts an earlier one with the same text. */
void events_repeat(struct events *e, const struct change *c);
/* Records a node's unlogged operation on the image or volume NAME. OF has the form of an app name, or is "". */
void events_emit(struct events *e, const char *kind, int64_t time_ms, const char *of,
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
/* Returns the first retained event from *NUMBER on, and its number. OUT's strings are valid until the next
 * events_note. False: there is none. */
bool events_get(const struct events *e, uint64_t *number, Orlop__Event *out);
/* Describes a limit that APP's tenant has reached since SINCE_MS; NULL: none. */
const char *events_limit(const struct events *e, const char *app, int64_t since_ms);
const char *events_kind(const struct change *c);
/* Enumerates the event kinds. Unused indexes yield "", and NULL marks the end. */
const char *events_kind_at(size_t i);

#endif

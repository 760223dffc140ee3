// SPDX-License-Identifier: Apache-2.0
/* Expands volume name templates: "data-{{.Task.Slot}}" is one volume per replica (proto/model/template.h). Nodes receive
 * only expanded names. Read-only; any thread. */
#ifndef ORLOP_SCHEDULER_STATE_DATA_VOLNAME_H
#define ORLOP_SCHEDULER_STATE_DATA_VOLNAME_H

#include "proto/base/str.h"
#include "proto/model/template.h"
#include "scheduler/state/state.h"

/* V's name for replica SLOT of DEF. A one-off uses the volumes of its service's first replica. */
const char *volname_of(const Orlop__Volume *v, const Orlop__Service *def, uint32_t slot,
                       char buf[static TEMPLATE_VOLUME_MAX]);
/* NULL unless M mounts a named volume. */
const Orlop__Volume *volname_mounted(const struct spec *p, const Orlop__Mount *m);
/* How many slots must be expanded to get all of V's names. */
uint32_t volname_count_expansions(const Orlop__Volume *v, uint32_t replicas);
/* Whether V expands to NAME for any current or former replica. */
bool volname_expands_to(const struct spec *p, const Orlop__Volume *v, const char *name);
/* Appends V's expanded names for current replicas, and for former ones whose location is known. No duplicates; the
 * order is deterministic. -ENOMEM. */
must_use int volname_list_expansions(const struct state *s, const struct app *a,
                                     const Orlop__Volume *v, struct strv *ret);

/* The sealed revision P names the volume of this full NAME. */
bool volname_is_in_spec(const struct spec *p, const char *name);
/* Whether A uses VOLUME now, or would after a failed update rolls back. */
bool volname_is_used_by_app(const struct app *a, const char *volume);
/* The same, unless A is removed apart from tasks on dead nodes. */
bool volname_is_user(const struct app *a, const char *volume);
/* An app, not BUT (may be NULL), that names the volume of this full name; NULL = none. */
const struct app *volname_user(const struct state *s, const char *volume, const struct app *but);
/* Fills the empty RET with one task for each older revision that A's tenant still runs. -ENOMEM. */
must_use int volname_collect_old_running_specs(const struct app *a, struct index *ret);
/* The app of one of these that names VOLUME; NULL: none does. */
const struct app *volname_find_app_in_old_specs(const struct index *older, const char *volume);
/* T mounts the volume NAME. */
bool volname_is_mounted_by_task(const struct task *t, const char *name);

#endif

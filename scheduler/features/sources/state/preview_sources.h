// SPDX-License-Identifier: Apache-2.0
/* The sources of previews. A ready preview of a pull request has an ordinary row in the table of sources, which is derived
 * from the original's. Event loop only; the functions that change the state are deterministic, and return 0 or -ENOMEM. */
#ifndef ORLOP_SCHEDULER_FEATURES_SOURCES_STATE_PREVIEW_SOURCES_H
#define ORLOP_SCHEDULER_FEATURES_SOURCES_STATE_PREVIEW_SOURCES_H

#include "scheduler/state/state.h"

/* Whether ORIGINAL's settings ask for previews of pull requests. */
bool preview_sources_are_wanted(const struct state *s, const char *original);
/* Can the pull requests of ORIGINAL be listed now? WHY may be NULL. */
must_use int preview_sources_check_original(const struct state *s, const char *original,
                                            struct err *why);
/* As state_feature.admit, for the requests of previews. */
must_use int preview_sources_admit(const struct state *s, Orlop__Entry__WhatCase what,
                                   const void *request, struct err *why);

/* As state_feature.preview_changed. */
must_use int preview_sources_preview_changed(struct state *s, const Orlop__Preview *p);
/* Copies the settings, credentials and pause of ORIGINAL's source to those of its previews. */
must_use int preview_sources_update(struct state *s, const char *original);
/* Whether the numbers of pull requests mean the same with both settings. */
bool preview_sources_same_repository(const Orlop__SourceSettings *a,
                                     const Orlop__SourceSettings *b);
/* Closes the previews of ORIGINAL's pull requests. */
must_use int preview_sources_close_all(struct state *s, const char *original);

#endif

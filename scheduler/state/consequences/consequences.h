// SPDX-License-Identifier: Apache-2.0
/* Lists what a client's write would do besides its purpose: see README.md. Pure; event loop only. */
#ifndef ORLOP_SCHEDULER_STATE_CONSEQUENCES_CONSEQUENCES_H
#define ORLOP_SCHEDULER_STATE_CONSEQUENCES_CONSEQUENCES_H

#include "proto/base/str.h"
#include "proto/model/consequence.h"
#include "scheduler/state/state.h"

/* REQUEST is the message of a log entry of type WHAT, and is valid. Adds its consequences to LIST, marks those that it
 * allows, and sets the plan. -EINVAL: its consent is malformed. -ESTALE: it is for another plan. -ENOMEM. */
must_use int consequences_of_write(const struct state *s, Orlop__Entry__WhatCase what,
                                   const void *request, struct consequences *list, struct err *why);

/* For a restore, which deploys the services ONLY (none: all) of MANIFEST. */
void consequences_of_restore(const struct app *a, const Orlop__App *manifest,
                             const struct strv *only, struct consequences *list);

/* Adds the external networks, secrets and configs that MANIFEST needs and the cluster lacks. */
void consequences_list_missing(const struct state *s, const Orlop__App *manifest,
                               struct consequences *list);

/* Names the state of the app called NAME, which need not exist. NULL: out of memory. */
const char *consequences_name_plan(const struct state *s, const char *name, struct arena *a);
/* -ESTALE unless PLAN is empty or names that state. */
must_use int consequences_check_plan(const struct state *s, const char *name, const char *plan,
                                     struct err *why);

#endif

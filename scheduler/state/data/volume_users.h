// SPDX-License-Identifier: Apache-2.0
/* Finds the apps that use each of many volumes, without visiting every app for every volume. An index is valid until
 * the state changes. Read-only; any thread. */
#ifndef ORLOP_SCHEDULER_STATE_DATA_VOLUME_USERS_H
#define ORLOP_SCHEDULER_STATE_DATA_VOLUME_USERS_H

#include "proto/base/vec.h"
#include "scheduler/state/state.h"

struct volume_users { /* starts zeroed */
    const struct state *state;
    struct map declared;               /* volume -> the only app that declares it, or this index */
    VEC(const struct app *) templated; /* apps with volume names that must be matched */
};

must_use int volume_users_init(struct volume_users *x, const struct state *s);
void volume_users_fini(struct volume_users *x); /* also after a failure */

/* As volname_user(). */
const struct app *volume_users_find(const struct volume_users *x, const char *volume,
                                    const struct app *but);

#endif

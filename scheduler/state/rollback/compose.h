// SPDX-License-Identifier: Apache-2.0
/* Builds the manifest of a rollback from its target and the current release. Pure. */
#ifndef ORLOP_SCHEDULER_STATE_ROLLBACK_COMPOSE_H
#define ORLOP_SCHEDULER_STATE_ROLLBACK_COMPOSE_H

#include "proto/base/str.h"
#include "rollback.h"

struct rollback_input {
    const struct app *app;
    const struct spec *accepted, *target;
    struct strv named; /* services of the target; empty: the whole app */
    enum rollback_mode { ROLLBACK_FILE, ROLLBACK_CODE, ROLLBACK_ALL } mode;
};

/* The manifest that has the current definition of SERVICE. A rollback abandons the candidate, but not the data that its
 * containers have begun to write. */
const struct spec *rollback_current_spec(const struct app *a, const struct spec *accepted,
                                         const char *service);

/* Sets RET's manifest, and notes the services that do not go back. -ENOMEM. */
must_use int rollback_compose(const struct rollback_input *in, struct arena *arena,
                              struct rollback *ret);

#endif

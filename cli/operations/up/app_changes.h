// SPDX-License-Identifier: Apache-2.0
/* Warns about secrets and configs that a rollback changes. Prints names, never values. */
#ifndef ORLOP_CLI_OPERATIONS_UP_APP_CHANGES_H
#define ORLOP_CLI_OPERATIONS_UP_APP_CHANGES_H

#include "cli/client/client.h"
#include "cli/core/args.h"

/* REVISION 0 is the newest. *RET is allocated in A, or NULL if there is no such app or revision. 0 or an exit code. */
must_use int app_changes_fetch_revision(struct client *c, const char *app, uint64_t revision,
                                        struct arena *a, const Orlop__App **ret);
/* Only for messages that may be omitted: returns NULL on any failure, without printing. */
const Orlop__App *app_changes_try_revision(struct client *c, const char *app, uint64_t revision,
                                           struct arena *a);
/* The same for the newest revision or, if that was rejected, the accepted release. */
const Orlop__App *app_changes_try_accepted(struct client *c, const char *app, struct arena *a);
/* Adds to RET the services that mount a changed secret or config, and are not in EXCEPT. Either revision may be NULL. */
void app_changes_list_affected_services(const Orlop__App *before, const Orlop__App *after,
                                        const struct strv *except, struct strv *ret);
/* Adds to RET the other services that have yet to get the current value of a secret or config of SELECTED. A repeated
 * command writes no new value, but must wait for them as the first one did. 0 or an exit code. */
must_use int app_changes_list_pending_services(struct client *c, const char *app,
                                               const struct strv *selected, struct strv *ret);

#endif

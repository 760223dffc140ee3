// SPDX-License-Identifier: Apache-2.0
/* Compares two revisions of an app, apart from their services. Prints names, never values. */
#ifndef ORLOP_CLI_COMMANDS_APP_CHANGES_H
#define ORLOP_CLI_COMMANDS_APP_CHANGES_H

#include "cli/client/client.h"
#include "proto/base/buf.h"

/* REVISION 0 is the newest. The result is allocated in A. Returns NULL on failure, without printing. */
const Orlop__App *app_changes_fetch(struct client *c, char *app, uint64_t revision,
                                    struct arena *a);
/* Appends to the comma-separated list in OUT: "secret password changed, volume data new". */
void app_changes_describe(const Orlop__App *before, const Orlop__App *after, struct buf *out);
/* Warns about each secret and config to which a rollback gives another value. Either revision may be NULL. */
void app_changes_warn(const Orlop__App *before, const Orlop__App *after);

#endif

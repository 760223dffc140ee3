// SPDX-License-Identifier: Apache-2.0
/* Syncs local changes and deletions into containers. One tar archive is sent in a COPY request per container, so the
 * image needs no tools. */
#ifndef ORLOP_CLI_OPERATIONS_WATCH_SYNC_H
#define ORLOP_CLI_OPERATIONS_WATCH_SYNC_H

#include "cli/client/client.h"
#include "trigger.h"

/* CHANGED has absolute paths; missing ones are deleted. CONTAINERS has IDs, and one failure does not stop the
 * others. *RET_REACHED counts successes. Returns 0, the last exit code, or silently SYNC_AGAIN if a container was
 * between states. */
enum { SYNC_AGAIN = -1 };
must_use int sync_files(struct cli *cli, const struct trigger *t, const struct strv *changed,
                        const struct strv *containers, size_t *ret_reached);

/* Writes the archive to OUT. Returns an exit code. */
must_use int sync_pack(const struct trigger *t, const struct strv *changed, int out);

#endif

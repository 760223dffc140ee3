// SPDX-License-Identifier: Apache-2.0
/* cli/watch/sync.h - files of ours into containers, and out of them.
 *
 * Role     one tar for all that has changed, a COPY for each container: nothing is needed in the image.
 * Thread   one.
 */
#ifndef ORLOP_CLI_WATCH_SYNC_H
#define ORLOP_CLI_WATCH_SYNC_H

#include "cli/link/client.h"
#include "trigger.h"

/* CHANGED: absolute paths; those that are gone here go there. CONTAINERS: ids; one that refuses them keeps them from
 * no other. *RET_REACHED: how many have them. 0 or the last exit code; SYNC_AGAIN: one was neither running nor
 * stopped, which is over soon and was not said. */
enum { SYNC_AGAIN = -1 };
must_use int sync_files(struct cli *cli, const struct trigger *t, const struct strv *changed,
                        const struct strv *containers, size_t *ret_reached);

/* Its tar, into OUT. An exit code. */
must_use int sync_pack(const struct trigger *t, const struct strv *changed, int out);

#endif

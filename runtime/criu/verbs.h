// SPDX-License-Identifier: Apache-2.0
/* runtime/criu/verbs.h - the two things that orlop-criu does.
 *
 * Role     CRIU keeps the processes, their IPC namespace, and what they have in a tmpfs of their own. All else is the new
 *          sandbox's: cgroup, network, host name, streams, and each mount that comes from outside. The file CRIU_OUTSIDE among
 *          the images names the last two, each with a NUL behind it: what CRIU calls the three streams ("" where one is no
 *          FIFO), then the mounts' targets. CRIU calls a mount by its number there.
 */
#ifndef ORLOP_CRIU_VERBS_H
#define ORLOP_CRIU_VERBS_H

#include <stdint.h>

#include "runtime/base/err.h"

#define CRIU_OUTSIDE "orlop-outside"
enum { CRIU_STREAMS = 3, CRIU_OUTSIDE_BYTES = 1 << 20 };

struct criu_save {
    const char *criu, *pid, *cgroup_parent, *cgroup, *streams, *probes;
};

must_use int criu_save(const struct criu_save *s, struct err *err);
must_use int criu_resume(const char *criu, int32_t *ret_pid, struct err *err);

#endif

// SPDX-License-Identifier: Apache-2.0
/* scheduler/state/quota_bytes.h - how much manifests may take, with all revisions and one-offs.
 *
 * Role     the snapshot has all of them, and a scheduler reads none that is larger than raft/raftlog.h allows. One app
 *          has room in any case for as many revisions as are kept, however large each is.
 * Thread   [loop]. Pure.
 */
#ifndef ORLOP_SCHEDULER_STATE_QUOTA_BYTES_H
#define ORLOP_SCHEDULER_STATE_QUOTA_BYTES_H

#include "quota_nodes.h"

enum {
    QUOTA_BYTES_ALL = 640 << 20,
    QUOTA_BYTES_TENANTS = QUOTA_BYTES_ALL / 4 * 3, /* of all of them: administrators have room */
    QUOTA_BYTES_TENANT = QUOTA_BYTES_ALL / 8,
};

/* May P come, a sealed revision of A (NULL: of a new app), or a one-off beside it? -EDQUOT, -ENOSPC. */
must_use int quota_bytes_check(const struct state *s, const struct app *a, const struct spec *p,
                               bool oneoff, struct err *why);
/* The same of the logins that come with a tenant's change. */
must_use int quota_bytes_check_logins(const struct state *s, const struct quota_nodes *q,
                                      struct err *why);
/* Unpacked, an empty label takes thirty times its bytes: a tenant has twice as much memory as the above. That differs between
 * versions, so it is asked before the log alone. */
must_use int quota_bytes_check_memory(const struct state *s, const struct quota_nodes *q,
                                      struct err *why);
/* So many runs of jobs may each app of TENANT get within that memory: for the leader, who writes them unasked. */
size_t quota_bytes_runs_left(const struct state *s, const char *tenant);

/* After A has got a revision, a one-off or a login. */
void quota_bytes_note(const struct app *a);
/* What all apps take. */
uint64_t quota_bytes_all(const struct state *s);

#endif

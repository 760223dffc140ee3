// SPDX-License-Identifier: Apache-2.0
/* Limits the total size of manifests, with all revisions and one-offs, so that Raft snapshots stay loadable
 * (raft/raftlog.h). The full history of one app of maximum size always fits. Pure; event loop only. */
#ifndef ORLOP_SCHEDULER_STATE_ADMISSION_QUOTA_BYTES_H
#define ORLOP_SCHEDULER_STATE_ADMISSION_QUOTA_BYTES_H

#include "scheduler/state/quota_nodes.h"

enum {
    QUOTA_BYTES_ALL = 640 << 20,
    QUOTA_BYTES_TENANTS = QUOTA_BYTES_ALL / 4 * 3, /* the rest is for administrators */
    QUOTA_BYTES_TENANT = QUOTA_BYTES_ALL / 8,
};

/* Checks P, a sealed revision or one-off of A (NULL: a new app). -EDQUOT, -ENOSPC. */
must_use int quota_bytes_check(const struct state *s, const struct app *a, const struct spec *p,
                               bool oneoff, struct err *why);
/* The same for the registry credentials in a tenant's request. */
must_use int quota_bytes_check_logins(const struct state *s, const struct quota_nodes *q,
                                      struct err *why);
/* Limits a tenant's decoded manifests to twice the sizes above; an empty label grows thirtyfold when decoded. Memory
 * use differs between releases, so only admission may check it. */
must_use int quota_bytes_check_memory(const struct state *s, const struct quota_nodes *q,
                                      struct err *why);
/* How many more job runs the leader may create for each app of TENANT within that memory limit. */
size_t quota_bytes_job_runs_left(const struct state *s, const char *tenant);

/* Call after A gains a revision, a one-off or registry credentials. */
void quota_bytes_add_to_cached_total(const struct app *a);
uint64_t quota_bytes_all(const struct state *s);

#endif

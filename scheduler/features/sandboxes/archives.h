// SPDX-License-Identifier: Apache-2.0
/* The archives of COPY steps, between their upload and the build. They are files without a name on the leader, so another
 * leader needs them uploaded again. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_SANDBOXES_ARCHIVES_H
#define ORLOP_SCHEDULER_FEATURES_SANDBOXES_ARCHIVES_H

#include "scheduler/core/sched.h"

enum { ARCHIVE_HASH_MAX = 128 };

/* Starts zeroed. */
struct archives {
    struct map by_ticket; /* -> struct archive */
};

bool archives_is_hash(const char *text);
/* Returns a borrowed descriptor, or -ENOENT. */
must_use int archives_find(struct archives *all, const char *tenant, const char *hash);
/* Fills RET, which borrows from ALL until the loop continues. */
must_use int archives_offer_upload(struct archives *all, const char *tenant, const char *hash,
                                   Orlop__SandboxBuildFile *ret, struct err *why);
/* Takes over STREAM; after an error, the caller fails it. DIRECTORY gives the file system. */
must_use int archives_receive(struct archives *all, const char *directory,
                              const Orlop__SandboxBuildUpload *q, struct bus_stream *stream,
                              struct err *why);
void archives_expire(struct archives *all);
void archives_fini(struct archives *all); /* after the bus has closed */

#endif

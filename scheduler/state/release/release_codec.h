// SPDX-License-Identifier: Apache-2.0
/* An app's releases in Raft snapshots. */
#ifndef ORLOP_SCHEDULER_STATE_RELEASE_RELEASE_CODEC_H
#define ORLOP_SCHEDULER_STATE_RELEASE_RELEASE_CODEC_H

#include "scheduler/state/state.h"

/* -ENOMEM. */
must_use int release_encode(const struct app *a, struct arena *arena, Orlop__SnapshotApp *out);
/* Call when A has its history, and its newest revision in `spec`. M may be NULL. -EBADMSG, -ENOMEM. */
must_use int release_decode(struct app *a, const Orlop__SnapshotRelease *m, struct err *err);

void release_encode_service(const struct service *svc, Orlop__SnapshotService *out);
must_use int release_decode_service(struct service *svc, const Orlop__SnapshotService *m,
                                    struct err *err);

#endif

// SPDX-License-Identifier: Apache-2.0
/* Serves the agent's requests. See runtime/image/fetch_protocol.h. */
#ifndef ORLOP_FETCH_SERVE_H
#define ORLOP_FETCH_SERVE_H

#include "runtime/fetch/registry.h"

/* Resolves the image of R, writes its manifest to the descriptor MANIFEST, then transfers blobs, one thread each,
 * until the agent disconnects. Waits for the threads unless ABANDON is set, in which case the process exits. */
void fetch_serve(int control, struct registry *r, int manifest, bool abandon);

#endif

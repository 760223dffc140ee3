// SPDX-License-Identifier: Apache-2.0
/* Chooses the node to fetch an image from. The scheduler names one, and relays the data itself if that node is
 * unreachable. A broken transfer resumes from another node.
 * Event loop only. Owns one scheduler request and one node connection, and frees itself after source_end. */
#ifndef ORLOP_AGENT_IMAGES_SOURCE_H
#define ORLOP_AGENT_IMAGES_SOURCE_H

#include "agent/images/images.h"
#include "agent/images/incoming.h"

/* Shorter than a sender's stall timeout, so that nodes downstream do not notice a failover. */
enum { SOURCE_DIAL_MS = 3000, SOURCE_STALL_MS = 30000 };

struct source;

struct source_ops {
    const struct bus_stream_ops *stream; /* for the image stream, with the same CTX */
    void (*opened)(void *ctx, struct bus_stream *s);
    void (*failed)(void *ctx, const struct err *err); /* instead of `opened`; may be synchronous */
    void (*stalled)(void *ctx); /* no progress for SOURCE_STALL_MS: close the stream */
};

/* Plans ARRIVAL, which must outlive source_end. REUSES_BLOBS: those that the store has are not fetched. */
must_use struct source *source_new(struct agent_images *a, struct arrival *arrival,
                                   bool reuses_blobs, const struct source_ops *ops, void *ctx);
void source_start_download(struct source *s, struct bus_conn *scheduler);
void source_record_progress(struct source *s); /* records progress; S may be NULL */
/* Resumes a broken transfer after the bytes that have arrived. If it returns true, `opened` or `failed` follows. */
bool source_resume_from_other_node(struct source *s);
void source_end(struct source *s, bool whole); /* no more callbacks; NULL allowed */

#endif

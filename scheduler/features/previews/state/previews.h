// SPDX-License-Identifier: Apache-2.0
/* The life of a preview. Clients create and close it, and the leader (../driver.h) reports its progress. Event loop only.
 *
 *   PREVIEW_OPEN ──► copying ──► ready ──► removing ──► (no row)
 *                       └─────────────────────▲ */
#ifndef ORLOP_SCHEDULER_FEATURES_PREVIEWS_STATE_PREVIEWS_H
#define ORLOP_SCHEDULER_FEATURES_PREVIEWS_STATE_PREVIEWS_H

#include "proto/model/snapshot_names.h"
#include "scheduler/state/previews.h"

enum {
    PREVIEWS_MAX = 1000, /* in the cluster, including those that are being removed */
    PREVIEWS_DEFAULT_MAX = 10,
    PREVIEW_DEFAULT_DAYS = 7,
    PREVIEW_DAYS_MAX = 365,
    PREVIEW_SHARED_MAX = 256,
    PREVIEW_TITLE_MAX = 256,
};

/* Whether M has expired at NOW_MS, or has lost its app or its original. */
bool preview_must_end(const struct state *s, const Orlop__Preview *m, int64_t now_ms);
/* Whether the app of M exists, with its copy of the data. */
bool preview_is_copied(const struct state *s, const Orlop__Preview *m);
/* Whether the app of M is gone, and no swap will create it. */
bool preview_app_is_gone(const struct state *s, const Orlop__Preview *m);
/* The temporary snapshot from which M is copied. Every leader derives the same name. */
char *preview_snapshot_name(const Orlop__Preview *m, char ret[static SNAP_TEMPORARY_NAME_MAX]);

/* Admission. Apply repeats these checks. */
must_use int previews_check_settings(const struct state *s, const Orlop__PreviewConfigureRequest *r,
                                     struct err *why);
must_use int previews_check_open(const struct state *s, const Orlop__PreviewRequest *r,
                                 struct err *why);
must_use int previews_check_close(const struct state *s, const Orlop__PreviewRequest *r,
                                  struct err *why);
/* The preview that R names, or NULL. */
Orlop__Preview *previews_find(const struct state *s, const Orlop__PreviewRequest *r);

/* For apply. */
must_use int previews_configure(struct state *s, const Orlop__PreviewConfigureRequest *r,
                                struct err *why);
must_use int previews_open(struct state *s, const Orlop__PreviewRequest *r, struct err *why);
must_use int previews_close(struct state *s, const Orlop__PreviewRequest *r, struct err *why);
must_use int previews_advance(struct state *s, const Orlop__PreviewProgress *e, struct err *why);
/* Starts to remove the preview APP, or the previews of APP. NULL: all previews. */
must_use int previews_end(struct state *s, const char *app);
/* Stores a copy of M, which may borrow from the row that it replaces. */
must_use int previews_put_row(struct map *table, const char *app, const ProtobufCMessage *m,
                              struct err *why);

#endif

// SPDX-License-Identifier: Apache-2.0
/* What a preview has besides its app: volumes, snapshots, variables and image names. No I/O. */
#ifndef ORLOP_SCHEDULER_FEATURES_PREVIEWS_STATE_LEFTOVER_H
#define ORLOP_SCHEDULER_FEATURES_PREVIEWS_STATE_LEFTOVER_H

#include "scheduler/state/state.h"

/* -EEXIST if anything belongs to the name APP. A preview would get it, and delete it in the end. */
must_use int preview_check_name_is_unused(const struct state *s, const char *app, struct err *why);

/* Fills `image_names` and `image_digests` of M from its app's revisions. They borrow from the state and from A. */
must_use int preview_list_images(const struct state *s, Orlop__Preview *m, struct arena *a);
/* Whether the tag FULL was built or uploaded for M. */
bool preview_owns_image_name(const Orlop__Preview *m, const char *full);

/* For apply. Only -ENOMEM is returned. */
must_use int preview_delete_snapshots(struct state *s, const char *app);
/* For apply, once M's app is gone. -EBUSY: the nodes must delete some volumes before they can be given more. */
must_use int preview_delete_leftovers(struct state *s, const Orlop__Preview *m, struct err *why);

#endif

// SPDX-License-Identifier: Apache-2.0
/* scheduler/state/images.h - what names of images mean, for when the machine is away that has given the name.
 *
 * Role     nodes have images, and the names that people gave them there; other nodes get what they run by its
 *          digest alone. The newest meaning of each name is here.
 * Thread   [loop].
 * Limits   STATE_IMAGES_MAX names; those that were given longest ago go first.
 */
#ifndef ORLOP_SCHEDULER_STATE_IMAGES_H
#define ORLOP_SCHEDULER_STATE_IMAGES_H

#include "state.h"

/* FULL: as image_name_parse has it. NULL: never heard of, or of an older release. */
const Orlop__ImageName *images_find(const struct state *s, const char *full);
/* IMAGE, as a Compose file has it, came as a file and means DIGEST. NULL: not so, or not known. */
const Orlop__ImageName *images_given(const struct state *s, const char *image, const char *digest);
/* TaskSpec's image_bytes, for D of TENANT (NULL: of none). 0 if that is so of all that D runs from and mounts. */
uint64_t images_share_bytes(const struct state *s, const Orlop__Tenant *tenant,
                            const Orlop__Service *d);
/* All of them, as map_next. */
const Orlop__ImageName *images_next(const struct state *s, size_t *pos);
/* What the apps of no tenant call FULL: of the one that was written last. NULL: none does. */
const char *images_of_apps(const struct state *s, const char *full);

/* The digests of what the revisions of A run from and mount are keys of RET, which borrows them. -ENOMEM. */
must_use int images_of_app(const struct app *a, struct map *ret);
must_use int images_of_snapshots(const struct state *s, struct map *ret); /* the same, of all */

/* A log entry, or a row of a snapshot: 0, -ENOMEM (fatal), or refused. */
must_use int images_take(struct state *s, const Orlop__ImageName *m, struct err *why);
must_use int images_put(struct arena *a, const struct state *s, Orlop__Snapshot *out);
void images_fini(struct state *s);

#endif

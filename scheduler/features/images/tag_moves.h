// SPDX-License-Identifier: Apache-2.0
/* Keeps a pull for one app's deployment from changing the image of another deployed app. Apps share tags, as in Docker,
 * so the record of each tag says what moved it last. If that was another app's deployment, a deployed app keeps its
 * digest. Leader only; loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_IMAGES_TAG_MOVES_H
#define ORLOP_SCHEDULER_FEATURES_IMAGES_TAG_MOVES_H

#include "scheduler/core/sched.h"
#include "state/tag_choice.h"

/* The pulls of a tenant (TENANT is not "") have their own tags. FULL is normalized by image_name_parse(). */
struct tag_key {
    const char *tenant, *full;
};

/* Fills RET for the tag's next record, with borrowed strings. APP's deployment, or with "" an explicit command, has found
 * DIGEST. Returns false if that changes nothing. */
bool tag_moves_next(struct sched *s, struct tag_key tag, const char *digest, const char *app,
                    Orlop__TagMove *ret);
/* Proposes E, an ImageName or a TenantTag; best effort. It counts at once, because the client of a pull may deploy before
 * the entry is committed. */
void tag_moves_propose(struct sched *s, Orlop__Entry *e);

/* tag_choice_of() for a request, which also sees the tags that are only proposed. */
struct tag_choice tag_moves_choose_image(const struct sched *s, const char *tenant, const char *app,
                                         const char *image);
/* tag_choice_is_outdated() for a request. IMAGE is the name in APP's Compose file, and STORED the caller's tag for it. */
bool tag_moves_is_outdated(const struct sched *s, const char *app, const char *image,
                           const char *stored);

#endif

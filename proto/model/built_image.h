// SPDX-License-Identifier: Apache-2.0
/* A deploy token or a source that builds without root must not move a tag that other apps use. So its images are stored as
 * "built.invalid/HASH/web:APP", where HASH stands for the name that the Compose file gives. The scheduler translates that
 * name in the app's requests. No registry can have that host. The functions are pure. */
#ifndef ORLOP_PROTO_MODEL_BUILT_IMAGE_H
#define ORLOP_PROTO_MODEL_BUILT_IMAGE_H

#define BUILT_IMAGE_PREFIX "built.invalid/"

/* The stored name of the image that APP builds as NAME. NULL if NAME is invalid, too long or has a digest. Free it. */
char *built_image_stored_name(const char *app, const char *name);
/* FULL is normalized by image_name_parse(). */
bool built_image_is_of(const char *full, const char *app);

#endif

// SPDX-License-Identifier: Apache-2.0
/* Commits an import or pull to the image store. Blocking. */
#ifndef ORLOP_IMAGE_COMMIT_H
#define ORLOP_IMAGE_COMMIT_H

#include "runtime/image/stage.h"

/* Moves G into the store and indexes the images FOUND; RET is the first. Requires the ingest lock. */
must_use int image__import_commit(struct image_stage *g, const struct image_index *found,
                                  struct image_info *ret, struct err *err);

/* Adds names to existing images. Returns -ENOENT, without a message, if one was removed. */
must_use int image__add_names_if_stored(struct image_store *s, const struct image_index *found,
                                        struct err *err);

#endif

// SPDX-License-Identifier: Apache-2.0
/* runtime/image/commit.h - the end of an import or pull. [pool] */
#ifndef ORLOP_IMAGE_COMMIT_H
#define ORLOP_IMAGE_COMMIT_H

#include "runtime/image/stage.h"

/* What G holds becomes the store's, then the images FOUND exist. RET is the first one. Under ingest. */
must_use int image__import_commit(struct image_stage *g, const struct image_index *found,
                                  struct image_info *ret, struct err *err);

/* New names for images that the store has. -ENOENT, without a word: it has one of them no longer. */
must_use int image__import_names(struct image_store *s, const struct image_index *found,
                                 struct err *err);

#endif

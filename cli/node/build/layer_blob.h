// SPDX-License-Identifier: Apache-2.0
/* Finds the blob of a layer that a build step reproduced and the store already has; Buildah cannot export such a
 * layer. For stored layers, a manifest's mapping from layer to blob is unchecked, so any image could inject a blob
 * into the result. Only verified blobs are used. STATE/build/made/DIFF caches their descriptors. */
#ifndef ORLOP_CLI_BUILD_LAYER_BLOB_H
#define ORLOP_CLI_BUILD_LAYER_BLOB_H

#include "base.h"

/* Records that Buildah exported layer DIFF as the blob LAYER. */
void layer_blob_record(const struct build_base *b, const char *diff, const json_t *layer);

/* Describes a blob of an image in ALL, or one added to the layout DIR. A new reference, or NULL with ERR. */
json_t *layer_blob_find(const struct build_base *b, const Orlop__ImageListAnswer *all,
                        const char *dir, const char *diff, struct err *err);

#endif

// SPDX-License-Identifier: Apache-2.0
/* An overlay that is mounted in a user namespace ignores the marks of opaque directories in the node's layers, so deleted files
 * would come back. A mask is an additional layer, directly below such a layer, with a whiteout for each of them. */
#ifndef ORLOP_CLI_BUILD_LAYER_MASK_H
#define ORLOP_CLI_BUILD_LAYER_MASK_H

#include "proto/base/err.h"

/* Appended to the path of a layer. The second is an empty file, which says that the layer hides all lower ones. */
#define LAYER_MASK_SUFFIX ".mask"
#define LAYER_MASK_ROOT_SUFFIX ".opaque"

/* Creates either of them beside SHOWN_AS, if the layer at PATH needs it. CACHE is a directory for the results of scans. */
must_use int layer_mask_create(const char *path, const char *shown_as, const char *cache,
                               struct err *err);

/* For root, and in a build without root. */
bool layer_mask_has_opaque_root(const char *path);

#endif

// SPDX-License-Identifier: Apache-2.0
/* Converts Buildah's output to an OCI layout for import. The layout holds only new layers, and refers to base layers
 * by the digests that they have in the store. */
#ifndef ORLOP_CLI_BUILD_RESULT_H
#define ORLOP_CLI_BUILD_RESULT_H

#include "base.h"
#include "proto/base/str.h"

/* Before `buildah push oci:DIR`: creates an empty file per stored layer, so that Buildah skips it. */
must_use int build_result_add_placeholders(const struct build_base *b, const char *dir,
                                           struct err *err);

/* After the push: completes the layout in DIR with IMAGE (struct dockerfile), and tags it with NAMES.
 * ALL lists this node's images. */
must_use int build_result_finish(const struct build_base *b, const Orlop__ImageListAnswer *all,
                                 const char *dir, const json_t *image, const struct strv *names,
                                 struct err *err);

/* Instead of those two: writes a layout to DIR that tags the stored image DIGEST with NAMES. False if a part of the image is
 * missing on this node, or is private to a tenant. */
bool build_result_reuse(const struct build_base *b, const char *digest, const char *dir,
                        const struct strv *names);

#endif

// SPDX-License-Identifier: Apache-2.0
/* Detects an image nested in an extra directory or archive, which would be mistaken for a root file system. */
#ifndef ORLOP_RUNTIME_IMAGE_ARCHIVE_NESTED_H
#define ORLOP_RUNTIME_IMAGE_ARCHIVE_NESTED_H

#include "runtime/image/archive/bundle.h"

/* Returns -EINVAL with the nested image's location. */
must_use int image__reject_nested_or_legacy(const struct image_bundle *b, struct err *err);

#endif

// SPDX-License-Identifier: Apache-2.0
/* Image store lookups. Blocking. */
#ifndef ORLOP_IMAGE_QUERY_H
#define ORLOP_IMAGE_QUERY_H

#include "runtime/image/store.h"

/* Describes the manifest HEX, optionally with its config. */
must_use int image__info(struct image_store *s, const char *hex, bool with_config,
                         struct image_info *ret, struct err *err);

#endif

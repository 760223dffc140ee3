// SPDX-License-Identifier: Apache-2.0
/* Parses image references and digests as Docker does. The functions are pure.
 * "nginx" means "docker.io/library/nginx:latest". The first component is a registry if it is "localhost" or has '.',
 * ':' or an upper-case letter. Names are stored in full and displayed short. "hex" means 64 lower-case digits, and a
 * digest is "sha256:" plus hex; other algorithms are rejected. */
#ifndef ORLOP_PROTO_BASE_IMAGE_NAME_H
#define ORLOP_PROTO_BASE_IMAGE_NAME_H

#include <stddef.h>

#include "err.h"

enum { IMAGE_HEX_LEN = 64, IMAGE_HEX_MAX = 65 };
enum { IMAGE_NAMES_MAX = 16384 }; /* on one node; an image without a name counts as one */

/* Marks a blob or layer that only tenants have supplied. The builder also reads the store. */
#define IMAGE_PRIVATE_XATTR "trusted.orlop.private"
/* Is "y" on a layer's directory that hides the lower layers' directory of that name. */
#define IMAGE_OPAQUE_XATTR "trusted.overlay.opaque"

/* Starts the stored name of an image that a tenant has imported (proto/model/tenant_image.h). */
#define IMAGE_TENANT_PREFIX "tenant.invalid/"
bool image_name_is_of_tenant(const char *full);

/* The full name, registry/path:tag, without the @digest part. A digest in TEXT is checked and given
 * as hex in ret_hex (65 bytes; "" = none; NULL: a digest is refused). *ret: mem_free. -EINVAL. */
must_use int image_name_parse(const char *text, char **ret, char *ret_hex, struct err *err);

/* Where the short form of a full name starts: "nginx:latest". Borrowed from FULL. */
const char *image_name_short(const char *full);

/* "sha256:HEX" also parses as repository:tag, but always means the digest, even if an image has that name. */
bool image_name_is_digest(const char *name); /* full or short */

bool image_is_hex(const char *s, size_t n); /* N lower-case hexadecimal digits */

/* Extracts the digits of "sha256:<64 hex>". -EINVAL, with a message that quotes TEXT. */
must_use int image_digest_parse(const char *text, char ret_hex[static IMAGE_HEX_MAX],
                                struct err *err);

/* Whether IMAGE is the name that a Compose service without `image` gets. */
bool image_name_is_default(const char *image, const char *app, const char *service);

#endif

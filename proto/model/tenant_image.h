// SPDX-License-Identifier: Apache-2.0
/* The cluster-wide names of images that belong to one tenant. Acme's "web:1" is stored as
 * "tenant.invalid/docker.io/library/web:acme.1", so it is replicated, backed up and kept like any imported image.
 * No registry can have that host, and tenants cannot use such a name directly. The functions are pure. */
#ifndef ORLOP_PROTO_MODEL_TENANT_IMAGE_H
#define ORLOP_PROTO_MODEL_TENANT_IMAGE_H

#include "proto/base/image_name.h"

/* FULL is normalized by image_name_parse(). */
bool tenant_image_is_of(const char *full, const char *tenant);
/* The stored name of the image that TENANT calls NAME. NULL if NAME is invalid, too long or has a digest. Free it. */
char *tenant_image_stored_name(const char *tenant, const char *name);
/* The reverse, in the short form. NULL: out of memory. Free it. */
char *tenant_image_name_from_stored(const char *full);

#endif

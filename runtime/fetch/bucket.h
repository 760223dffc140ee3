// SPDX-License-Identifier: Apache-2.0
/* runtime/fetch/bucket.h - FETCH_BUCKET: one object goes into an S3-like store, part by part.
 *
 * Role     S3's multipart upload, signed by libcurl (SigV4). Nothing is read, listed or deleted there.
 * Thread   one.
 */
#ifndef ORLOP_FETCH_BUCKET_H
#define ORLOP_FETCH_BUCKET_H

#include "runtime/fetch/registry.h"

/* Until it is complete, has failed, or the agent hangs up. */
void bucket_serve(int control, struct registry *r);

/* The text of the first element NAME in XML, if it is not empty, fits, and is printable ASCII without entities. Pure. */
bool bucket_element(const char *xml, const char *name, char *ret, size_t size);

#endif

// SPDX-License-Identifier: Apache-2.0
/* FETCH_BUCKET: multipart upload of one object to S3-compatible storage, signed by libcurl (SigV4). It never reads,
 * lists or deletes objects. Single-threaded. */
#ifndef ORLOP_FETCH_BUCKET_H
#define ORLOP_FETCH_BUCKET_H

#include "runtime/fetch/registry.h"

/* Runs until the upload completes or fails, or the agent disconnects. */
void bucket_serve_multipart_upload(int control, struct registry *r);

/* The text of the first element NAME in XML, if it is not empty, fits, and is printable ASCII without entities. Pure. */
bool bucket_xml_element_text(const char *xml, const char *name, char *ret, size_t size);

#endif

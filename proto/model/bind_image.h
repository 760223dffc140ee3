// SPDX-License-Identifier: Apache-2.0
/* Images that hold the files of a remote client's read-only bind mount (cli/operations/up/client_binds.h). Unlike other
 * imported images, they are not available to tenants. */
#ifndef ORLOP_PROTO_MODEL_BIND_IMAGE_H
#define ORLOP_PROTO_MODEL_BIND_IMAGE_H

#define BIND_IMAGE_PREFIX "localhost/orlop-bind/"

#endif

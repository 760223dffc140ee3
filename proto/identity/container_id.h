// SPDX-License-Identifier: Apache-2.0
/* proto/identity/container_id.h - what people's programs know a container by: 64 hexadecimal digits, as Docker's.
 *
 * Role     made of the id of its first task, its ROOT, so that it stays the same through stop, start and restart.
 * Thread   [any].
 */
#ifndef ORLOP_PROTO_IDENTITY_CONTAINER_ID_H
#define ORLOP_PROTO_IDENTITY_CONTAINER_ID_H

#include <stdint.h>

enum { CONTAINER_ID_MAX = 65 };

const char *container_id_of(const char *root, char buf[static CONTAINER_ID_MAX]); /* returns BUF */
uint16_t container_id_head(const char *root); /* its first four digits, as a number */

#endif

// SPDX-License-Identifier: Apache-2.0
/* Docker-style container IDs of 64 hexadecimal digits. An ID is derived from the container's first task ID (ROOT),
 * so it survives stop, start and restart. Thread-safe. */
#ifndef ORLOP_PROTO_IDENTITY_CONTAINER_ID_H
#define ORLOP_PROTO_IDENTITY_CONTAINER_ID_H

#include <stdint.h>

enum { CONTAINER_ID_MAX = 65 };

const char *container_id_of(const char *root, char buf[static CONTAINER_ID_MAX]); /* returns BUF */
uint16_t container_id_first_16_bits(const char *root); /* its first four digits, as a number */

#endif

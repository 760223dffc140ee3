// SPDX-License-Identifier: Apache-2.0
/* Every current Mac is little-endian. */
#ifndef ORLOP_PROTO_PLATFORM_DARWIN_ENDIAN_H
#define ORLOP_PROTO_PLATFORM_DARWIN_ENDIAN_H

#define le64toh(x) (x)

#endif

// SPDX-License-Identifier: Apache-2.0
/* The flags of sys_openat2 that the client uses. */
#ifndef ORLOP_PROTO_PLATFORM_DARWIN_LINUX_OPENAT2_H
#define ORLOP_PROTO_PLATFORM_DARWIN_LINUX_OPENAT2_H

enum {
    RESOLVE_NO_XDEV = 1,
    RESOLVE_NO_MAGICLINKS = 2,
    RESOLVE_NO_SYMLINKS = 4,
    RESOLVE_BENEATH = 8
};

#endif

// SPDX-License-Identifier: Apache-2.0
/* Error responses on the bus carry Linux's errno values, which differ from those of macOS. All values here are positive. */
#ifndef ORLOP_PROTO_PLATFORM_WIRE_ERRNO_H
#define ORLOP_PROTO_PLATFORM_WIRE_ERRNO_H

/* On macOS, an error that only Linux has is this plus Linux's value, so it never reads as an unrelated error. */
enum { DARWIN_LINUX_ERRNO_BASE = 1000 };

/* These exist on every platform, so that Linux can test them. An error that only macOS has becomes EIO. */
int darwin_errno_from_linux(int code);
int darwin_errno_to_linux(int code);

#ifdef __APPLE__
#define errno_from_wire(code) darwin_errno_from_linux(code)
#define errno_to_wire(code) darwin_errno_to_linux(code)
#else
#define errno_from_wire(code) (code)
#define errno_to_wire(code) (code)
#endif

#endif

// SPDX-License-Identifier: Apache-2.0
#include "wire_errno.h"

#include <errno.h>

#include "proto/base/mem.h"

/* Name, Linux's value, the value of macOS. Up to LAST_SHARED, all that are not listed are equal. */
// clang-format off
#define DIFFERENT_VALUES(ROW) \
    ROW(EAGAIN, 11, 35) ROW(EDEADLK, 35, 11) ROW(ENAMETOOLONG, 36, 63) \
    ROW(ENOLCK, 37, 77) ROW(ENOSYS, 38, 78) ROW(ENOTEMPTY, 39, 66) \
    ROW(ELOOP, 40, 62) ROW(ENOMSG, 42, 91) ROW(EIDRM, 43, 90) \
    ROW(ENOSTR, 60, 99) ROW(ENODATA, 61, 96) ROW(ETIME, 62, 101) \
    ROW(ENOSR, 63, 98) ROW(EREMOTE, 66, 71) ROW(ENOLINK, 67, 97) \
    ROW(EPROTO, 71, 100) ROW(EMULTIHOP, 72, 95) ROW(EBADMSG, 74, 94) \
    ROW(EOVERFLOW, 75, 84) ROW(EILSEQ, 84, 92) ROW(EUSERS, 87, 68) \
    ROW(ENOTSOCK, 88, 38) ROW(EDESTADDRREQ, 89, 39) ROW(EMSGSIZE, 90, 40) \
    ROW(EPROTOTYPE, 91, 41) ROW(ENOPROTOOPT, 92, 42) ROW(EPROTONOSUPPORT, 93, 43) \
    ROW(ESOCKTNOSUPPORT, 94, 44) ROW(ENOTSUP, 95, 45) ROW(EPFNOSUPPORT, 96, 46) \
    ROW(EAFNOSUPPORT, 97, 47) ROW(EADDRINUSE, 98, 48) ROW(EADDRNOTAVAIL, 99, 49) \
    ROW(ENETDOWN, 100, 50) ROW(ENETUNREACH, 101, 51) ROW(ENETRESET, 102, 52) \
    ROW(ECONNABORTED, 103, 53) ROW(ECONNRESET, 104, 54) ROW(ENOBUFS, 105, 55) \
    ROW(EISCONN, 106, 56) ROW(ENOTCONN, 107, 57) ROW(ESHUTDOWN, 108, 58) \
    ROW(ETOOMANYREFS, 109, 59) ROW(ETIMEDOUT, 110, 60) ROW(ECONNREFUSED, 111, 61) \
    ROW(EHOSTDOWN, 112, 64) ROW(EHOSTUNREACH, 113, 65) ROW(EALREADY, 114, 37) \
    ROW(EINPROGRESS, 115, 36) ROW(ESTALE, 116, 70) ROW(EDQUOT, 122, 69) \
    ROW(ECANCELED, 125, 89) ROW(EOWNERDEAD, 130, 105) ROW(ENOTRECOVERABLE, 131, 104)
// clang-format on

/* The second value of macOS for "not supported". Linux has one value for both names. */
enum { LAST_SHARED = 34, DARWIN_EOPNOTSUPP = 102, LINUX_ENOTSUP = 95 };

/* The compiler of each platform checks that platform's column. */
#ifdef __APPLE__
#define CHECK(name, on_linux, on_darwin) static_assert((name) == (on_darwin), #name);
#else
#define CHECK(name, on_linux, on_darwin) static_assert((name) == (on_linux), #name);
#endif
DIFFERENT_VALUES(CHECK)

#define PAIR(name, on_linux, on_darwin) {on_linux, on_darwin},
static const struct { int on_linux, on_darwin; } pairs[] = {DIFFERENT_VALUES(PAIR)};

int darwin_errno_from_linux(int code) {
    for (size_t i = 0; i < array_len(pairs); i++)
        if (pairs[i].on_linux == code) return pairs[i].on_darwin;
    return code <= LAST_SHARED ? code : DARWIN_LINUX_ERRNO_BASE + code;
}

int darwin_errno_to_linux(int code) {
    for (size_t i = 0; i < array_len(pairs); i++)
        if (pairs[i].on_darwin == code) return pairs[i].on_linux;
    if (code == DARWIN_EOPNOTSUPP) return LINUX_ENOTSUP;
    if (code > DARWIN_LINUX_ERRNO_BASE) return code - DARWIN_LINUX_ERRNO_BASE;
    return code <= LAST_SHARED ? code : EIO;
}

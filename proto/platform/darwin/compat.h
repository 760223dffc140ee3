// SPDX-License-Identifier: Apache-2.0
/* Included before every source file on macOS. Unlike on Linux, SOCK_CLOEXEC and pipe2 are not atomic. */
#ifndef ORLOP_PROTO_PLATFORM_DARWIN_COMPAT_H
#define ORLOP_PROTO_PLATFORM_DARWIN_COMPAT_H

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/platform/wire_errno.h"

#define st_atim st_atimespec
#define st_ctim st_ctimespec
#define st_mtim st_mtimespec
#define O_PATH (O_EVTONLY | O_NONBLOCK)
#define SOCK_CLOEXEC 0x10000000
#define SOCK_NONBLOCK 0x20000000
#define fdatasync(fd) fcntl(fd, F_FULLFSYNC)

enum {
    ENOPKG = DARWIN_LINUX_ERRNO_BASE + 65,
    EREMOTEIO = DARWIN_LINUX_ERRNO_BASE + 121,
    EMEDIUMTYPE = DARWIN_LINUX_ERRNO_BASE + 124,
    ENOKEY = DARWIN_LINUX_ERRNO_BASE + 126,
    EKEYEXPIRED = DARWIN_LINUX_ERRNO_BASE + 127,
    EKEYREVOKED = DARWIN_LINUX_ERRNO_BASE + 128
};
/* Orlop uses both names for one error, as Linux does. */
#undef EOPNOTSUPP
#define EOPNOTSUPP ENOTSUP

/* Names in Orlop that collide with obsolete declarations of macOS. */
#define encrypt orlop_encrypt
#define wait orlop_wait

/* These accept the flags above. */
#define open darwin_open /* without arguments, because structures have members of this name */
#define openat(...) darwin_openat(__VA_ARGS__)
#define socket(...) darwin_socket(__VA_ARGS__)
#define socketpair(...) darwin_socketpair(__VA_ARGS__)
int darwin_open(const char *path, int flags, ...);
int darwin_openat(int dir, const char *path, int flags, ...);
int darwin_socket(int domain, int type, int protocol);
int darwin_socketpair(int domain, int type, int protocol, int fds[2]);

extern char **environ;

/* Renamed, because newer SDKs declare some of these, but older systems lack them. */
#define accept4 darwin_accept4
#define pipe2 darwin_pipe2
#define strverscmp darwin_strverscmp
#define strchrnul darwin_strchrnul
#define explicit_bzero darwin_explicit_bzero
#define memrchr darwin_memrchr
int accept4(int listener, struct sockaddr *address, socklen_t *size, int flags);
int pipe2(int fds[2], int flags);
int strverscmp(const char *a, const char *b);
char *strchrnul(const char *s, int c);
void explicit_bzero(void *p, size_t n);
void *memrchr(const void *p, int c, size_t n);

#endif

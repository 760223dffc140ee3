// SPDX-License-Identifier: Apache-2.0
/* A name in parentheses is the system's function, not the macro of compat.h. */
#include "compat.h"

#include <stdarg.h>
#include <stdint.h>

enum { SOCK_FLAGS = SOCK_CLOEXEC | SOCK_NONBLOCK };

int darwin_openat(int dir, const char *path, int flags, ...) {
    va_list ap;
    va_start(ap, flags);
    int mode = flags & O_CREAT ? va_arg(ap, int) : 0;
    va_end(ap);
    /* O_PATH with O_NOFOLLOW opens the link itself. */
    if ((flags & O_EVTONLY) && (flags & O_NOFOLLOW)) flags ^= O_NOFOLLOW | O_SYMLINK;
    return (openat) (dir, path, flags, mode);
}

int darwin_open(const char *path, int flags, ...) {
    va_list ap;
    va_start(ap, flags);
    int mode = flags & O_CREAT ? va_arg(ap, int) : 0;
    va_end(ap);
    return darwin_openat(AT_FDCWD, path, flags, mode);
}

/* Neither call can fail on a new descriptor. */
static int set_flags(int fd, int flags) {
    if (fd < 0) return fd;
    (void) fcntl(fd, F_SETFD, flags & (SOCK_CLOEXEC | O_CLOEXEC) ? FD_CLOEXEC : 0);
    (void) fcntl(fd, F_SETFL, flags & (SOCK_NONBLOCK | O_NONBLOCK) ? O_NONBLOCK : 0);
    return fd;
}

int darwin_socket(int domain, int type, int protocol) {
    return set_flags((socket) (domain, type & ~SOCK_FLAGS, protocol), type & SOCK_FLAGS);
}

int darwin_socketpair(int domain, int type, int protocol, int fds[2]) {
    if ((socketpair) (domain, type & ~SOCK_FLAGS, protocol, fds) < 0) return -1;
    for (int i = 0; i < 2; i++) set_flags(fds[i], type & SOCK_FLAGS);
    return 0;
}

int accept4(int listener, struct sockaddr *address, socklen_t *size, int flags) {
    return set_flags(accept(listener, address, size), flags);
}

int pipe2(int fds[2], int flags) {
    if (pipe(fds) < 0) return -1;
    for (int i = 0; i < 2; i++) set_flags(fds[i], flags);
    return 0;
}

/* Unlike glibc's, it has no special order for leading zeros. */
int strverscmp(const char *a, const char *b) {
    for (;; a++, b++) {
        size_t digits_a = strspn(a, "0123456789"), digits_b = strspn(b, "0123456789");
        if (digits_a && digits_b && digits_a != digits_b) return digits_a < digits_b ? -1 : 1;
        if (!*a || *a != *b) return (unsigned char) *a - (unsigned char) *b;
    }
}

char *strchrnul(const char *s, int c) {
    char *found = strchr(s, c);
    return found ? found : strchr(s, 0);
}

void explicit_bzero(void *p, size_t n) {
    for (volatile char *bytes = p; n;) bytes[--n] = 0;
}

void *memrchr(const void *p, int c, size_t n) {
    for (const unsigned char *bytes = p; n--;)
        if (bytes[n] == (unsigned char) c) return (void *) (uintptr_t) (bytes + n);
    return NULL;
}

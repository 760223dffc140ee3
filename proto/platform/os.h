// SPDX-License-Identifier: Apache-2.0
/* What the client and proto/ need from the operating system beyond POSIX and libuv. A port implements this header,
 * dirwatch.h and proto/base/port.h.
 *
 * Thread-safe. Functions return a descriptor (close-on-exec) or 0, or a negative errno. */
#ifndef ORLOP_PROTO_PLATFORM_OS_H
#define ORLOP_PROTO_PLATFORM_OS_H

#include <fcntl.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/base/err.h"

/* A flag for open(2): the descriptor only identifies the file. It needs no read permission and activates no device. */
#define OS_OPEN_HANDLE O_PATH
/* A printf format for a path that leads to an open descriptor. On macOS, opening it shares the descriptor's offset. */
#ifdef __APPLE__
#define OS_FD_PATH "/dev/fd/%d"
#else
#define OS_FD_PATH "/proc/self/fd/%d"
#endif

/* Opens the file of FD again, with its own offset and FLAGS, whatever its name is by now. */
must_use int os_reopen(int fd, int flags);
/* For untrusted trees. A container can create any device node, and opening one has side effects, such as arming a
 * watchdog. So the caller opens a HANDLE, checks that it is a regular file or a directory, and then calls this. */
must_use static inline int os_reopen_to_read(int handle) {
    return os_reopen(handle, O_RDONLY | O_NONBLOCK);
}
/* Whether FD is on a pseudo file system such as /proc; whether it is on one that is stored in memory. True on failure. */
bool os_is_pseudo_fs(int fd);
bool os_is_memory_fs(int fd);
/* A handle of the directory PATH. -ELOOP if any component is a symbolic link. */
must_use int os_open_dir_no_symlinks(const char *path);
/* A new read-write file without a name, on the file system of DIR. */
must_use int os_open_temporary(const char *dir);

/* Fills BUF with N (at most 256) bytes that are suitable for keys. May block early in the boot. */
must_use int os_random(void *buf, size_t n);
/* For jitter and salts. Never blocks; returns 0 early in the boot. */
uint64_t os_random_nonblocking(void);

/* An event is a descriptor that is readable from os_event_set, which is async-signal-safe, until os_event_clear. */
must_use int os_event_open(void);
void os_event_set(int event);
bool os_event_clear(int event); /* returns whether it was set */

/* A descriptor that is readable while FD is ready for reading or, with WRITE, for writing. libuv can poll it without
 * making FD non-blocking for the processes that share FD. -EPERM if FD is always ready, like a regular file. */
must_use int os_open_readiness_poller(int fd, bool write);

/* Whether the peer of SOCKET has stopped sending, even if data is still unread. */
bool os_peer_closed(int socket);

/* The calling process receives SIGTERM when its parent exits. */
void os_terminate_with_parent(void);

#endif

// SPDX-License-Identifier: Apache-2.0
/* Serves one disk to QEMU over the Network Block Device protocol, so that QEMU needs no descriptor of the file.
 * A process can grow any file that it writes up to its RLIMIT_FSIZE, and QEMU has one such limit for all its disks.
 * Each smaller disk therefore gets a server process with its own limit (launch.c).
 * The client is untrusted. Requests are served one at a time, with blocking I/O and a fixed buffer. */
#ifndef ORLOP_RUNTIME_VM_NBD_H
#define ORLOP_RUNTIME_VM_NBD_H

#include <stdint.h>

#include "proto/base/err.h"

enum nbd_command { NBD_READ, NBD_WRITE, NBD_DISCONNECT, NBD_FLUSH, NBD_TRIM, NBD_WRITE_ZEROES = 6 };

enum { NBD_REQUEST_MAGIC = 0x25609513, NBD_REPLY_MAGIC = 0x67446698, NBD_GREETING_BYTES = 152 };

/* The client's side of the handshake: no flags, and NBD_OPT_EXPORT_NAME with an empty name. */
#define NBD_CLIENT_HELLO "\0\0\0\0IHAVEOPT\0\0\0\1\0\0\0\0"

/* All fields are big-endian. */
struct nbd_request {
    uint32_t magic;
    uint16_t flags, command;
    uint64_t cookie, offset;
    uint32_t length;
} __attribute__((packed));

struct nbd_reply {
    uint32_t magic, error;
    uint64_t cookie;
};

/* Serves the first SIZE bytes of FILE. Returns 0 when the client disconnects, -EPROTO for a malformed request or
 * one outside the disk, and -EIO for a read error in the middle of a reply. SIGPIPE must be blocked. */
must_use int nbd_serve(int socket, int file, uint64_t size);

#endif

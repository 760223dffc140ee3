// SPDX-License-Identifier: Apache-2.0
/* Implements the newstyle handshake without options, and simple replies. */
#include "nbd.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/fd.h"

static char chunk[128 << 10];

static int receive(int socket, void *data, size_t n) {
    return fd_read_full(socket, data, n) == (ssize_t) n ? 0 : -EPIPE;
}

static int transmit(int socket, const void *data, size_t n) {
    return fd_write_all(socket, data, n) < 0 ? -EPIPE : 0;
}

static int handshake(int socket, uint64_t size) {
    enum { HAS_FLAGS = 1, SEND_FLUSH = 4, SEND_TRIM = 32, SEND_WRITE_ZEROES = 64 };
    static const char greeting[18] = "NBDMAGICIHAVEOPT";
    const struct __attribute__((packed)) {
        uint64_t size;
        uint16_t flags;
        char reserved[124];
    } export = {htobe64(size), htobe16(HAS_FLAGS | SEND_FLUSH | SEND_TRIM | SEND_WRITE_ZEROES), ""};
    static_assert(sizeof greeting + sizeof export == NBD_GREETING_BYTES, "wire format");
    char hello[sizeof NBD_CLIENT_HELLO - 1];
    int r = transmit(socket, greeting, sizeof greeting);
    if (r == 0) r = receive(socket, hello, sizeof hello);
    if (r < 0) return r;
    if (memcmp(hello, NBD_CLIENT_HELLO, sizeof hello) != 0) return -EPROTO;
    return transmit(socket, &export, sizeof export);
}

/* ERROR is a positive errno. The protocol has only a few, with Linux's numbers. */
static int reply(int socket, const struct nbd_request *q, int error) {
    if (error && error != ENOSPC && error != EOPNOTSUPP) error = EIO;
    const struct nbd_reply r = {htobe32(NBD_REPLY_MAGIC), htobe32((uint32_t) error), q->cookie};
    return transmit(socket, &r, sizeof r);
}

static size_t chunk_bytes(size_t left) {
    return left < sizeof chunk ? left : sizeof chunk;
}

static int serve_read(int socket, int file, const struct nbd_request *q) {
    size_t done = 0;
    int r = 0;
    do {
        size_t n = chunk_bytes(q->length - done);
        if (pread(file, chunk, n, (off_t) (q->offset + done)) != (ssize_t) n)
            return done ? -EIO : reply(socket, q, EIO);
        if (!done) r = reply(socket, q, 0);
        if (r == 0) r = transmit(socket, chunk, n);
        done += n;
    } while (r == 0 && done < q->length);
    return r;
}

/* After an error the remaining data is still read, to reach the next request. */
static int serve_write(int socket, int file, const struct nbd_request *q) {
    int error = lseek(file, (off_t) q->offset, SEEK_SET) < 0 ? errno : 0;
    for (size_t left = q->length; left;) {
        size_t n = chunk_bytes(left);
        int r = receive(socket, chunk, n);
        if (r < 0) return r;
        if (!error) error = -fd_write_all(file, chunk, n);
        left -= n;
    }
    return reply(socket, q, error);
}

static int serve_request(int socket, int file, uint64_t size) {
    struct nbd_request q;
    int r = receive(socket, &q, sizeof q);
    if (r < 0) return r;
    q.offset = be64toh(q.offset);
    q.length = be32toh(q.length);
    if (be32toh(q.magic) != NBD_REQUEST_MAGIC) return -EPROTO;
    if (q.offset > size || q.length > size - q.offset) return -EPROTO;
    switch (be16toh(q.command)) {
    case NBD_READ:
        return serve_read(socket, file, &q);
    case NBD_WRITE:
        return serve_write(socket, file, &q);
    case NBD_DISCONNECT:
        return -EPIPE;
    case NBD_FLUSH:
        return reply(socket, &q, fdatasync(file) < 0 ? errno : 0);
    case NBD_TRIM:
    case NBD_WRITE_ZEROES:
        r = fallocate(file, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, (off_t) q.offset, q.length);
        return reply(socket, &q, r < 0 ? errno : 0);
    default:
        return -EPROTO;
    }
}

int nbd_serve(int socket, int file, uint64_t size) {
    int r = handshake(socket, size);
    while (r == 0) r = serve_request(socket, file, size);
    return r == -EPIPE ? 0 : r;
}

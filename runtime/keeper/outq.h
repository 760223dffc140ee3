// SPDX-License-Identifier: Apache-2.0
/* A non-blocking packet send queue, which copies the data and descriptor when the socket is full. Above its byte
 * limit it returns -ENOBUFS: disconnect the peer, which resynchronizes with LIST. Single-threaded. */
#ifndef ORLOP_KEEPER_OUTQ_H
#define ORLOP_KEEPER_OUTQ_H

#include <stddef.h>

#include "proto/base/err.h"
#include "proto/base/list.h"
#include "proto/model/limits.h"

struct outq {
    struct list packets;
    size_t bytes;
    size_t max;
};

void outq_init(struct outq *q, size_t max_bytes);
void outq_fini(struct outq *q);
static inline bool outq_empty(const struct outq *q) {
    return list_empty(&q->packets);
}

/* One packet on SOCKET, now or later. FD is borrowed, -1 = none. */
must_use int outq_send(struct outq *q, int socket, const void *data, size_t len, int fd);
/* The socket is writable. 0, or the error that ends the connection. */
must_use int outq_flush(struct outq *q, int socket);

/* sendmsg/recvmsg of one packet with descriptors, without waiting. */
must_use int packet_send(int socket, const void *data, size_t len, const int *fds, size_t n_fds);
/* Bytes read; 0 = the peer closed; -EAGAIN; -EMSGSIZE: longer than CAP, or its descriptors did not
 * fit (none is kept). Room in FDS for LIMIT_PACKET_FDS. */
must_use int packet_receive(int socket, void *data, size_t cap, int *fds, size_t *ret_n_fds);

/* A listening SEQPACKET socket at PATH, 0600, an old socket file replaced. */
must_use int packet_listen(const char *path, struct err *err);
must_use int packet_connect(const char *path);
/* Is the other end of our own uid? */
bool packet_peer_ok(int socket);

#endif

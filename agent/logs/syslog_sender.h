// SPDX-License-Identifier: Apache-2.0
/* The node's queue of messages for the cluster's syslog server, and the one connection that all containers share.
 *
 * Syslog has no acknowledgements. A batch therefore counts as delivered once the server's kernel has acknowledged it
 * and the connection has stayed open for SYSLOG_CONFIRM_MS more. A server that restarts, or rejects the client
 * certificate, closes the connection within that time, and the batch is sent again.
 *
 * A server that hangs may never read a delivered batch. Only a clean end of the connection proves that it has, so any
 * other end is reported as a possible loss. Event loop only. */
#ifndef ORLOP_AGENT_LOGS_SYSLOG_SENDER_H
#define ORLOP_AGENT_LOGS_SYSLOG_SENDER_H

#include <uv.h>

#include "agent.pb-c.h"
#include "proto/base/buf.h"
#include "runtime/keeper/logfile.h"

enum {
    SYSLOG_CONFIRM_MS = 2000,
    SYSLOG_QUEUE_BYTES = 8 << 20, /* per SYSLOG_CONFIRM_MS, this is also the highest rate */
};

/* What a batch contains. */
struct syslog_receipt {
    void *owner; /* NULL after syslog_sender_disown */
    uint64_t lines;
    struct log_place end; /* in the owner's log */
};

/* The callbacks may call only the functions that take a const sender. */
struct syslog_sender_ops {
    void (*delivered)(void *ctx,
                      const struct syslog_receipt *receipt); /* in the order of the queue */
    void (*has_room)(void *ctx);
    /* MAY_HAVE_LOST: it had delivered batches, and has not ended cleanly. */
    void (*disconnected)(void *ctx, bool may_have_lost);
};

struct syslog_sender;

/* NULL: out of memory. OPS is borrowed. */
struct syslog_sender *syslog_sender_new(uv_loop_t *loop, const struct syslog_sender_ops *ops,
                                        void *ctx);
/* Connects to SERVER, which is borrowed until the next call. Queued batches go to the new server. */
void syslog_sender_set_server(struct syslog_sender *s, const Orlop__SyslogServer *server);
bool syslog_sender_has_room(const struct syslog_sender *s);
/* Copies FRAMES to the queue, even if that exceeds its size. -ENOMEM. */
must_use int syslog_sender_add(struct syslog_sender *s, const struct buf *frames,
                               const struct syslog_receipt *receipt);
void syslog_sender_disown(struct syslog_sender *s,
                          const void *owner); /* its batches are still sent */
bool syslog_sender_is_empty(const struct syslog_sender *s);
/* Why nothing can be sent. "": the connection works. NULL: the first attempt has no result yet. */
const char *syslog_sender_error(const struct syslog_sender *s);
/* True if the current connection has delivered batches, which the server may not have read yet. */
bool syslog_sender_has_unproven(const struct syslog_sender *s);
/* True if the server has accepted the current connection, and has not stalled. */
bool syslog_sender_is_sending(const struct syslog_sender *s);
/* For the agent's exit; blocks for up to a second. False: delivered batches may be unread. Only syslog_sender_free
 * may follow. */
must_use bool syslog_sender_finish(struct syslog_sender *s);
void syslog_sender_free(struct syslog_sender *s); /* S may be NULL */

#endif

// SPDX-License-Identifier: Apache-2.0
/* The agent's client for the keeper (container monitor) and proxy sockets. It never blocks: poll keeper_client_fd(),
 * and retry a send that returns -EAGAIN. Use it on the event loop. */
#ifndef ORLOP_KEEPER_CLIENT_H
#define ORLOP_KEEPER_CLIENT_H

#include <stddef.h>

#include "keeper.pb-c.h"
#include "proto/base/err.h"
#include "proto/model/limits.h"

struct keeper_client;

/* Connect to SOCKET ("RUN/keeper.sock", "RUN/proxy.sock"). */
must_use int keeper_client_open(const char *socket, struct keeper_client **ret, struct err *err);
void keeper_client_free(struct keeper_client *c);
int keeper_client_fd(const struct keeper_client *c);

/* Checks a command's size (-E2BIG). The keeper disconnects on an oversized packet, which would fail other requests
 * too. */
must_use int keeper_client_check(const char *const *argv, size_t n_argv, const char *const *env,
                                 size_t n_env, struct err *err);

/* FDS are borrowed. */
must_use int keeper_client_send(struct keeper_client *c, const Orlop__KeeperRequest *req,
                                const int *fds, size_t n_fds, struct err *err);

/* Reads one message; free it with keeper_message_free. The caller owns *ret_fd (-1: none). -EAGAIN: no message;
 * -ECONNRESET: disconnected; -EBADMSG: malformed. */
must_use int keeper_client_read(struct keeper_client *c, Orlop__KeeperMessage **ret, int *ret_fd,
                                struct err *err);
void keeper_message_free(Orlop__KeeperMessage *m);

must_use int proxy_client_send(struct keeper_client *c, const Orlop__ProxyWant *want,
                               struct err *err);
must_use int proxy_client_read(struct keeper_client *c, Orlop__ProxyReply **ret, struct err *err);
void proxy_reply_free(Orlop__ProxyReply *r);

#endif

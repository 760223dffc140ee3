// SPDX-License-Identifier: Apache-2.0
/* agent/routes/haproxy.h - the node's HAProxy: started, found again by the next agent, asked, ended.
 *
 * Role     its configuration has nothing of any app, and is never read again. It is root until it has read that, then
 *          nobody in an empty root. It outlives the agent.
 * Thread   [any], one owner; all but haproxy_lives may wait for seconds.
 * Owns     RUN/routes: configuration, the socket for commands, what it said when it started.
 */
#ifndef ORLOP_AGENT_ROUTES_HAPROXY_H
#define ORLOP_AGENT_ROUTES_HAPROXY_H

#include <stdbool.h>
#include <stdint.h>

#include "runtime/base/buf.h"
#include "runtime/base/paths.h"

struct haproxy {
    char dir[PATHS_FULL_MAX];
    int pidfd;   /* -1: none is known */
    int leaving; /* of the one before, which may have connections left; -1: none */
    uint32_t http_port, https_port;
};

void haproxy_init(struct haproxy *h, const struct paths *paths);
void haproxy_fini(struct haproxy *h); /* it goes on */
/* Perhaps an earlier agent has left one. */
bool haproxy_may_be_there(const struct haproxy *h);
bool haproxy_lives(const struct haproxy *h);

/* One runs on these ports: the one that there is, or a new one. The sentence says what people can do. */
must_use int haproxy_run(struct haproxy *h, uint32_t http_port, uint32_t https_port,
                         struct err *err);
/* It listens no more, and ends with its last connection, or after half a minute. */
void haproxy_retire(struct haproxy *h);
/* All have ended, and RUN/routes is gone. */
void haproxy_kill(struct haproxy *h);

/* ANSWER is emptied first. */
must_use int haproxy_ask(const struct haproxy *h, const char *command, struct buf *answer,
                         struct err *err);

#endif

// SPDX-License-Identifier: Apache-2.0
/* Starts, adopts, commands and stops the node's HAProxy, which outlives the agent. It reads its configuration once
 * as root, then runs as `nobody` in an empty chroot.
 * RUN/routes holds the configuration and the admin socket. No locking; all calls except haproxy_is_running can
 * block for seconds. */
#ifndef ORLOP_AGENT_INGRESS_HAPROXY_H
#define ORLOP_AGENT_INGRESS_HAPROXY_H

#include <stdint.h>

#include "proto/base/buf.h"
#include "proto/base/paths.h"

struct haproxy {
    char dir[PATHS_FULL_MAX], request_pipe[PATHS_FULL_MAX];
    int pidfd;   /* -1: none is known */
    int leaving; /* pidfd of the previous, draining process, or -1 */
    uint32_t http_port, https_port;
    uint32_t n_backends;
};

void haproxy_init(struct haproxy *h, const struct paths *paths);
void haproxy_fini(struct haproxy *h); /* leaves HAProxy running */
/* True if an earlier agent may have left an HAProxy running. */
bool haproxy_run_dir_exists(const struct haproxy *h);
bool haproxy_is_running(const struct haproxy *h);

/* Ensures that HAProxy runs on these ports. ERR includes advice for the user. */
must_use int haproxy_ensure_running(struct haproxy *h, uint32_t http_port, uint32_t https_port,
                                    uint32_t min_backends, struct err *err);
/* Graceful stop: HAProxy stops listening, and exits after its last connection or 30 s. */
void haproxy_stop_gracefully(struct haproxy *h);
/* Kills all HAProxy processes and removes RUN/routes. */
void haproxy_kill(struct haproxy *h);

/* Sends COMMAND and replaces ANSWER with the response. */
must_use int haproxy_command(const struct haproxy *h, const char *command, struct buf *answer,
                             struct err *err);

#endif

// SPDX-License-Identifier: Apache-2.0
/* The sandboxed process that serves the Docker API or Orlop's API. It exits after WORKER_IDLE_S without clients, or
 * when it loses the scheduler; the next client starts another (activator.c). It has one thread besides the bus threads,
 * and reaches only LISTENER, DOOR and api.sock (confine.h). */
#ifndef ORLOP_CLI_GATEWAY_SERVER_WORKER_H
#define ORLOP_CLI_GATEWAY_SERVER_WORKER_H

#include <stddef.h>

#include "proto/base/err.h"
#include "server.h"

enum { WORKER_IDLE_S = 60, WORKER_MIB = 1024, WORKER_TENANT_MIB = 256 };

/* Limits memory to MIB, irreversibly once sandboxed; the worker exits above it. Call before starting threads. */
must_use int worker_limit_memory(size_t mib, struct err *err);

/* Drops all privileges except connecting to the socket API. Call before starting threads. Returns in a child
 * process. */
must_use int worker_confine(const char *api, struct err *err);
/* Serves OPS, whose context is a struct orlop, until exit. DOOR is the control socket of builder.h, or -1 for a
 * service's or certificate's worker. URL is the scheduler's. */
must_use int worker_run(int listener, int door, const struct http_ops *ops, const char *url,
                        struct err *err);

#endif

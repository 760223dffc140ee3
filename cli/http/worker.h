// SPDX-License-Identifier: Apache-2.0
/* cli/http/worker.h - the process that reads what clients send.
 *
 * Role     Docker's API or Orlop's own, until nobody has been connected for WORKER_IDLE_S, or the connection to Orlop is lost: the next
 *          one is started by who is then there (holder.c).
 * Thread   one, beside those of the bus. All that it reaches is LISTENER, DOOR and Orlop's api.sock (confine.h).
 */
#ifndef ORLOP_CLI_HTTP_WORKER_H
#define ORLOP_CLI_HTTP_WORKER_H

#include <stddef.h>

#include "runtime/base/err.h"
#include "server.h"

enum { WORKER_IDLE_S = 60, WORKER_MIB = 1024, WORKER_TENANT_MIB = 256 };

/* It ends when it would need more memory than MIB, and cannot take that back once it is confined. Before there is a
 * second thread. */
must_use int worker_bound(size_t mib, struct err *err);

/* Give up all rights but to connect to the socket API. To be called before there is a second thread; goes on in a child. */
must_use int worker_confine(const char *api, struct err *err);
/* To its end. OPS: Docker's API, or Orlop's; their context is a struct orlop. DOOR: builder.h; -1 for that of a service or a certificate. URL: of Orlop's API. */
must_use int worker_run(int listener, int door, const struct http_ops *ops, const char *url,
                        struct err *err);

#endif

// SPDX-License-Identifier: Apache-2.0
/* The FIFO through which HAProxy logs requests. HAProxy holds both ends, so lines wait in it while the agent restarts.
 * When it is full, HAProxy drops lines and keeps serving. Thread-safe. */
#ifndef ORLOP_AGENT_TRAFFIC_REQUEST_PIPE_H
#define ORLOP_AGENT_TRAFFIC_REQUEST_PIPE_H

#include "proto/base/err.h"

#define REQUEST_PIPE_NAME "requests.fifo" /* in the run directory */

/* Creates the FIFO if needed. Returns a non-blocking descriptor for reading and writing, or a negative errno. */
must_use int request_pipe_open(const char *path);

#endif

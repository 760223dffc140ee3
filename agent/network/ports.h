// SPDX-License-Identifier: Apache-2.0
/* Published ports: sends the full list (at most LIMIT_PORTS) to the port proxy on each change and reconnect. A port
 * that the proxy cannot bind is not forwarded, and is retried every PORTS_RETRY_MS; tenants also wait for its
 * reservation to expire (reserved_ports.h).
 * Call on the event loop; the pool searches /proc for the port's owner. Owns the connection to proxy.sock. */
#ifndef ORLOP_AGENT_NETWORK_PORTS_H
#define ORLOP_AGENT_NETWORK_PORTS_H

#include "agent.pb-c.h"
#include "agent/core/core.h"
#include "proto/model/limits.h"

struct ports;

enum { PORTS_RETRY_MS = 2000, PORTS_SURVEY_MS = 15000 };

enum ports_answer { PORTS_HELD, PORTS_UNKNOWN, PORTS_REFUSED };

/* ANSWERED is called when the result of ports_task_status() may have changed. */
must_use int ports_new(struct core *core, const char *socket, void (*answered)(void *ctx),
                       void *ctx, struct ports **ret);
void ports_close(struct ports *p);

/* The services of the view changed. */
void ports_update(struct ports *p);
/* Call periodically while the cluster has tenants. Records all host listeners every PORTS_SURVEY_MS, so that a
 * tenant cannot take a port while its owner restarts. */
void ports_survey(struct ports *p, int64_t now_mono_ms);
/* True if traffic to PORT is forwarded to tasks. That requires the proxy to hold it, or forwarding could hijack a
 * host process's port. A change marks the port's services as changed in the store and calls ANSWERED. */
bool ports_forwards(const struct ports *p, const Orlop__Port *port);
/* True if the proxy has the latest list, and so connects to no removed task. */
bool ports_settled(const struct ports *p);
/* True if the proxy is connected and its response is pending. */
bool ports_pending(const struct ports *p);
/* Lists up to PORTS_REPORTED_MAX published ports that host processes hold, and returns their count. */
enum { PORTS_REPORTED_MAX = 32 };
size_t ports_taken(const struct ports *p, Orlop__TakenPort ret[static PORTS_REPORTED_MAX]);
/* Returns the combined status of TASK's ports. If refused, TEXT names the port and, except to tenants, its owner. */
enum ports_answer ports_task_status(const struct ports *p, const Orlop__TaskSpec *task,
                                    char text[static ERR_TEXT_MAX]);

#endif

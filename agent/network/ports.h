// SPDX-License-Identifier: Apache-2.0
/* agent/network/ports.h - published ports: the proxy's whole list, and what became of each.
 *
 * Role     sends the list at each change and after each connect; remembers which ports the proxy
 *          could not take, and finds out who has them: there the port is that program's, and
 *          nothing is forwarded. Asks again for refused ones each PORTS_RETRY_MS, for tenants not before
 *          the program has been gone for long (kept_ports.h).
 * Thread   [loop]; the search through /proc runs in the pool.
 * Owns     the connection to proxy.sock.
 * Limits   LIMIT_PORTS ports.
 */
#ifndef ORLOP_AGENT_NETWORK_PORTS_H
#define ORLOP_AGENT_NETWORK_PORTS_H

#include "agent.pb-c.h"
#include "agent/core/core.h"
#include "proto/limits.h"

struct ports;

enum { PORTS_RETRY_MS = 2000, PORTS_SURVEY_MS = 15000 };

enum ports_answer { PORTS_HELD, PORTS_UNKNOWN, PORTS_REFUSED };

/* ANSWERED: ports_ask() may say something else now. */
must_use int ports_new(struct core *core, const char *socket, void (*answered)(void *ctx),
                       void *ctx, struct ports **ret);
void ports_close(struct ports *p);

/* The services of the view changed. */
void ports_update(struct ports *p);
/* Again and again while the cluster has tenants. Each PORTS_SURVEY_MS it notes what programs have, also where nobody
 * wants the port yet: one may ask for it while its program restarts. */
void ports_survey(struct ports *p, int64_t now_mono_ms);
/* Does this node send what comes for PORT to tasks? Not before the proxy holds it: until then it may be a
 * program's of this machine, which a forward would take it from. When that changes, the services that publish
 * it are among the store's changes, and ANSWERED is called. */
bool ports_forwards(const struct ports *p, const Orlop__Port *port);
/* The proxy has the newest list: it connects to no task that has left it. */
bool ports_settled(const struct ports *p);
/* It is there, and has not answered yet. */
bool ports_asking(const struct ports *p);
/* Those that programs of this machine have: how many, at most PORTS_TOLD. */
enum { PORTS_TOLD = 32 };
size_t ports_taken(const struct ports *p, Orlop__TakenPort ret[static PORTS_TOLD]);
/* Of all ports that lead to TASK. REFUSED: the sentence names the port, and to who is no tenant its holder. */
enum ports_answer ports_ask(const struct ports *p, const Orlop__TaskSpec *task,
                            char text[static ERR_TEXT_MAX]);

#endif

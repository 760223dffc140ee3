// SPDX-License-Identifier: Apache-2.0
/* agent/network/portholder.h - which program of this machine listens on a port. */
#ifndef ORLOP_AGENT_NETWORK_PORTHOLDER_H
#define ORLOP_AGENT_NETWORK_PORTHOLDER_H

#include <stdbool.h>
#include <stdint.h>

enum { PORTS_HOLDER_MAX = 96, PORTS_AT_MAX = 33 };

/* [pool] Does somebody listen on PROTOCOL PORT at HOST_IP ("" = any)? RET: who, "nginx (pid 123)"; "" = it is not known.
 * AT: the address, as /proc/net has it; "" = as RET. */
bool portholder_find(uint32_t protocol, const char *host_ip, uint32_t port,
                     char ret[static PORTS_HOLDER_MAX], char at[static PORTS_AT_MAX]);
/* [any] Does who listens AT an address leave no place for another one at HOST_IP? */
bool portholder_meets(const char *at, const char *host_ip);

#endif

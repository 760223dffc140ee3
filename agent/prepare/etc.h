// SPDX-License-Identifier: Apache-2.0
/* Generates a container's /etc/hosts and /etc/resolv.conf. Any thread; no I/O. */
#ifndef ORLOP_AGENT_PREPARE_ETC_H
#define ORLOP_AGENT_PREPARE_ETC_H

#include "agent/prepare/prepared.h"
#include "proto/base/buf.h"

void etc_hosts(const struct prepare_input *in, const char *hostname, struct buf *b);
/* OF_NODE is the host's resolv.conf. Host-network containers inherit all that their service does not override;
 * others inherit only the search domains. */
void etc_resolv_conf(const struct prepare_input *in, const char *of_node, struct buf *b);

#endif

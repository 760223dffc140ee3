// SPDX-License-Identifier: Apache-2.0
/* Asks nodes which programs they lack for a feature, and prints a warning with the remedy for each. This is only advice:
 * a node that is down, does not respond or runs an older release is skipped. */
#ifndef ORLOP_CLI_CLIENT_NODE_PROGRAMS_H
#define ORLOP_CLI_CLIENT_NODE_PROGRAMS_H

#include "client.h"
#include "proto/platform/host_programs.h"

/* NODE and FEATURE are as in ProgramsRequest. */
void node_programs_warn_missing(struct client *c, const char *node, const char *feature);
/* Every node needs restic. */
void node_programs_warn_backups(struct client *c);
/* Each scheduler needs sops, because any of them can become the leader. */
void node_programs_warn_sops(struct client *c);
/* The proxies need HAProxy. With the DNS challenge, the schedulers need a lego that has the provider. */
void node_programs_warn_routes(struct client *c, const Orlop__Routing *routing);

#endif

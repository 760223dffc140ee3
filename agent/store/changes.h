// SPDX-License-Identifier: Apache-2.0
/* Tracks changes to the network view, so that it can be applied incrementally. tables.c records them and
 * network/view.c consumes them. Overflow, any change to a network except its IP routes, a full assignment or an allocation failure sets WHOLE
 * instead. Event loop only. */
#ifndef ORLOP_AGENT_STORE_CHANGES_H
#define ORLOP_AGENT_STORE_CHANGES_H

#include <stdint.h>

#include "agent.pb-c.h"
#include "proto/base/str.h"

enum { STORE_CHANGES_MAX = 512 };

struct store_changes {
    bool whole;
    bool ports; /* a service that has, or had, published ports */
    uint64_t services[STORE_CHANGES_MAX];
    uint32_t addresses[STORE_CHANGES_MAX]; /* of local tasks that came, ended or went */
    uint32_t rerouted[STORE_CHANGES_MAX];  /* networks whose IP routes changed */
    size_t n_services, n_addresses, n_rerouted;
    struct strv tasks; /* those that came or ended */
};

void store_changes_fini(struct store_changes *c);
void store_changes_reset(struct store_changes *c); /* call after applying the changes */

void store_changes_whole(struct store_changes *c);
void store_changes_service(struct store_changes *c, const Orlop__ViewService *s);
void store_changes_routes(struct store_changes *c, uint32_t network);
void store_changes_task(struct store_changes *c, const Orlop__TaskSpec *t);

#endif

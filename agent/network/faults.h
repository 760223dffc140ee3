// SPDX-License-Identifier: Apache-2.0
/* Networks, services and addresses that could not be applied to the kernel; their tasks do not start. The network
 * thread finds them, and the event loop stores and queries them. */
#ifndef ORLOP_AGENT_NETWORK_FAULTS_H
#define ORLOP_AGENT_NETWORK_FAULTS_H

#include "agent/network/desired.h"

enum fault_kind { FAULT_NETWORK, FAULT_SERVICE, FAULT_ADDRESS };

struct fault {
    enum fault_kind kind;
    uint64_t id;            /* or the address */
    char why[ERR_TEXT_MAX]; /* "" if since resolved, and always for an address */
};

struct faults {
    struct fault *v;
    size_t n, cap;
};

/* Collects the faults of W, which N has just applied. Network thread only. Fails with -ENOMEM. */
must_use int faults_collect_unapplied(struct faults *ret, struct net *n, const struct wanted *w);
/* Replaces F's entries for the objects in W with FOUND, which is emptied. */
must_use int faults_merge_update(struct faults *f, struct faults *found, const struct wanted *w);
/* Returns NULL if the object has no fault. */
const struct fault *faults_get(const struct faults *f, enum fault_kind kind, uint64_t id);
void faults_fini(struct faults *f);

#endif

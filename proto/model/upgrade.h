// SPDX-License-Identifier: Apache-2.0
/* What may run together during an upgrade. Pure.
 *
 * Each release has a state version: the rules by which it applies the Raft log. Nodes of the previous release may run beside
 * this one. The cluster keeps their state version until every node is upgraded, and until then refuses each request that they
 * would not understand. After that it refuses those nodes, as it always refuses older ones. */
#ifndef ORLOP_PROTO_MODEL_UPGRADE_H
#define ORLOP_PROTO_MODEL_UPGRADE_H

#include <protobuf-c/protobuf-c.h>

#include "proto/base/err.h"

#define RELEASE_PREVIOUS "0.6.0"
enum { STATE_VERSION_PREVIOUS = 10, STATE_VERSION_NEWEST = 11 };

/* Number a method, field or enum value from here on if the previous release must not ignore it. */
constexpr unsigned UPGRADE_FIRST_NEW_NUMBER = 5000;

/* Whether a cluster at the version CURRENT has only nodes of this release. Until then the leader sets no new field. */
static inline bool upgrade_is_complete(uint32_t current) {
    return current >= STATE_VERSION_NEWEST;
}

/* Whether a node whose release has the state version SUPPORTED may be part of a cluster at the version CURRENT. */
bool upgrade_allows_node(uint32_t supported, uint32_t current);
/* The same; -ENOTSUP with the remedy. */
must_use int upgrade_check_node(const char *name, uint32_t supported, uint32_t current,
                                struct err *why);

/* -ENOTSUP if the cluster, at the version CURRENT, is being upgraded and the request needs this release. */
must_use int upgrade_check_request(uint32_t method, const ProtobufCMessage *request,
                                   uint32_t current, struct err *why);
/* Whether M, or a message in it, sets a field or has an enum value whose number is FIRST or higher. */
bool upgrade_uses_number_from(const ProtobufCMessage *m, unsigned first);

#endif

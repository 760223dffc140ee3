// SPDX-License-Identifier: Apache-2.0
/* Certificate renewal, served by any scheduler. The caller gets only the name and role in its stored record. The
 * state records every member's key, so a leaked CA key is not enough to forge a usable certificate. A member's key
 * never changes. Loop thread only. */
#ifndef ORLOP_SCHEDULER_CLUSTER_RENEW_H
#define ORLOP_SCHEDULER_CLUSTER_RENEW_H

#include "proto/identity/cert.h"
#include "scheduler/core/sched.h"

void renew_handle_request(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);

/* Records, through the leader, that P has a certificate from CA with KEY. KEEPS: the key is permanent. Best effort;
 * repeated later. */
void renew_record_ca_and_key(struct sched *s, const Orlop__StoredPrincipal *p, const char *ca,
                             const uint8_t key[static CERT_KEY_LEN], bool keeps);

/* Records the key of an authorized PEER whose record, from an older release, lacks one. */
void renew_record_key(struct sched *s, const struct bus_peer *peer);

#endif

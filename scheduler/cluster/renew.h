// SPDX-License-Identifier: Apache-2.0
/* scheduler/cluster/renew.h - the next certificate of who has one.
 *
 * Role     RENEW, of any scheduler. Who asks is held against its row, and gets a certificate of its own name and of
 *          the role that the row has, never another one. The log knows the keys of all certificates, so that who has
 *          seen the CA's key cannot make one that is renewed, nor use it. A member keeps its key, so that nobody can
 *          give it a second one; those of older releases, which make a new one each time, until they are upgraded.
 * Thread   [loop].
 */
#ifndef ORLOP_SCHEDULER_CLUSTER_RENEW_H
#define ORLOP_SCHEDULER_CLUSTER_RENEW_H

#include "proto/identity/cert.h"
#include "scheduler/core/sched.h"

/* Of api/methods.c. */
void renew_request(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);

/* P has a certificate of CA with KEY, which it KEEPS; on its way to the leader where we are not. What is lost here is
 * said again later. */
void renew_note(struct sched *s, const Orlop__StoredPrincipal *p, const char *ca,
                const uint8_t key[static CERT_KEY_LEN], bool keeps);

/* PEER may ask: a row of an older release gets its key. */
void renew_meet(struct sched *s, const struct bus_peer *peer);

#endif

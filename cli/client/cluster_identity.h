// SPDX-License-Identifier: Apache-2.0
/* Recognizes a cluster for SSH contexts, which have no certificate. A cluster has no permanent ID, so its identity is a
 * list of marks: its CAs, and its schedulers with the times at which they joined. One common mark is enough, so the
 * identity survives the rotation of the CA and the replacement of schedulers. It guards against accidents only. */
#ifndef ORLOP_CLI_CLIENT_CLUSTER_IDENTITY_H
#define ORLOP_CLI_CLIENT_CLUSTER_IDENTITY_H

#include "client.h"

/* Fails if C is connected to a worker node, a standalone node or another cluster than KNOWN, unless that is empty. A
 * cluster without a leader cannot be identified and passes, so that it can be recovered.
 * RET_NEW receives the current marks if some are not in KNOWN. */
must_use int cluster_identity_check(struct client *c, const struct strv *known,
                                    struct strv *ret_new, struct err *err);

#endif

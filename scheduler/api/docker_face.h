// SPDX-License-Identifier: Apache-2.0
/* scheduler/api/docker_face.h - the certificate that Docker's clients are shown, and those of the HTTP API.
 *
 * Role     they know a server by its name or address, which the cluster's certificates do not have. So the scheduler signs
 *          one for a key that it keeps nowhere: for the address that a client has come to, this host's name, the hosts in the
 *          schedulers' addresses, and what people say. It has no role, and is nobody to the cluster.
 * Thread   [loop].
 */
#ifndef ORLOP_SCHEDULER_API_DOCKER_FACE_H
#define ORLOP_SCHEDULER_API_DOCKER_FACE_H

#include "proto/bus/tls.h"
#include "scheduler/state/state.h"

struct docker_face {
    struct tls_contexts tls;
    char *more;    /* names, as cert_issue_server has them */
    bool public;   /* clients are asked for no certificate */
    uint64_t mark; /* of what TLS was made of */
};

/* SETTING: the variable that NAMES are from. NAMES: a comma before each. End it with docker_face_fini, whatever it returns. */
must_use int docker_face_init(struct docker_face *f, const char *setting, const char *names,
                              struct err *err);
/* F->tls is good for who has come by the socket FD, today, and by the CAs of now. */
must_use int docker_face_update(struct docker_face *f, const struct state *s, int fd,
                                struct err *err);
void docker_face_fini(struct docker_face *f);

#endif

// SPDX-License-Identifier: Apache-2.0
/* TLS server certificate for the Docker and HTTP APIs. Their clients verify a host name or address, which cluster
 * certificates lack. The scheduler therefore signs one with an in-memory key, for the connection's local address,
 * the host name, the schedulers' addresses and configured names. It carries no cluster role. Loop thread only. */
#ifndef ORLOP_SCHEDULER_LISTENERS_SERVER_CERT_H
#define ORLOP_SCHEDULER_LISTENERS_SERVER_CERT_H

#include "proto/bus/tls.h"
#include "scheduler/state/state.h"

struct docker_face {
    struct tls_contexts tls;
    char *more;    /* extra names, in cert_issue_server's format */
    bool public;   /* no client certificate is requested */
    uint64_t mark; /* fingerprint of the inputs of TLS */
};

/* NAMES has a comma before each name, and comes from the variable SETTING. Call docker_face_fini even after a
 * failure. */
must_use int docker_face_init(struct docker_face *f, const char *setting, const char *names,
                              struct err *err);
/* Reissues F->tls if needed for the connection FD, the date or the current CAs. */
must_use int docker_face_update(struct docker_face *f, const struct state *s, int fd,
                                struct err *err);
void docker_face_fini(struct docker_face *f);

#endif

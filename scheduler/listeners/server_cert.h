// SPDX-License-Identifier: Apache-2.0
/* TLS server certificate for the Docker and HTTP APIs. Their clients verify a host name or address, which cluster
 * certificates lack. The scheduler therefore signs one with an in-memory key, for the connection's local address,
 * the host name, the schedulers' addresses and configured names. It carries no cluster role. Loop thread only. */
#ifndef ORLOP_SCHEDULER_LISTENERS_SERVER_CERT_H
#define ORLOP_SCHEDULER_LISTENERS_SERVER_CERT_H

#include "proto/bus/tls.h"
#include "scheduler/state/state.h"

struct server_cert {
    struct tls_contexts tls;
    char *more;    /* extra names, in cert_issue_server's format */
    bool public;   /* no client certificate is requested */
    uint64_t mark; /* fingerprint of the inputs of TLS */
};

/* NAMES has a comma before each name, and comes from the variable SETTING. Call server_cert_fini even after a
 * failure. */
must_use int server_cert_init(struct server_cert *f, const char *setting, const char *names,
                              struct err *err);
/* Reissues F->tls if needed for the connection FD, the date or the current CAs. */
must_use int server_cert_update(struct server_cert *f, const struct state *s, int fd,
                                struct err *err);
void server_cert_fini(struct server_cert *f);

#endif

// SPDX-License-Identifier: Apache-2.0
/* Validates the PEM texts with which a TLS client connects to an external server. Thread-safe. The functions return
 * -EINVAL with a message that never quotes the input. */
#ifndef ORLOP_PROTO_IDENTITY_CLIENT_TLS_H
#define ORLOP_PROTO_IDENTITY_CLIENT_TLS_H

#include "proto/base/err.h"

/* PEM must have at least one certificate, no damaged one, and no private key. WHAT names it in the message. */
must_use int client_tls_check_certificates(const char *pem, const char *what, struct err *err);
/* KEY must be the unencrypted private key of the first certificate in CHAIN. */
must_use int client_tls_check_key(const char *chain, const char *key, struct err *err);

#endif

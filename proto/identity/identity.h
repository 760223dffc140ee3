// SPDX-License-Identifier: Apache-2.0
/* TLS identity for bus_set_identity(): a certificate, its key and the trusted CAs.
 * It is stored in STATE/cluster as `ca.pem` and `node.pem`; the latter holds certificate and key, so that they
 * change atomically. Thread-safe; loading and saving block. */
#ifndef ORLOP_PROTO_IDENTITY_H
#define ORLOP_PROTO_IDENTITY_H

#include "cert.h"

struct identity;

/* CAS: one or more PEM certificates. With NULL for CERT and KEY, the identity is anonymous and can only join. */
must_use int identity_new(const char *cas, const char *cert, const char *key, struct identity **ret,
                          struct err *err);
/* For joining with a token: trusts the CA that matches PIN, ignoring validity dates. */
must_use int identity_new_pinned(const uint8_t pin[static CERT_PIN_LEN], struct identity **ret,
                                 struct err *err);
void identity_free(struct identity *id); /* NULL allowed */
const struct cert_info *identity_info(const struct identity *id);
/* Returns the private key as PEM. Free it with cert_wipe_and_free_key. */
must_use int identity_export_key_pem(const struct identity *id, char **ret_key, struct err *err);
size_t identity_n_cas(const struct identity *id);

/* DIR: STATE/cluster. -ENOENT: this node is not in a cluster. */
must_use int identity_load(const char *dir, struct identity **ret, struct err *err);
/* Writes the CAs first, so that a stored certificate always has its issuer. */
must_use int identity_save(const char *dir, const char *cas, const char *cert, const char *key,
                           struct err *err);

#endif

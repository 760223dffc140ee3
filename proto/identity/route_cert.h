// SPDX-License-Identifier: Apache-2.0
/* TLS certificates for ingress routes, issued by external CAs, and the ACME account key. Thread-safe and
 * non-blocking. */
#ifndef ORLOP_PROTO_IDENTITY_ROUTE_CERT_H
#define ORLOP_PROTO_IDENTITY_ROUTE_CERT_H

#include <stdint.h>

#include "proto/base/buf.h"
#include "proto/base/err.h"

enum { ROUTE_CERT_JWK_MAX = 160, ROUTE_CERT_THUMBPRINT_MAX = 44 };

/* A certificate's validity period, in Unix seconds. */
struct site_times {
    int64_t from_s, until_s;
};

/* Checks that the first certificate in PEM matches HOST. -EINVAL otherwise. */
must_use int route_cert_inspect(const void *pem, size_t len, const char *host,
                                struct site_times *ret, struct err *err);
/* Also checks the private key and the strength of the chain. CLEAN (optional) receives only the re-encoded
 * certificates and key, without empty lines; the caller wipes it. */
must_use int route_cert_read(const void *pem, size_t len, const char *host, struct site_times *ret,
                             struct buf *clean, struct err *err);
/* Checks that PEM has a certificate and no private key. */
must_use int route_cert_check_root(const char *pem, struct err *err);

/* Omits padding, as JOSE requires. */
void route_cert_base64url(struct buf *out, const void *data, size_t len);
/* Computes the public JWK (RFC 7517) and its thumbprint (RFC 7638) of KEY, an EC P-256 key in PEM. */
must_use int route_cert_account(const char *key, char jwk[static ROUTE_CERT_JWK_MAX],
                                char thumbprint[static ROUTE_CERT_THUMBPRINT_MAX], struct err *err);

#endif

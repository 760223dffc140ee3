// SPDX-License-Identifier: Apache-2.0
/* TLS certificates for ingress routes, issued by external CAs, and the ACME account key. Thread-safe and
 * non-blocking. PEM input may have a BOM, CRLF, indentation, blank lines and no newline between blocks. */
#ifndef ORLOP_PROTO_IDENTITY_ROUTE_CERT_H
#define ORLOP_PROTO_IDENTITY_ROUTE_CERT_H

#include <stdint.h>

#include "proto/base/buf.h"
#include "proto/base/err.h"
#include "proto/base/timestamp.h"

enum {
    ROUTE_CERT_JWK_MAX = 160,
    ROUTE_CERT_THUMBPRINT_MAX = 44,
    ROUTE_CERT_ID_MAX = 160,
    ROUTE_CERT_TIME_MAX = TIMESTAMP_MAX,
};

/* A certificate's validity period, in Unix seconds. */
struct site_times {
    int64_t from_s, until_s;
};

/* Checks that the first certificate in PEM matches HOST. -EINVAL otherwise. */
must_use int route_cert_inspect(const void *pem, size_t len, const char *host,
                                struct site_times *ret, struct err *err);
/* Also checks the private key and the strength of the chain. CLEAN (optional) receives only the re-encoded
 * certificates and key, without empty lines; the caller wipes it. */
must_use int route_cert_validate_and_normalize(const void *pem, size_t len, const char *host,
                                               struct site_times *ret, struct buf *clean,
                                               struct err *err);
/* Checks only the private key. */
must_use int route_cert_check_key(const void *pem, size_t len, struct err *err);
/* Checks that the first certificate and its issuer are valid at NOW_S, and that the issuer is included. A private root
 * may sign directly, so a single certificate passes unless it has the URL of its issuer, as those of public CAs do, or
 * NEED_ISSUER is set. Returns 1 with an issuer, 0 without, -EBADMSG for a damaged block, or -EINVAL. */
must_use int route_cert_check_chain(const void *pem, size_t len, int64_t now_s, bool need_issuer,
                                    struct err *err);
/* The first certificate's identifier for RFC 9773, or "" if it has no authority key identifier. */
void route_cert_acme_renewal_id(const void *pem, size_t len, char ret[static ROUTE_CERT_ID_MAX]);
/* Writes a self-signed certificate for HOST, a name or an IPv4 address, and its new key to RET. -ENOMEM. */
must_use int route_cert_self_sign(const char *host, int64_t now_s, char *ret, size_t size);
/* Formats a time as "2026-01-31 12:00 UTC". Returns BUF. */
const char *route_cert_format_time(int64_t unix_s, char buf[static ROUTE_CERT_TIME_MAX]);
/* Checks that PEM has a certificate and no private key. */
must_use int route_cert_check_root(const char *pem, struct err *err);

/* Computes the public JWK (RFC 7517) and its thumbprint (RFC 7638) of KEY, an EC P-256 key in PEM. */
must_use int route_cert_acme_account_jwk(const char *key, char jwk[static ROUTE_CERT_JWK_MAX],
                                         char thumbprint[static ROUTE_CERT_THUMBPRINT_MAX],
                                         struct err *err);

#endif

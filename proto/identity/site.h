// SPDX-License-Identifier: Apache-2.0
/* proto/identity/site.h - certificates of routes, which are not of the cluster's CA; and the key of the ACME account.
 *
 * Thread   [any]; nothing blocks.
 */
#ifndef ORLOP_PROTO_IDENTITY_SITE_H
#define ORLOP_PROTO_IDENTITY_SITE_H

#include <stdint.h>

#include "runtime/base/buf.h"
#include "runtime/base/err.h"

enum { SITE_JWK_MAX = 160, SITE_THUMBPRINT_MAX = 44 };

struct site_times {
    int64_t from_s, until_s;
};

/* The first certificate in PEM is for HOST. -EINVAL with a sentence. */
must_use int site_look(const void *pem, size_t len, const char *host, struct site_times *ret,
                       struct err *err);
/* The same, and PEM has its key, and all is strong enough for TLS today. CLEAN (NULL allowed) gets certificates and key written
 * anew, so nothing else that PEM had, and no empty line; the caller wipes it. */
must_use int site_read(const void *pem, size_t len, const char *host, struct site_times *ret,
                       struct buf *clean, struct err *err);
/* PEM has a certificate. */
must_use int site_check_root(const char *pem, struct err *err);

/* Without padding, as JOSE has it. */
void site_base64url(struct buf *out, const void *data, size_t len);
/* Of KEY, EC P-256 in PEM: its public part (RFC 7517), and the digest of that (RFC 7638). */
must_use int site_account(const char *key, char jwk[static SITE_JWK_MAX],
                          char thumbprint[static SITE_THUMBPRINT_MAX], struct err *err);

#endif

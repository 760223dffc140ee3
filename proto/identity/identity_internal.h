// SPDX-License-Identifier: Apache-2.0
/* The OpenSSL objects of an identity, for proto/bus/tls.c. */
#ifndef ORLOP_PROTO_IDENTITY_INTERNAL_H
#define ORLOP_PROTO_IDENTITY_INTERNAL_H

#include "identity.h"
#include "openssl.h"

struct identity {
    STACK_OF(X509) * cas;   /* NULL: pinned */
    STACK_OF(X509) * certs; /* ours, then cross-signed CAs; NULL: anonymous */
    EVP_PKEY *key;
    struct cert_info info;
    bool pinned;
    uint8_t pin[CERT_PIN_LEN];
};

#endif

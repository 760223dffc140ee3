// SPDX-License-Identifier: Apache-2.0
/* The cluster CA: EC P-256 keys, signing requests and certificates, as PEM. A certificate carries a name (CN) and a
 * role (OU); only the public key is taken from a request.
 * Thread-safe and non-blocking. The caller frees results with mem_free, and keys with cert_wipe_and_free_key. */
#ifndef ORLOP_PROTO_IDENTITY_CERT_H
#define ORLOP_PROTO_IDENTITY_CERT_H

#include <stddef.h>
#include <stdint.h>

#include "proto/base/err.h"
#include "role.h"

enum {
    CERT_PEM_MAX = 8192, /* per object; longer input is rejected */
    CERT_NAME_MAX = 64,  /* X.509's own limit for a CN, and Linux's for a host's name */
    CERT_PIN_LEN = 16,   /* of a certificate's SHA-256, in join tokens */
    CERT_KEY_LEN = 32,   /* SHA-256 of a public key */
    CERT_DAYS = 90,
    CERT_EARLY_S = 86400, /* backdating, for clock skew */
};

must_use int cert_new_key(char **ret_key, struct err *err);
void cert_wipe_and_free_key(char *key); /* wipes and frees; NULL allowed */

/* Creates a self-signed CA with a unique name, valid at any date. */
must_use int cert_new_ca(const char *key, char **ret_cert, struct err *err);
/* Cross-signs the CA in CERT, so that peers that trust BY_CERT also trust it. */
must_use int cert_cross_sign(const char *cert, const char *by_cert, const char *by_key,
                             char **ret_cert, struct err *err);

/* Creates a certificate signing request for KEY. */
must_use int cert_create_csr(const char *key, char **ret_request, struct err *err);

struct cert_grant {
    enum role role;
    const char *name;
    uint64_t id; /* membership ID, stable across renewals */
    int64_t now_s;
    unsigned days;
};
/* -EBADMSG: the request is malformed, not for an EC P-256 key, or not signed with it. */
must_use int cert_issue(const char *ca_cert, const char *ca_key, const char *request,
                        const struct cert_grant *grant, char **ret_cert, struct err *err);

/* Issues a server certificate without a role, for third-party clients. NAMES are the subject alternative names:
 * "DNS:a,IP:192.0.2.1". */
must_use int cert_issue_server(const char *ca_cert, const char *ca_key, const char *key,
                               const char *names, int64_t now_s, char **ret_cert, struct err *err);

struct cert_info {
    enum role role; /* ROLE_NONE for a CA */
    char name[CERT_NAME_MAX + 1];
    uint64_t id;
    int64_t from_s, until_s;
    char issuer[CERT_NAME_MAX + 1]; /* name of the CA */
    uint8_t key[CERT_KEY_LEN];      /* SHA-256 of its public key */
};
/* The first certificate of PEM. */
must_use int cert_inspect(const char *pem, struct cert_info *ret, struct err *err);
bool cert_is_past_half_life(const struct cert_info *info, int64_t now_s);
/* Computes the fingerprint of the first certificate in PEM, as used in join tokens. */
must_use int cert_pem_fingerprint(const char *pem, uint8_t ret[static CERT_PIN_LEN],
                                  struct err *err);
/* Hashes the public key of REQUEST. -EBADMSG as for cert_issue. */
must_use int cert_csr_key_hash(const char *request, uint8_t ret[static CERT_KEY_LEN],
                               struct err *err);

#endif

// SPDX-License-Identifier: Apache-2.0
/* proto/identity/cert.h - keys, certificate requests and certificates, as PEM text.
 *
 * Role     the cluster's own CA on EC P-256: a certificate says a name (CN) and a role (OU), and
 *          nothing that the one who asks for it has written is taken over but its public key.
 * Thread   [any]; nothing blocks.
 * Owns     every ret_* is the caller's (mem_free); a key is wiped by cert_forget_key.
 */
#ifndef ORLOP_PROTO_IDENTITY_CERT_H
#define ORLOP_PROTO_IDENTITY_CERT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "role.h"
#include "runtime/base/err.h"

enum {
    CERT_PEM_MAX = 8192, /* of one; what is longer is none of ours */
    CERT_NAME_MAX = 64,  /* X.509's own limit for a CN, and Linux's for a host's name */
    CERT_PIN_LEN = 16,   /* of a certificate's SHA-256, in join tokens */
    CERT_KEY_LEN = 32,   /* SHA-256 of a public key */
    CERT_DAYS = 90,
    CERT_EARLY_S = 86400, /* valid before it was made: clocks differ */
};

must_use int cert_new_key(char **ret_key, struct err *err);
void cert_forget_key(char *key); /* wipes and frees; NULL allowed */

/* A CA that has signed itself, with a name that no other one has. It is valid at any date. */
must_use int cert_new_ca(const char *key, char **ret_cert, struct err *err);
/* The CA in CERT, its name and key, signed by another one: who trusts that one trusts it as well.
 */
must_use int cert_cross_sign(const char *cert, const char *by_cert, const char *by_key,
                             char **ret_cert, struct err *err);

/* What the owner of KEY sends to be given a certificate. */
must_use int cert_request(const char *key, char **ret_request, struct err *err);

struct cert_grant {
    enum role role;
    const char *name;
    uint64_t id; /* of the membership: the same in all its certificates */
    int64_t now_s;
    unsigned days;
};
/* -EBADMSG: no request, not for an EC P-256 key, or not signed with it. */
must_use int cert_issue(const char *ca_cert, const char *ca_key, const char *request,
                        const struct cert_grant *grant, char **ret_cert, struct err *err);

/* For the owner of KEY as a server to clients that are not ours, and know it by NAMES: "DNS:a,IP:192.0.2.1". It has no role. */
must_use int cert_issue_server(const char *ca_cert, const char *ca_key, const char *key,
                               const char *names, int64_t now_s, char **ret_cert, struct err *err);

struct cert_info {
    enum role role; /* none: a CA's */
    char name[CERT_NAME_MAX + 1];
    uint64_t id;
    int64_t from_s, until_s;
    char issuer[CERT_NAME_MAX + 1]; /* name of the CA */
    uint8_t key[CERT_KEY_LEN];      /* SHA-256 of its public key */
};
/* The first certificate of PEM. */
must_use int cert_look(const char *pem, struct cert_info *ret, struct err *err);
bool cert_is_past_half_life(const struct cert_info *info, int64_t now_s);
/* What join tokens know the first certificate of PEM by. */
must_use int cert_pin(const char *pem, uint8_t ret[static CERT_PIN_LEN], struct err *err);
/* Whose key REQUEST is for: the same however often it is asked. -EBADMSG as cert_issue. */
must_use int cert_request_key(const char *request, uint8_t ret[static CERT_KEY_LEN],
                              struct err *err);

#endif

// SPDX-License-Identifier: Apache-2.0
#include "sign.h"

#include <errno.h>

#include "proto/base/buf.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/identity/role.h"

enum { TRUSTED_MAX = IDENTITIES_CAS_MAX * CERT_PEM_MAX };

/* Uses the wall clock, because the state's time advances only with writes. After idle months it
 * would issue expired certificates, and no write could succeed without valid ones. */
int sign_issue_certificate(const struct state *s, const Orlop__StoredPrincipal *p,
                           const char *request, char **ret, struct err *err) {
    const Orlop__StoredCa *ca = identities_ca(s);
    if (!ca) return err_say(err, -ENOENT, "this cluster has no CA");
    struct cert_grant grant = {.role = role_of_name(p->role),
                               .name = p->name,
                               .id = p->id,
                               .now_s = clock_unix_ms() / 1000,
                               .days = CERT_DAYS};
    auto_free char *cert = NULL;
    int r = cert_issue(ca->cert, ca->key, request, &grant, &cert, err);
    if (r < 0) return r;
    *ret = mem_printf("%s%s", cert, ca->joined);
    return *ret ? 0 : err_set(err, -ENOMEM, "cannot sign a certificate");
}

char *sign_trusted_ca_bundle(const struct state *s) {
    struct buf b;
    const Orlop__StoredCa *ca;
    buf_init(&b, TRUSTED_MAX);
    for (size_t i = 0; (ca = identities_next(&s->identities.cas, &i));) buf_puts(&b, ca->cert);
    return buf_take(&b);
}

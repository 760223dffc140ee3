// SPDX-License-Identifier: Apache-2.0
/* runtime/fetch/cause.h - why a registry gave no image, as a sentence for people.
 *
 * Errors   -EACCES refused (private and missing images look the same to whoever may see neither), -ENOENT,
 *          -EDQUOT its limit is reached, -EBADMSG not a registry, -EIO it has trouble of its own.
 * Thread   [any]. Pure.
 */
#ifndef ORLOP_FETCH_CAUSE_H
#define ORLOP_FETCH_CAUSE_H

#include "runtime/fetch/http.h"
#include "runtime/image/fetch_protocol.h"

enum cause_login { CAUSE_NO_LOGIN, CAUSE_LOGIN, CAUSE_LOGIN_REFUSED };

int fetch_cause(const struct http_answer *a, const struct fetch_image *i, enum cause_login login,
                struct err *err);

/* The same for what was to be written there. */
int fetch_cause_push(const struct http_answer *a, const struct fetch_image *i,
                     enum cause_login login, struct err *err);

#endif

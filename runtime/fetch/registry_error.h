// SPDX-License-Identifier: Apache-2.0
/* Turns registry responses into errors for users. The functions are pure.
 * -EACCES: denied (private and missing images can look the same); -ENOENT; -EDQUOT: rate limited; -EBADMSG: not a
 * registry; -EIO: server error. */
#ifndef ORLOP_RUNTIME_FETCH_REGISTRY_ERROR_H
#define ORLOP_RUNTIME_FETCH_REGISTRY_ERROR_H

#include "runtime/fetch/http.h"
#include "runtime/image/fetch_protocol.h"

enum cause_login { CAUSE_NO_LOGIN, CAUSE_LOGIN, CAUSE_LOGIN_REFUSED };

int registry_error(const struct fetch_response *a, const struct fetch_image *i,
                   enum cause_login login, struct err *err);

/* The same for a push. */
int registry_push_error(const struct fetch_response *a, const struct fetch_image *i,
                        enum cause_login login, struct err *err);

#endif

// SPDX-License-Identifier: Apache-2.0
#include "scheme.h"

#include <sys/socket.h>

static bool secure;

void scheme_init(int listener, bool proxied) {
    int family = AF_INET; /* on failure, assume no TLS */
    (void) getsockopt(listener, SOL_SOCKET, SO_DOMAIN, &family, &(socklen_t){sizeof family});
    secure = family == AF_UNIX || proxied;
}

bool scheme_is_secure(void) {
    return secure;
}

// SPDX-License-Identifier: Apache-2.0
#include "ca_bundle.h"

#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "proto/base/mem.h"

const char *ca_bundle_find(const char *root) {
    static const char *const paths[] = {
        CA_BUNDLE_DEFAULT,                                   /* Debian, Ubuntu, Arch */
        "/etc/pki/tls/certs/ca-bundle.crt",                  /* Red Hat, Amazon Linux */
        "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", /* Fedora */
        "/etc/ssl/ca-bundle.pem",                            /* SUSE */
        "/etc/ssl/cert.pem",
    };
    for (size_t i = 0; i < array_len(paths); i++) {
        char path[PATH_MAX];
        if (snprintf(path, sizeof path, "%s%s", root, paths[i]) >= PATH_MAX) return NULL;
        if (access(path, F_OK) == 0) return paths[i];
    }
    return NULL;
}

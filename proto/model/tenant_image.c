// SPDX-License-Identifier: Apache-2.0
#include "tenant_image.h"

#include <string.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"

/* A registry's port follows "__", because a path cannot contain a colon. */
#define PORT_SEPARATOR "__"

bool tenant_image_is_of(const char *full, const char *tenant) {
    const char *colon = image_name_is_of_tenant(full) ? strrchr(full, ':') : NULL;
    return colon && *tenant && str_starts(colon + 1, tenant) && colon[1 + strlen(tenant)] == '.';
}

char *tenant_image_stored_name(const char *tenant, const char *name) {
    auto_free char *full = NULL;
    char *checked = NULL;
    if (!*tenant || image_name_parse(name, &full, NULL, NULL) < 0 || image_name_is_digest(full) ||
        image_name_is_of_tenant(full))
        return NULL;
    char *tag = strrchr(full, ':');
    *tag++ = 0;
    char *port = strchr(full, ':');
    if (port) *port++ = 0;
    auto_free char *stored = mem_printf(IMAGE_TENANT_PREFIX "%s%s%s:%s.%s", full,
                                        port ? PORT_SEPARATOR : "", port ? port : "", tenant, tag);
    return stored && image_name_parse(stored, &checked, NULL, NULL) == 0 ? checked : NULL;
}

char *tenant_image_name_from_stored(const char *full) {
    const char *host = full + strlen(IMAGE_TENANT_PREFIX), *colon = strrchr(full, ':');
    const char *dot = strchr(colon, '.'), *port = strstr(host, PORT_SEPARATOR);
    const bool has_port = port && port < host + strcspn(host, "/:");
    const char *rest = has_port ? port + strlen(PORT_SEPARATOR) : host;
    auto_free char *own =
        mem_printf("%.*s%s%.*s:%s", has_port ? (int) (port - host) : 0, host, has_port ? ":" : "",
                   (int) (colon - rest), rest, dot ? dot + 1 : colon + 1);
    return own ? mem_strdup(image_name_short(own)) : NULL;
}

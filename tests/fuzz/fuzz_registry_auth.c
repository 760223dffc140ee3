// SPDX-License-Identifier: Apache-2.0
/* Docker's config.json, and which login in it is a registry's. The first line is the image's name. */
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "cli/images/registry_auth.h"
#include "proto/base/mem.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    if (size < 2 || size > 64 << 10) return 0;
    auto_free char *text = mem_strndup((const char *) data, size);
    char *file = text ? strchr(text, '\n') : NULL;
    if (!file) return 0;
    *file++ = 0;
    /* No helper is run: these keys would name one, also in UTF-16. */
    if (strcasestr(file, "cred") || strchr(file, '\\') || (unsigned char) *file >= 0xfe) return 0;
    struct registry_auths a = {0};
    struct registry_login l = {0};
    struct err err = {0};
    size_t n = strlen(file);
    registry_file_parse(&a.files[REGISTRY_DOCKER], mem_strdup("config.json"), mem_strndup(file, n),
                        n);
    if (registry_auths_find(&a, text, &l, &err) == 0) ensure(l.user && l.secret);
    registry_login_fini(&l);
    registry_auths_close(&a);
    auto_free char *key = registry_canonical_key(text);
    ensure(key && *key);
    return 0;
}

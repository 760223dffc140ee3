// SPDX-License-Identifier: Apache-2.0
#include "proto/model/tenant_index.h"

#include <pthread.h>

#include "proto/base/str.h"
#include "proto/model/tenant.h"

enum { NAMES = TENANT_INDEXES - 1 };

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static char names[NAMES][TENANT_NAME_MAX + 1]; /* "<tenant>@"; "": free */

/* Probes from the name's hash, so that most tenants keep their index across an agent restart, which
 * the port proxy survives. */
uint32_t tenant_index(const char *full) {
    size_t len = (size_t) (tenant_bare(full) - full);
    if (!len) return 0;
    if (len > sizeof *names) len = sizeof *names;
    uint32_t at = (uint32_t) (str_hash(full, len) % NAMES);
    pthread_mutex_lock(&mutex);
    for (int i = 0; i < NAMES && *names[at] && memcmp(names[at], full, len) != 0; i++)
        at = (at + 1) % NAMES;
    if (!*names[at]) memcpy(names[at], full, len);
    pthread_mutex_unlock(&mutex);
    return 1 + at;
}

// SPDX-License-Identifier: Apache-2.0
#include "id.h"

#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/str.h"

/* A cheap hash instead of a digest, because lists compute it for every container. It need not
 * resist collisions, since lookups prefer names to IDs. */
char *docker_id_from_hash(const char *text, char ret[static DOCKER_ID_MAX]) {
    uint64_t state = str_hash(text, strlen(text));
    for (size_t i = 0; i < DOCKER_ID_MAX - 1; i++) {
        state = (state ^ state >> 29) * UINT64_C(6364136223846793005) + 1;
        ret[i] = "0123456789abcdef"[state >> 60];
    }
    ret[DOCKER_ID_MAX - 1] = '\0';
    return ret;
}

char *docker_endpoint_id(const char *task, const char *network, char ret[static DOCKER_ID_MAX]) {
    char both[512];
    snprintf(both, sizeof both, "%s %s", task, network);
    return docker_id_from_hash(both, ret);
}

bool docker_may_be_id(const char *text) {
    return *text && !text[strspn(text, "0123456789abcdef")];
}

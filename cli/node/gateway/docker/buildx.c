// SPDX-License-Identifier: Apache-2.0
#include "buildx.h"

#include <ctype.h>
#include <string.h>

#include "proto/base/str.h"

/* An explicit builder's name ends with its node's number, and the implicit one's with the Docker context. That can end
 * with a digit too, but only `buildx create` passes flags to BuildKit, by default since buildx 0.13. */
bool buildx_is_default_builder(const char *name, const json_t *body) {
    if (!str_starts(name, "buildx_buildkit_")) return false;
    return body ? !json_array_size(json_object_get(body, "Cmd"))
                : !isdigit((unsigned char) name[strlen(name) - 1]);
}

void buildx_refuse(struct call *c) {
    call_refuse(c, 501,
                "Orlop does not support buildx's default builder: set DOCKER_BUILDKIT=0, or run "
                "`docker buildx create --use` and build with `--load`, or use `orlop build`");
}

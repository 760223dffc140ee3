// SPDX-License-Identifier: Apache-2.0
#include "owner.h"

#include <stdlib.h>
#include <unistd.h>

#include "runtime/base/str.h"

bool owner_is_trusted(uid_t owner) {
    const char *sudo = getenv("SUDO_UID");
    uint32_t before;
    return owner == 0 || owner == geteuid() ||
           (sudo && str_to_u32(sudo, UINT32_MAX - 1, &before) == 0 && owner == before);
}

// SPDX-License-Identifier: Apache-2.0
#include <errno.h>

#include "agent/prepare/memory.h"

int memory_container_prepare(const struct prepare_input *in, struct prepared *out, int folder,
                             struct err *why) {
    (void) in;
    (void) out;
    (void) folder;
    return err_say(why, -ENOTSUP, "this node loads the memory of micro-VMs alone");
}

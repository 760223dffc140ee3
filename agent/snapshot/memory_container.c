// SPDX-License-Identifier: Apache-2.0
#include <errno.h>

#include "agent/snapshot/memory.h"

static int refuse_container(struct asnapshots *p, const struct task *t, struct err *err) {
    (void) p;
    (void) t;
    return err_say(err, -ENOTSUP,
                   "this node cannot keep its memory: without --memory, programs start on their "
                   "files as after a power cut");
}

const struct memory_ops memory_of_containers = {.check = refuse_container};

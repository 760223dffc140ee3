// SPDX-License-Identifier: Apache-2.0
#include "proto/model/memory_shortage.h"

#include <stdio.h>

#include "proto/base/buf.h"
#include "proto/base/str.h"

static unsigned long long mib(uint64_t bytes) {
    return bytes >> 20;
}

static void describe_users(const Orlop__MemoryShortage *m, struct buf *b) {
    for (size_t i = 0; i < m->n_users && i < MEMORY_USERS_MAX; i++) {
        const Orlop__MemoryUser *user = m->users[i];
        buf_printf(b, "%s%.*s (%llu MiB)", i ? ", " : "; the largest users were ",
                   MEMORY_USER_NAME_MAX, *user->name ? user->name : "the host outside containers",
                   mib(user->bytes));
    }
}

void memory_shortage_describe(const Orlop__MemoryShortage *m,
                              char ret[static MEMORY_SHORTAGE_TEXT_MAX]) {
    struct buf b;
    ret[0] = 0;
    if (!m) return;

    buf_init(&b, MEMORY_SHORTAGE_TEXT_MAX);
    if (*m->victim)
        buf_printf(&b, "ran out of memory, and the kernel killed a process of %.*s",
                   MEMORY_USER_NAME_MAX, m->victim);
    else
        buf_printf(&b, "is short of memory: %llu of %llu MiB were available",
                   mib(m->available_bytes), mib(m->total_bytes));
    describe_users(m, &b);

    snprintf(ret, MEMORY_SHORTAGE_TEXT_MAX, "%s", buf_str(&b));
    str_make_printable(ret, "");
    buf_fini(&b);
}

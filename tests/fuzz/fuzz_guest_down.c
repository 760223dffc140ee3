// SPDX-License-Identifier: Apache-2.0
/* What comes down to a micro-VM's init: taken within its budget, or refused with a sentence. */
#include <errno.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/base/mem.h"
#include "proto/codec/arena.h"
#include "proto/guest/frame.h"
#include "proto/guest/session.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct guest_session s = {.greeted = true};
    struct guest_channel c;
    struct err err = {0};
    guest_channel_init(&c, -1, GUEST_DOWN_MAX);
    int r = buf_add(&c.in, data, size);
    while (r >= 0) {
        struct arena a;
        Orlop__GuestDown *m;
        arena_init(&a, GUEST_DOWN_BUDGET);
        r = guest_channel_next(&c, &orlop__guest_down__descriptor, &a, &m, &err);
        bool none = r == 0;
        if (r > 0) r = guest_session_check_host_frame(&s, m, &err);
        if (r == 0 && !none && m->what_case == ORLOP__GUEST_DOWN__WHAT_START) {
            ensure(s.asked && guest_session_find(&s, 0));
            s.processes[0].started = true;
        }
        arena_fini(&a);
        if (none) break;
        if (r == -ESRCH) r = 0; /* forgotten */
        for (size_t i = 0; i < array_len(s.processes); i++)
            ensure(s.processes[i].output <= GUEST_CREDIT_MAX);
    }
    ensure(r >= 0 || err.text[0]);
    guest_channel_fini(&c);
    return 0;
}

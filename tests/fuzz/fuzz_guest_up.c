// SPDX-License-Identifier: Apache-2.0
/* What a micro-VM's guest sends, at the host's end: whatever it says, it gets no process that the
 * host did not start and no more room than it had credit for. */
#include <stddef.h>
#include <stdint.h>

#include "proto/base/mem.h"
#include "proto/codec/arena.h"
#include "proto/guest/frame.h"
#include "proto/guest/session.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void begin(struct guest_session *s) {
    Orlop__SandboxSpec spec = ORLOP__SANDBOX_SPEC__INIT;
    Orlop__GuestStart start = ORLOP__GUEST_START__INIT;
    Orlop__GuestDown m = ORLOP__GUEST_DOWN__INIT;
    start.spec = &spec;
    m.what_case = ORLOP__GUEST_DOWN__WHAT_START;
    m.start = &start;
    ensure(guest_session_check_host_frame(s, &m, NULL) == 0);
}
static void exec_once(struct guest_session *s) {
    Orlop__KeeperExec exec = ORLOP__KEEPER_EXEC__INIT;
    Orlop__GuestDown m = ORLOP__GUEST_DOWN__INIT;
    m.process = 1;
    m.what_case = ORLOP__GUEST_DOWN__WHAT_EXEC;
    m.exec = &exec;
    if (s->last_exec == 0) (void) guest_session_check_host_frame(s, &m, NULL);
}

static void check(const struct guest_session *s, size_t output) {
    ensure(output <= 2 * (size_t) GUEST_WINDOW);
    for (size_t i = 0; i < array_len(s->processes); i++)
        if (s->processes[i].used)
            ensure(s->processes[i].number <= 1 && s->processes[i].input <= GUEST_CREDIT_MAX);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct guest_session s = {0};
    struct guest_channel c;
    struct err err = {0};
    size_t output = 0;
    guest_channel_init(&c, -1, GUEST_UP_MAX);
    int r = buf_add(&c.in, data, size);
    while (r >= 0) {
        struct arena a;
        Orlop__GuestUp *m;
        arena_init(&a, GUEST_UP_BUDGET);
        r = guest_channel_next(&c, &orlop__guest_up__descriptor, &a, &m, &err);
        bool none = r == 0, greeted = s.greeted;
        if (r > 0) r = guest_session_check_guest_frame(&s, m, &err);
        if (r == 0 && !none && m->what_case == ORLOP__GUEST_UP__WHAT_OUTPUT)
            output += m->output.len;
        arena_fini(&a);
        if (none) break;
        if (s.greeted && !greeted) begin(&s);
        exec_once(&s);
        check(&s, output);
    }
    ensure(r >= 0 || err.text[0] || buf_error(&c.in));
    guest_channel_fini(&c);
    return 0;
}

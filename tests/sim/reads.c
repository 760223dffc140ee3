// SPDX-License-Identifier: Apache-2.0
/* Somebody who looks at the apps now and then, by any scheduler: what is read is never older than what was read, or
 * acknowledged, before the question (I29). An answer is as old as the state of who makes it. */
#include "bus.pb-c.h"
#include "check.h"
#include "proto/base/mem.h"
#include "proto/bus/bus.h"
#include "sim.h"

static struct bus_conn *conns[SIM_MACHINES];

static void later(void);

static void got(void *ctx, struct bus_stream *, const uint8_t *, size_t) {
    const uint64_t *floor = ctx;
    uint64_t idx = sim_message_idx();
    if (idx < *floor)
        sim_violated("I29", "idx %llu is read, and %llu was known before", (unsigned long long) idx,
                     (unsigned long long) *floor);
    check_known(idx);
}

static void closed(void *ctx, struct bus_stream *, const struct err *err) {
    (void) err;
    mem_free(ctx);
    later();
}

static void look(void *) {
    static const struct bus_stream_ops ops = {.data = got, .closed = closed};
    struct bus_stream *s;
    struct bus_conn *c = conns[sim_below(sim.schedulers)];
    uint64_t *floor = mem_alloc(sizeof *floor);
    *floor = check.known_idx;
    if (bus_request(c, ORLOP__METHOD__APP_LIST, NULL, 0, &ops, floor, &s) == 0) return;
    mem_free(floor);
    later();
}

static void later(void) {
    if (sim.chaos) sim_after_us(SIM_WORLD, sim_delay_us(100000, 8000000), look, NULL);
}

void sim_reads_reset(void) {
    static const struct bus_conn_ops ops = {0};
    if (!sim.chaos) return;
    for (unsigned i = 0; i < sim.schedulers; i++) conns[i] = sim_dial(SIM_WORLD, i, &ops, NULL);
    later();
}

// SPDX-License-Identifier: Apache-2.0
#include "captures.h"

#include "driver_data.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "scheduler/features/snapshots/create.h"

enum { CAPTURE_RETRY_MS = 100, CAPTURE_PATIENCE_MS = 120000 };

/* The attempts to take one snapshot. */
struct capture {
    struct sandbox_driver *driver;
    bool running, wanted; /* WANTED: its result was polled since the last tick */
    int64_t first_ms, retry_ms;
    struct err failure; /* set once retries have ended */
};

static void on_capture_ended(void *ctx, const struct err *result) {
    struct capture *c = ctx;
    c->running = false;
    c->retry_ms = clock_mono_ms() + CAPTURE_RETRY_MS;
    if (!snapshots_is_transient(result->code) || c->retry_ms - c->first_ms > CAPTURE_PATIENCE_MS)
        c->failure = *result;
    sandbox_driver_poll_after(c->driver, CAPTURE_RETRY_MS);
}

const char *captures_error(const struct sandbox_driver *d, const char *name) {
    struct capture *c = *name ? map_get(&d->captures, name) : NULL;
    if (c) c->wanted = true;
    return c && c->failure.code ? c->failure.text : NULL;
}

/* The node must know of a pause first, to keep the guest frozen afterwards. */
void captures_take(struct sandbox_driver *d, const Orlop__Sandbox *m, const char *name,
                   bool with_memory) {
    const struct state *s = &d->sched->state;
    const int64_t now_ms = clock_mono_ms();
    struct capture *c = map_get(&d->captures, name);
    if (!c) {
        if (!(c = mem_alloc(sizeof *c)) || map_set(&d->captures, name, c) < 0)
            sched_die("out of memory");
        *c = (struct capture){.driver = d, .wanted = true, .first_ms = now_ms};
    }
    if (c->running) return;
    if (now_ms < c->retry_ms ||
        (m->phase == SANDBOX_PAUSING && !sandbox_node_has_acked(d->sched, m, sandbox_task(s, m)))) {
        sandbox_driver_poll_after(d, SANDBOX_ACK_POLL_MS);
        return;
    }
    c->running = true;
    create_snapshot(
        snapshots_of(d->sched),
        &(struct create_order){.app = sandbox_app(s, m),
                               .select = SELECT_SANDBOX | (with_memory ? SELECT_MEMORY : 0U),
                               .name = name,
                               .id = str_hash(name, strlen(name)) | 1,
                               .ended = on_capture_ended,
                               .ctx = c});
}

void captures_free_unused(struct sandbox_driver *d) {
    const char *name;
    void *value;
    for (size_t i = 0; map_next(&d->captures, &i, &name, &value);) {
        struct capture *c = value;
        const bool keep = c->running || c->wanted;
        c->wanted = false;
        if (keep) continue;
        map_del(&d->captures, name);
        mem_free(c);
    }
}

// SPDX-License-Identifier: Apache-2.0
#include "delivery.h"

#include <errno.h>

#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/timer.h"
#include "sender.h"

enum { WEBHOOK_COPY_BUDGET = 1 << 20, SENDER_TIMEOUT_MS = 2 * WEBHOOK_ANSWER_MS };

struct delivery_queue {
    uv_loop_t *loop;
    struct arena arena;
    Orlop__StoredWebhook *to;
    struct list queue; /* struct webhook_payload; the first is being delivered */
    uint32_t waiting, of_tenants;
    unsigned tries; /* failed attempts for the first payload */
    bool throttled; /* the current delay comes from the receiver's Retry-After */
    bool posted;    /* a request is in flight */
    struct sender *sender;
    int64_t sender_since_ms;
    struct timer timer; /* for the next attempt, the sender's timeout or its idle exit */

    uint64_t delivered, dropped;
    int64_t last_ms;
    bool last_ok;
    char last[ERR_TEXT_MAX + 32];
};

static void on_delivery_timer(void *ctx);

static void start_delivery_timer(struct delivery_queue *c, int64_t ms) {
    timer_start(&c->timer, c->loop, ms, on_delivery_timer, c);
}

static void remove_payload(struct delivery_queue *c, struct list *link) {
    c->of_tenants -= list_entry(link, struct webhook_payload, link)->of_tenant;
    list_del(link);
    mem_free(list_entry(link, struct webhook_payload, link));
    c->waiting--;
}

static void record_result(struct delivery_queue *c, const struct webhook_result *r, bool given_up) {
    const char *end = given_up ? "; dropped" : "";
    c->last_ms = clock_unix_ms();
    c->last_ok = payload_is_accepted(r);
    if (r->status)
        snprintf(c->last, sizeof c->last, "HTTP %d%s", r->status, end);
    else
        snprintf(c->last, sizeof c->last, "%s%s", r->err.text, end);
    if (!c->last_ok)
        log_warn("webhook.failed", "name=%s tries=%u result=\"%s\"", c->to->name, c->tries,
                 c->last);
}

static bool is_urgent(const struct list *link) {
    return list_entry(link, struct webhook_payload, link)->urgent;
}

/* Moves the first payload, which has failed, behind the urgent ones. True: send the next one now. */
static bool yield_to_urgent(struct delivery_queue *c) {
    struct list *first = c->queue.next, *at = first->next;
    if (is_urgent(first) || at == &c->queue || !is_urgent(at)) return false;
    while (at != &c->queue && is_urgent(at)) at = at->next;
    list_del(first);
    list_add_tail(at, first);
    c->tries = 0;
    return !c->throttled;
}

static void finish_attempt(struct delivery_queue *c, const struct webhook_result *r) {
    bool accepted = payload_is_accepted(r);
    int64_t pause_ms = accepted ? -1 : payload_retry_delay_ms(++c->tries, r);
    c->posted = false;
    record_result(c, r, !accepted && pause_ms < 0);
    if (!accepted || clock_mono_ms() - c->sender_since_ms > DELIVERY_SENDER_MS)
        sender_end(steal_ptr(&c->sender));
    c->throttled = pause_ms >= 0 && r->retry_after_s > 0;
    if (pause_ms >= 0) {
        start_delivery_timer(c, yield_to_urgent(c) ? 0 : pause_ms);
        return;
    }
    c->delivered += accepted;
    c->dropped += !accepted;
    c->tries = 0;
    remove_payload(c, c->queue.next);
    start_delivery_timer(c, c->waiting ? 0 : DELIVERY_IDLE_MS);
}

static void on_sender_result(void *ctx, const struct webhook_result *r) {
    static const struct webhook_result ended = {.err.text = "orlop-fetch exited without a result"};
    struct delivery_queue *c = ctx;
    if (c->posted)
        finish_attempt(c, r ? r : &ended);
    else
        sender_end(steal_ptr(&c->sender));
}

static int post_first_payload(struct delivery_queue *c, struct err *err) {
    struct webhook_post post;
    if (!payload_build_signed_post(list_entry(c->queue.next, struct webhook_payload, link), c->to,
                                   clock_unix_ms() / 1000, &post))
        return err_set(err, -ENOMEM, "sign");
    if (!c->sender) c->sender_since_ms = clock_mono_ms();
    int r = c->sender ? 0 : sender_start(c->loop, on_sender_result, c, &c->sender, err);
    return r < 0 ? r : sender_post(c->sender, &post, err);
}

static void on_delivery_timer(void *ctx) {
    struct delivery_queue *c = ctx;
    struct webhook_result failed = {.err.text = "orlop-fetch timed out"};
    if (!c->waiting) {
        sender_end(steal_ptr(&c->sender));
    } else if (c->posted || post_first_payload(c, &failed.err) < 0) {
        finish_attempt(c, &failed);
    } else {
        c->posted = true;
        start_delivery_timer(c, SENDER_TIMEOUT_MS);
    }
}

/* Tenants' events are evicted first: a tenant can generate any number, and must not displace events
 * such as a node failure. */
static struct list *payload_to_evict(const struct delivery_queue *c) {
    struct list *oldest = c->queue.next->next;
    for (struct list *it = oldest; c->of_tenants && it != &c->queue; it = it->next)
        if (list_entry(it, struct webhook_payload, link)->of_tenant) return it;
    for (struct list *it = oldest; it != &c->queue; it = it->next)
        if (!is_urgent(it)) return it;
    return oldest;
}

void delivery_add(struct delivery_queue *c, struct webhook_payload *l) {
    c->dropped += !l || c->waiting == DELIVERY_QUEUE_MAX;
    if (!l) return;
    struct list *before = l->urgent && c->waiting ? c->queue.next->next : &c->queue;
    while (before != &c->queue && is_urgent(before)) before = before->next;
    list_add_tail(before, &l->link);
    c->of_tenants += l->of_tenant;
    if (!c->waiting++ || (!c->posted && yield_to_urgent(c))) start_delivery_timer(c, 0);
    if (c->waiting > DELIVERY_QUEUE_MAX) remove_payload(c, payload_to_evict(c));
}

const struct list *delivery_queued(const struct delivery_queue *c) {
    return &c->queue;
}

void delivery_stats(const struct delivery_queue *c, Orlop__WebhookInfo *ret) {
    ret->delivered = c->delivered;
    ret->dropped = c->dropped;
    ret->waiting = c->waiting;
    ret->last_unix_ms = c->last_ms;
    ret->last_ok = c->last_ok;
    ret->last_result = c->last;
}

const Orlop__StoredWebhook *delivery_webhook(const struct delivery_queue *c) {
    return c->to;
}

static void free_queue(struct delivery_queue *c) {
    if (c->to && c->to->secret.len) explicit_bzero(c->to->secret.data, c->to->secret.len);
    arena_fini(&c->arena);
    mem_free(c);
}

struct delivery_queue *delivery_new(uv_loop_t *loop, const Orlop__StoredWebhook *to) {
    struct delivery_queue *c = mem_zalloc(sizeof *c);
    if (!c) return NULL;
    arena_init(&c->arena, WEBHOOK_COPY_BUDGET);
    if (!(c->to = arena_copy(&c->arena, &to->base))) {
        free_queue(c);
        return NULL;
    }
    c->loop = loop;
    list_init(&c->queue);
    return c;
}

void delivery_close(struct delivery_queue *c) {
    if (c->waiting) log_info("webhook.closed", "name=%s waiting=%u", c->to->name, c->waiting);
    list_each_safe (it, &c->queue) remove_payload(c, it);
    sender_end(c->sender);
    timer_stop(&c->timer);
    free_queue(c);
}

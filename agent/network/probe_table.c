// SPDX-License-Identifier: Apache-2.0
#include "agent/network/probe_table.h"

#include <stdlib.h>

#include "proto/base/str.h"

enum {
    RECONNECT_ROUNDS = 4,
    RECONNECT_CONFIRMED_ROUNDS = 10, /* a path that has worked gets more time */
};

void probe_table_init(struct probe_table *t, const struct probe_ops *ops, void *ctx) {
    *t = (struct probe_table){.ops = ops, .ctx = ctx};
    list_init(&t->idle);
    list_init(&t->pending);
    list_init(&t->failed);
}

void probe_table_fini(struct probe_table *t) {
    mem_free(t->peers);
}

static int by_number(const void *a, const void *b) {
    const struct probe_peer *x = a, *y = b;
    return (x->number > y->number) - (x->number < y->number);
}

struct probe_peer *probe_table_find(const struct probe_table *t, uint32_t number) {
    const struct probe_peer key = {.number = number};
    return t->n ? bsearch(&key, t->peers, t->n, sizeof key, by_number) : NULL;
}

static struct probe_peer *peer_of_list_entry(struct list *entry) {
    return list_entry(entry, struct probe_peer, queue);
}

static void move_peer_to_queue(struct list *queue, struct probe_peer *p) {
    list_del(&p->queue);
    list_add_tail(queue, &p->queue);
}

static size_t count_up_to(const struct list *queue, size_t limit) {
    size_t n = 0;
    for (const struct list *it = queue->next; it != queue && n < limit; it = it->next) n++;
    return n;
}

static void set_fault(struct probe_table *t, struct probe_peer *p, Orlop__PathFault__Kind fault) {
    t->changed |= p->fault != fault;
    p->fault = fault;
}

static void probe_next(struct probe_table *t, struct probe_peer *p, enum probe_kind kind) {
    if (p->next < kind) p->next = kind;
    list_del(&p->queue);
    list_add_head(&t->idle, &p->queue);
}

static void send_probe(struct probe_table *t, struct probe_peer *p) {
    p->last = p->unanswered || !p->confirmed ? PROBE_KIND_DIAGNOSE : p->next;
    p->next = PROBE_KIND_SMALL;
    t->ops->send(t->ctx, p, p->last);
    p->unanswered++;
    p->missed_any++;
    p->prompted = false;
    if (p->notice_rounds) p->notice_rounds--;
}

/* Probes up to N idle peers. */
static void start_probes(struct probe_table *t, size_t n) {
    size_t room = PROBE_PENDING_MAX - count_up_to(&t->pending, PROBE_PENDING_MAX);
    for (size_t i = 0; i < n && i < room && !list_empty(&t->idle); i++) {
        struct probe_peer *p = peer_of_list_entry(t->idle.next);
        move_peer_to_queue(&t->pending, p);
        send_probe(t, p);
    }
}

/* Replaces the entries of QUEUE by their successors in T's new array. */
static void migrate_queue_to_new_peers(struct probe_table *t, struct list *queue) {
    list_each_safe (it, queue) {
        const struct probe_peer *old = peer_of_list_entry(it);
        struct probe_peer *p = probe_table_find(t, old->number);
        if (p && !p->queue.next && str_eq(p->name, old->name) && p->encrypted == old->encrypted) {
            *p = *old;
            list_add_tail(it, &p->queue);
            t->n_confirmed += p->confirmed;
        }
        list_del(it);
    }
}

void probe_table_set_peers(struct probe_table *t, uint32_t own_number, struct probe_peer *peers,
                           size_t n) {
    struct probe_peer *old = t->peers;
    size_t added = 0;
    if (n > 1) qsort(peers, n, sizeof *peers, by_number);
    t->own_number = own_number;
    t->peers = peers;
    t->n = n;
    t->n_confirmed = 0;
    t->changed = true;
    migrate_queue_to_new_peers(t, &t->idle);
    migrate_queue_to_new_peers(t, &t->pending);
    migrate_queue_to_new_peers(t, &t->failed);
    mem_free(old);
    for (size_t i = 0; i < n; i++) { /* each node starts at another peer, to spread the load */
        struct probe_peer *p = &peers[(own_number + i) % n];
        if (p->queue.next) continue;
        list_add_head(&t->idle, &p->queue);
        added++;
    }
    start_probes(t, added);
}

/* The two ends use different periods, or their handshakes could collide every time. */
static void reconnect_if_due(struct probe_table *t, struct probe_peer *p) {
    uint32_t first = p->confirmed ? RECONNECT_CONFIRMED_ROUNDS : RECONNECT_ROUNDS;
    uint32_t offset = t->own_number < p->number;
    first += offset;
    if (p->missed_any < first || (p->missed_any - first) % (RECONNECT_ROUNDS + offset)) return;
    if (!p->confirmed || p->missed_any > first) p->alternate = !p->alternate;
    t->ops->reconnect(t->ctx, p);
}

static void retry_probe(struct probe_table *t, struct probe_peer *p) {
    if (p->unanswered >= PROBE_LIMIT) {
        set_fault(t, p,
                  p->missed_any < PROBE_LIMIT ? ORLOP__PATH_FAULT__KIND__MTU
                  : p->notice_rounds          ? ORLOP__PATH_FAULT__KIND__ONE_WAY
                                              : ORLOP__PATH_FAULT__KIND__NO_RESPONSE);
        move_peer_to_queue(&t->failed, p);
    }
    reconnect_if_due(t, p);
    send_probe(t, p);
}

/* Moves the idle peers whose size check is due to the front, and returns their count. The others get full-size probes anyway. */
static size_t schedule_size_checks(struct probe_table *t) {
    const size_t period = (t->n + PROBE_BATCH - 1) / PROBE_BATCH + PROBE_SIZE_LAG_ROUNDS;
    size_t count = 0;
    for (size_t i = (t->own_number + t->round) % period; i < t->n; i += period) {
        if (t->peers[i].unanswered) continue;
        probe_next(t, &t->peers[i], PROBE_KIND_OUTBOUND);
        count++;
    }
    return count;
}

bool probe_table_run_round(struct probe_table *t) {
    bool overdue = !list_empty(&t->pending) || !list_empty(&t->failed);
    for (size_t n = count_up_to(&t->failed, PROBE_BATCH); n > 0; n--)
        retry_probe(t, peer_of_list_entry(t->failed.next));
    list_each_safe (it, &t->pending) retry_probe(t, peer_of_list_entry(it));
    start_probes(t, PROBE_BATCH + schedule_size_checks(t));
    t->round++;
    return overdue;
}

static void return_to_idle(struct probe_table *t, struct probe_peer *p) {
    p->unanswered = 0;
    set_fault(t, p, ORLOP__PATH_FAULT__KIND__NONE);
    move_peer_to_queue(&t->idle, p);
}

/* A small probe has passed, but the full-size one before it has not. */
static void retry_full_size(struct probe_table *t, struct probe_peer *p) {
    if (p->last != PROBE_KIND_DIAGNOSE || p->fault) return; /* once per round */
    p->last = PROBE_KIND_ECHO;
    for (int i = 0; i < PROBE_SIZE_RETRIES; i++) t->ops->send(t->ctx, p, p->last);
    p->unanswered += PROBE_SIZE_RETRIES;
}

void probe_table_handle_response(struct probe_table *t, struct probe_peer *p, bool full_size) {
    bool was_silent = p->missed_any >= PROBE_LIMIT && p->fault != ORLOP__PATH_FAULT__KIND__MTU;
    p->missed_any = p->notice_rounds = 0;
    if (!p->unanswered) return;

    if (full_size || p->last == PROBE_KIND_SMALL) {
        return_to_idle(t, p);
    } else if (
        was_silent) { /* probes of all sizes were lost, which does not indicate an MTU fault */
        return_to_idle(t, p);
        probe_next(t, p, PROBE_KIND_ECHO);
    } else {
        retry_full_size(t, p);
    }

    if (p->confirmed || !full_size) return;
    p->confirmed = t->changed = true;
    t->n_confirmed++;
}

void probe_table_handle_fault_notice(struct probe_table *t, struct probe_peer *p) {
    p->notice_rounds = PROBE_LIMIT / 2;
    if (p->prompted) return;
    p->prompted = true;
    if (p->unanswered) /* our probes failed, but the peer's notice arrived, so retry now */
        t->ops->send(t->ctx, p, PROBE_KIND_ECHO);
    else /* the peer suspects a fault, so check our side next */
        probe_next(t, p, PROBE_KIND_ECHO);
}

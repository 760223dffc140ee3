// SPDX-License-Identifier: Apache-2.0
#include "confirm.h"

#include <errno.h>

#include "proto/base/mem.h"

struct question {
    struct list link;
    confirm_cb cb;
    void *ctx;
};

void confirm_init(struct confirm *c) {
    *c = (struct confirm){0};
    list_init(&c->asked);
    list_init(&c->waiting);
}

int confirm_queue_leader_check(struct confirm *c, confirm_cb cb, void *ctx) {
    struct question *q = mem_alloc(sizeof *q);
    if (!q) return -ENOMEM;
    *q = (struct question){.cb = cb, .ctx = ctx};
    list_add_tail(&c->waiting, &q->link);
    return 0;
}

bool confirm_start_round(struct confirm *c) {
    if (confirm_is_open(c) || list_empty(&c->waiting)) return false;
    list_move_all(&c->asked, &c->waiting);
    c->round++;
    c->n_said = 0;
    return true;
}

bool confirm_voter_has_acked(const struct confirm *c, uint64_t id) {
    for (size_t i = 0; i < c->n_said; i++)
        if (c->said[i] == id) return true;
    return false;
}

void confirm_record_voter_ack(struct confirm *c, uint64_t round, uint64_t id) {
    if (round != c->round || confirm_voter_has_acked(c, id) || c->n_said == CONFIRM_VOTERS_MAX)
        return;
    c->said[c->n_said++] = id;
}

/* Detaches the list first, because a callback may add a new request. */
static void run_callbacks(struct list *questions, int status) {
    struct list due;
    list_init(&due);
    list_move_all(&due, questions);
    while (!list_empty(&due)) {
        struct question *q = list_entry(due.next, struct question, link);
        list_del(&q->link);
        q->cb(q->ctx, status);
        mem_free(q);
    }
}

void confirm_finish_round(struct confirm *c, int status) {
    run_callbacks(&c->asked, status);
}

void confirm_end_all(struct confirm *c, int status) {
    confirm_finish_round(c, status);
    run_callbacks(&c->waiting, status);
}

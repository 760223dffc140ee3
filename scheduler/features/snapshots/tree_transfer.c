// SPDX-License-Identifier: Apache-2.0
/* Each round transfers all trees that one source has: OFFER to the source returns a port, then FETCH goes to the
 * receiver. If the source has no port or is unreachable, the leader relays between SEND and RECEIVE. Only the
 * receiver can confirm success. */
#include "tree_transfer.h"

#include <errno.h>
#include <stdio.h>
#include <sys/random.h>

#include "images.pb-c.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "scheduler/fanout/node_call.h"
#include "scheduler/features/snapshots/state/info.h"
#include "scheduler/features/snapshots/state/pb_list.h"
#include "snapshot_pack.pb-c.h"

enum { TRANSFER_TICKET_BYTES = 16, OFFER_RESPONSE_BYTES = 4096 };

struct tree_transfer {
    struct sched *sched;
    struct arena arena;
    struct tree_transfer_request o;
    struct tree_transfer_item *trees; /* `tree` is "" once the receiver has it */
    struct map tried;                 /* sources */
    struct err failure;               /* the most recent error */

    /* The current round: */
    const char *source;
    Orlop__PackOrder order;
    uint8_t ticket[TRANSFER_TICKET_BYTES];
    struct node_call *sender, *receiver;
    bool relayed;
};

static void cancel_calls(struct tree_transfer *b) {
    node_call_cancel(b->sender);
    node_call_cancel(b->receiver);
}

static const struct node_call_ops sender_ops, receiver_ops;

static int send_transfer_request(struct tree_transfer *b, const char *node, Orlop__PackOrder *order,
                                 const struct node_call_ops *ops, struct node_call **handle) {
    int r = node_call_start(b->sched, node, ORLOP__PACK_METHOD__NODE_PACK, &order->base, ops, b,
                            handle);
    return r < 0 ? err_say(&b->failure, -EAGAIN, "cannot send a request to node %s now", node) : 0;
}

static int begin_relay(struct tree_transfer *b, const char *why) {
    Orlop__PackOrder send = b->order, receive = b->order;
    log_info("snapshot.bring", "node=%s from=%s err=\"%s\" next=\"relay through the scheduler\"",
             b->o.node, b->source, why);
    cancel_calls(b);
    b->relayed = true;
    send.kind = ORLOP__PACK_ORDER__KIND__SEND;
    receive.kind = ORLOP__PACK_ORDER__KIND__RECEIVE;
    int r = send_transfer_request(b, b->source, &send, &sender_ops, &b->sender);
    if (r == 0) r = send_transfer_request(b, b->o.node, &receive, &receiver_ops, &b->receiver);
    if (r == 0) node_call_relay(b->sender, b->receiver);
    return r;
}

static void advance_transfer(struct tree_transfer *b);

static void on_source_port_offered(void *ctx, struct node_call *call, const void *message) {
    const Orlop__ImageOffered *m = message;
    struct tree_transfer *b = ctx;
    Orlop__PackOrder fetch = b->order;
    char address[HOST_MAX];
    fetch.kind = ORLOP__PACK_ORDER__KIND__FETCH;
    fetch.node = b->source;
    fetch.address = address;
    int r = m && node_call_peer_address(b->sched, b->o.node, call->node, m->port, address)
                ? send_transfer_request(b, b->o.node, &fetch, &receiver_ops, &b->receiver)
                : begin_relay(b, "it has no address");
    if (r < 0) advance_transfer(b);
}

static bool source_has_tree(const struct tree_transfer *b, const struct tree_transfer_item *t) {
    return *t->tree && pb_list_has(t->from, t->n_from, b->source);
}

static int start_transfer_from_source(struct tree_transfer *b) {
    b->relayed = false;
    b->order.n_trees = 0;
    for (size_t i = 0; i < b->o.n_trees; i++) {
        const struct tree_transfer_item *t = &b->trees[i];
        size_t k = 0;
        if (!source_has_tree(b, t)) continue;
        while (k < b->order.n_trees && !str_eq(b->order.trees[k], t->tree)) k++;
        if (k == b->order.n_trees ||
            t->bytes > b->order.most_bytes[k]) /* a node may under-report a shared tree */
            b->order.most_bytes[k] = t->bytes;
        if (k == b->order.n_trees) b->order.trees[b->order.n_trees++] = t->tree;
        b->order.bases[k] = t->base;
    }
    b->order.n_bases = b->o.as_patches ? b->order.n_trees : 0;
    b->order.n_most_bytes = b->order.n_trees;
    if (getrandom(b->ticket, sizeof b->ticket, 0) < 0)
        return err_set(&b->failure, -errno, "cannot generate a token for the snapshot transfer");
    return send_transfer_request(b, b->source, &b->order, &sender_ops, &b->sender);
}

/* Returns 1 if all trees have arrived, 0 if a round has started, or a negative errno. */
static int try_next_source(struct tree_transfer *b) {
    const struct tree_transfer_item *t = b->trees;
    while (t < b->trees + b->o.n_trees && !*t->tree) t++;
    if (t == b->trees + b->o.n_trees) return 1;
    for (size_t i = 0; i < t->n_from; i++) {
        const struct node *n = state_node(&b->sched->state, t->from[i]);
        if (!n || !n->up || map_get(&b->tried, n->name)) continue;
        if (map_set(&b->tried, n->name, b) < 0) return err_set(&b->failure, -ENOMEM, "snapshot");
        b->source = t->from[i];
        if (start_transfer_from_source(b) == 0) return 0;
    }
    return b->failure.code ? b->failure.code
                           : snap_fail_part_unavailable(&b->sched->state, "files", t->from,
                                                        t->n_from, &b->failure);
}

/* Tries the next source, or reports the result and frees B. */
static void advance_transfer(struct tree_transfer *b) {
    cancel_calls(b);
    int r = b->order.live ? b->failure.code : try_next_source(b);
    if (r == 0 && !b->order.live) return;
    b->o.done(b->o.ctx, r < 0 ? &b->failure : &(struct err){0});
    tree_transfer_cancel(b);
}

static void finish_transfer_from_source(struct tree_transfer *b, bool by_receiver,
                                        const struct err *err) {
    int code = err->code || by_receiver ? err->code : -EPROTO;
    if (!b->relayed && code == (by_receiver ? -EHOSTUNREACH : -EOPNOTSUPP)) {
        if (begin_relay(b, err->text) == 0) return;
    } else if (code) {
        err_say(&b->failure, code, "from node %s to %s: %s", b->source, b->o.node, err->text);
    } else {
        for (size_t i = 0; i < b->o.n_trees; i++)
            if (source_has_tree(b, &b->trees[i])) b->trees[i].tree = "";
    }
    advance_transfer(b);
}

static void on_sender_done(void *ctx, const struct node_call *, const struct err *err) {
    struct tree_transfer *b = ctx;
    if (!b->receiver) finish_transfer_from_source(b, false, err);
}

static void on_receiver_done(void *ctx, const struct node_call *, const struct err *err) {
    finish_transfer_from_source(ctx, true, err);
}

static const struct node_call_ops sender_ops = {.type = &orlop__image_offered__descriptor,
                                                .decode_bytes = OFFER_RESPONSE_BYTES,
                                                .response = on_source_port_offered,
                                                .done = on_sender_done};
static const struct node_call_ops receiver_ops = {.done = on_receiver_done};

static int init_transfer_from_request(struct tree_transfer *b,
                                      const struct tree_transfer_request *o) {
    struct arena *a = &b->arena;
    b->o = *o;
    b->order = (Orlop__PackOrder) ORLOP__PACK_ORDER__INIT;
    b->order.kind = ORLOP__PACK_ORDER__KIND__OFFER;
    b->order.dialogue = true;
    b->order.ticket = (ProtobufCBinaryData){sizeof b->ticket, b->ticket};
    b->o.app = b->order.app = arena_strdup(a, o->app);
    b->o.node = b->order.node = arena_strdup(a, o->node);
    b->order.trees = arena_alloc(a, (o->n_trees + 1) * sizeof *b->order.trees);
    b->order.bases = arena_alloc(a, (o->n_trees + 1) * sizeof *b->order.bases);
    b->order.most_bytes = arena_alloc(a, (o->n_trees + 1) * sizeof *b->order.most_bytes);
    b->o.trees = b->trees = arena_alloc(a, (o->n_trees + 1) * sizeof *b->trees);
    for (size_t i = 0; b->trees && i < o->n_trees; i++) {
        const struct tree_transfer_item *t = &o->trees[i];
        b->trees[i] = (struct tree_transfer_item){
            pb_list_has(t->from, t->n_from, o->node) ? "" : arena_strdup(a, t->tree),
            arena_copy_words(a, t->from, t->n_from), t->n_from, t->bytes,
            arena_strdup(a, t->base ? t->base : "")};
    }
    return a->exhausted ? err_set(&b->failure, -ENOMEM, "snapshot") : 0;
}

int tree_transfer_begin(struct sched *s, const struct tree_transfer_request *o,
                        struct tree_transfer **ret, struct err *why) {
    return tree_transfer_begin_live(s, o, "", NULL, 0, ret, why);
}

int tree_transfer_begin_live(struct sched *s, const struct tree_transfer_request *o,
                             const char *source, Orlop__CaptureRequest *live, uint64_t move,
                             struct tree_transfer **ret, struct err *why) {
    struct tree_transfer *b = mem_zalloc(sizeof *b);
    if (!b) return err_set(why, -ENOMEM, "snapshot");
    b->sched = s;
    arena_init(&b->arena, PB_LIST_BUDGET_BYTES);
    b->source = arena_strdup(&b->arena, source);
    int r = init_transfer_from_request(b, o);
    b->order.live = live;
    b->order.move = move;
    if (r == 0) r = live ? start_transfer_from_source(b) : try_next_source(b);
    if (r < 0) err_say(why, r, "%s", b->failure.text);
    if (r == 0)
        *ret = b;
    else
        tree_transfer_cancel(b);
    return r;
}

void tree_transfer_cancel(struct tree_transfer *b) {
    if (!b) return;
    cancel_calls(b);
    map_fini(&b->tried);
    arena_fini(&b->arena);
    mem_free(b);
}

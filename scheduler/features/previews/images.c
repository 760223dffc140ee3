// SPDX-License-Identifier: Apache-2.0
#include "images.h"

#include "scheduler/api/api.h"
#include "scheduler/features/images/prune_lists.h"
#include "scheduler/features/images/state/images.h"
#include "state/leftover.h"

enum { REQUEST_TIMEOUT_MS = 60000 };

static int list_work(struct preview_images *x, const struct state *s, const Orlop__Preview *m) {
    const Orlop__ImageName *name;
    int r = 0;
    for (size_t i = 0; !r && i < m->n_image_digests; i++)
        r = strv_add(&x->digests, m->image_digests[i]);
    for (size_t i = 0; !r && (name = images_next(s, &i));) {
        if (!*name->digest || !preview_owns_image_name(m, name->name)) continue;
        r = strv_add(&x->tags, name->name);
        if (!r) r = strv_add(&x->tag_nodes, name->node);
        if (!r) r = strv_add(&x->digests, name->digest);
    }
    map_each_while (!r, const struct node, n, &s->nodes)
        if (n->up) r = strv_add(&x->nodes, n->name);
    x->listed = true;
    return r;
}

/* A node that fails must not keep the preview from ending. */
static int call_node(struct operation *op, const char *node, uint32_t method,
                     const ProtobufCMessage *request, op_step *next) {
    if (node_call_start(op->sched, node, method, request, &op_call_ops, op, &op->call) < 0)
        return op_delay(op, 0, next);
    node_call_set_timeout(op->sched, op->call, REQUEST_TIMEOUT_MS);
    op->on_error = next;
    return op_await(op, next);
}

static int remove_next_tag(struct preview_images *x, struct operation *op, op_step *next) {
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    const size_t i = x->next_tag++;
    q.name = x->tags.v[i];
    q.name_alone = true;
    return call_node(op, x->tag_nodes.v[i], ORLOP__METHOD__IMAGE_REMOVE, &q.base, next);
}

/* An image stays if it has another tag, or if any app or snapshot needs it. */
static int prune_next_node(struct preview_images *x, struct operation *op, const Orlop__Preview *m,
                           op_step *next) {
    Orlop__ImagePruneRequest q = ORLOP__IMAGE_PRUNE_REQUEST__INIT;
    SCOPED_ARENA(a, API_BUDGET_BYTES);
    q.filtered = true;
    q.only = x->digests.v;
    q.n_only = x->digests.n;
    q.build_cache_of = m->app;
    if (prune_lists_add(&a, op->sched, &q) < 0) return err_say(&op->err, -ENOMEM, "out of memory");
    return call_node(op, x->nodes.v[x->next_node++], ORLOP__METHOD__IMAGE_PRUNE, &q.base, next);
}

int preview_images_remove_next(struct preview_images *x, struct operation *op,
                               const Orlop__Preview *m, op_step *next) {
    if (!x->listed && list_work(x, &op->sched->state, m) < 0)
        return err_say(&op->err, -ENOMEM, "out of memory");
    if (x->next_tag < x->tags.n) return remove_next_tag(x, op, next);
    return x->next_node < x->nodes.n ? prune_next_node(x, op, m, next) : OP_DONE;
}

void preview_images_fini(struct preview_images *x) {
    strv_fini(&x->tags);
    strv_fini(&x->tag_nodes);
    strv_fini(&x->digests);
    strv_fini(&x->nodes);
}

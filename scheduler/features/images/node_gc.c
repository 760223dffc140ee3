// SPDX-License-Identifier: Apache-2.0
#include "node_gc.h"

#include "handlers.h"
#include "image_names.h"
#include "scheduler/api/api.h"
#include "scheduler/fanout/node_call.h"

enum {
    UNUSED_MS = 3600 * 1000, /* an image that has just arrived may be about to be deployed */
    RESPONSE_BYTES_MAX = 4 << 20,
};

static void on_pruned(void *ctx, struct node_call *call, const void *message) {
    static const Orlop__ImagePruneRequest request = ORLOP__IMAGE_PRUNE_REQUEST__INIT;
    struct sched *s = ctx;
    if (message && s->ready && !s->closing)
        image_names_on_removed(s, &request.base, message, call->node);
}

void node_gc_start(struct sched *s, const char *node) {
    static const struct node_call_ops ops = {.type = &orlop__image_remove_answer__descriptor,
                                             .decode_bytes = RESPONSE_BYTES_MAX,
                                             .response = on_pruned};
    Orlop__ImagePruneRequest q = ORLOP__IMAGE_PRUNE_REQUEST__INIT;
    SCOPED_ARENA(a, API_BUDGET_BYTES);
    q.unused_ms = UNUSED_MS;
    q.until_roomy = true;
    if (images_add_to_prune_keep_list(&a, s, &q) == 0)
        (void) !node_call_start(s, node, ORLOP__METHOD__IMAGE_PRUNE, &q.base, &ops, s, NULL);
}

// SPDX-License-Identifier: Apache-2.0
/* IMAGE_KEEP: replicates an image to this node, for redundancy or before a move. An existing copy is marked as used.
 * A missing one is fetched only if no other import is running and the disk has space; otherwise the scheduler
 * retries or picks another node. */
#include <errno.h>
#include <stdio.h>

#include "agent/images/internal.h"
#include "proto/base/image_name.h"
#include "proto/base/mem.h"

struct keep {
    struct images_call call;
    char digest[IMAGE_DIGEST_MAX];
    char owner[TENANT_FULL_MAX]; /* "<tenant>@", or "" */
    uint64_t image_bytes;
    bool missing;
};

static int check_local_copy(struct images_call *call) {
    struct keep *k = container_of(call, struct keep, call);
    struct image_store *s = call->owner->store;
    char found[IMAGE_DIGEST_MAX];
    int r = image_resolve(s, k->digest, found, &call->err);
    k->missing = r == -ENOENT;
    if (r == 0) image_use(s, found);
    if (!k->missing) return r;
    call->err = (struct err){0};
    return image_store_bytes_to_free(s)
               ? err_say(&call->err, -ENOSPC, "the node's disk is too full for a copy of the image")
               : 0;
}

static void on_fetched(void *ctx, int result, const struct err *err) {
    struct keep *k = ctx;
    k->call.result = result;
    k->call.err = *err;
    agent_images__finish_call(&k->call);
}

static void respond_or_fetch(struct images_call *call) {
    struct keep *k = container_of(call, struct keep, call);
    struct agent_images *a = call->owner;
    static const Orlop__Empty empty = ORLOP__EMPTY__INIT;
    struct err err = {0};
    if (!k->missing) {
        bus_respond_pb(call->stream, &empty.base);
        return;
    }
    k->missing = false;
    const struct agent_images_wanted w = {.app = k->owner, .image_bytes = k->image_bytes};
    int r = !list_empty(&a->imports)
                ? err_say(&err, -EBUSY, "the node is busy with more urgent image transfers")
                : agent_images__fetch(a, bus_stream_conn(call->stream), k->digest, &w, on_fetched,
                                      k, &err);
    call->working = r == 0;
    if (r < 0) bus_fail(call->stream, r, "%s", err.text);
}

static void replicate_call_free(struct images_call *call) {
    mem_free(container_of(call, struct keep, call));
}

void agent_images__replicate(struct agent_images *a, struct bus_stream *s,
                             const Orlop__ImageRef *m) {
    static const struct images_call_ops ops = {check_local_copy, respond_or_fetch,
                                               replicate_call_free};
    char hex[IMAGE_HEX_MAX];
    struct err err = {0};
    int r = image_digest_parse(m->name, hex, &err);
    struct keep *k = r < 0 ? NULL : mem_zalloc(sizeof *k);
    if (!k) {
        bus_fail(s, r < 0 ? r : -ENOMEM, "%s", r < 0 ? err.text : "out of memory");
        return;
    }
    snprintf(k->digest, sizeof k->digest, "%s", m->name);
    (void) tenant_full(m->tenant, "", k->owner);
    k->image_bytes = m->image_bytes;
    agent_images__start_call(&k->call, &ops, a, s);
}

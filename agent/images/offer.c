// SPDX-License-Identifier: Apache-2.0
/* Serves images to other nodes over mutual TLS. IMAGE_OFFER authorizes one ticket holder to fetch a stored or
 * incoming image until the scheduler closes that stream. Connections without a pending offer are closed. A running
 * transfer survives the loss of the scheduler. */
#include <errno.h>
#include <stdio.h>

#include "agent/images/incoming.h"
#include "agent/images/internal.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/timer.h"

enum {
    TICKET_LEN = AGENT_IMAGES_TICKET_LEN,
    TAKE_BUDGET = 64 << 10,
    PLAN_POLL_MS = 20,
    PEER_CONNECTIONS_MAX = 4 * AGENT_IMAGES_SENDINGS_MAX
};

struct offer {
    struct images_call call;
    struct agent_images_peer guest;
    char digest[IMAGE_DIGEST_MAX];
    bool missing;
    struct image_export_blobs blobs;  /* of the stored image */
    struct arrival *arrival;          /* if it is missing */
    struct bus_stream *blobs_request; /* waiting for the arrival's plan, or NULL */
    struct timer timer;
};

/* ---- peer connections ---- */

static bool ticket_matches(const struct agent_images_peer *o, const ProtobufCBinaryData *t) {
    uint8_t differs = 0;
    if (t->len != TICKET_LEN) return false;
    for (size_t i = 0; i < TICKET_LEN; i++) differs |= t->data[i] ^ o->ticket[i];
    return !differs;
}

/* With a NULL TICKET, any offer to C's node matches. */
static struct agent_images_peer *find_offer_for_peer(const struct agent_images *a,
                                                     const struct bus_conn *c,
                                                     const ProtobufCBinaryData *ticket) {
    struct bus_peer peer = bus_conn_peer(c);
    if (peer.role != ROLE_NODE && peer.role != ROLE_SCHEDULER) return NULL;
    list_each_entry (struct agent_images_peer, o, &a->offers, link)
        if (str_eq(o->node, peer.name) && (!ticket || ticket_matches(o, ticket))) return o;
    return NULL;
}

/* Updates and returns the number of connections from C's node. Returns 0 if out of memory. */
static uintptr_t count_peer_connection(struct agent_images *a, const struct bus_conn *c,
                                       bool opened) {
    const struct bus_peer peer = bus_conn_peer(c);
    uintptr_t n = (uintptr_t) map_get(&a->guests_of, peer.name);
    n = opened ? n + 1 : n - (n > 0);
    if (!n) (void) map_del(&a->guests_of, peer.name);
    return n && map_set(&a->guests_of, peer.name, (void *) n) == 0 ? n : 0;
}

static void on_up(void *ctx, struct bus_conn *c) {
    struct agent_images *a = ctx;
    a->refs++; /* the connection may outlive its owner */
    uintptr_t own = count_peer_connection(a, c, true);
    if (++a->guests > PEER_CONNECTIONS_MAX || !own || own > PEER_CONNECTIONS_MAX / 2 ||
        !find_offer_for_peer(a, c, NULL))
        bus_conn_close(c);
}

static void on_down(void *ctx, struct bus_conn *c, const struct err *) {
    struct agent_images *a = ctx;
    (void) count_peer_connection(a, c, false);
    a->guests--;
    agent_images__unref(a);
}

static void on_request(void *ctx, struct bus_conn *c, struct bus_stream *s, uint32_t method,
                       const uint8_t *body, size_t len) {
    struct agent_images *a = ctx;
    struct arena arena;
    arena_init(&arena, TAKE_BUDGET);
    const Orlop__ImageTake *m = arena_unpack(&arena, &orlop__image_take__descriptor, body, len);
    struct agent_images_peer *o = m ? find_offer_for_peer(a, c, &m->ticket) : NULL;
    if (o && method == ORLOP__IMAGES_METHOD__IMAGE_TAKE)
        o->takes(o, s, m);
    else if (o && method == ORLOP__IMAGES_METHOD__IMAGE_BLOBS && o->lists_blobs)
        o->lists_blobs(o, s);
    else
        bus_fail(s, EPERM, "the scheduler has not authorized this transfer");
    arena_fini(&arena);
}

static int listen_for_peers(struct agent_images *a, struct err *err) {
    static const struct bus_conn_ops ops = {.up = on_up, .down = on_down, .request = on_request};
    char url[32];
    if (!a->self.bus) return err_say(err, -EOPNOTSUPP, "this node is not in a cluster");
    if (a->listener) return 0;
    snprintf(url, sizeof url, "tls://%s:%u", host_is_v6(a->self.address) ? "[::]" : "0.0.0.0",
             (unsigned) a->self.port);
    int r = bus_listen(a->self.bus, url, &ops, a, &a->listener, err);
    if (r < 0) log_warn("image.port", "err=\"%s\" next=\"relay through the scheduler\"", err->text);
    return r < 0 ? err_wrap(err, -EOPNOTSUPP, "cannot serve images to other nodes") : 0;
}

/* ---- offers from the scheduler ---- */

static int init_peer(struct agent_images_peer *g, const char *node,
                     const ProtobufCBinaryData *ticket, struct err *err) {
    if (ticket->len != TICKET_LEN || strlen(node) > CERT_NAME_MAX)
        return err_say(err, -EBADMSG,
                       "the scheduler's request to send data to another node is malformed");
    snprintf(g->node, sizeof g->node, "%s", node);
    memcpy(g->ticket, ticket->data, TICKET_LEN);
    return 0;
}

struct bus *agent_images_bus(const struct agent_images *a) {
    return a->self.bus;
}

int agent_images_authorize_peer(struct agent_images *a, struct agent_images_peer *g,
                                const char *node, const ProtobufCBinaryData *ticket,
                                uint32_t *ret_port, struct err *err) {
    int r = listen_for_peers(a, err);
    if (r == 0) r = init_peer(g, node, ticket, err);
    if (r < 0) return r;
    list_add_tail(&a->offers, &g->link);
    *ret_port = (uint32_t) bus_listener_port(a->listener);
    return 0;
}

void agent_images_revoke_peer(struct agent_images_peer *g) {
    list_del(&g->link);
}

static void on_peer_requests_image(struct agent_images_peer *g, struct bus_stream *s,
                                   const Orlop__ImageTake *m) {
    const struct offer *o = container_of(g, struct offer, guest);
    agent_images__send(o->call.owner, s, g->node, o->digest, m);
}

static void respond_with_blobs(struct bus_stream *s, struct image_export_blobs *blobs) {
    Orlop__ImageBlob items[IMAGE_EXPORT_BLOBS_MAX], *pointers[IMAGE_EXPORT_BLOBS_MAX];
    Orlop__ImageBlobs m = ORLOP__IMAGE_BLOBS__INIT;
    for (size_t i = 0; i < blobs->n; i++) {
        orlop__image_blob__init(&items[i]);
        items[i].digest = blobs->v[i].digest;
        items[i].offset = blobs->v[i].offset;
        items[i].bytes = blobs->v[i].len;
        pointers[i] = &items[i];
    }

    m.blobs = pointers;
    m.n_blobs = blobs->n;
    bus_respond_pb(s, &m.base);
}

/* The stream can outlive the offer. */
static struct bus_stream *detach_blobs_request(struct offer *o) {
    static const struct bus_stream_ops no_callbacks = {0};
    timer_stop(&o->timer);
    if (o->blobs_request) bus_stream_accept(o->blobs_request, &no_callbacks, NULL);
    return steal_ptr(&o->blobs_request);
}

static void respond_once_blobs_are_known(void *ctx) {
    struct offer *o = ctx;
    if (o->arrival && !o->arrival->is_planned && !o->arrival->over)
        timer_start(&o->timer, o->call.owner->loop, PLAN_POLL_MS, respond_once_blobs_are_known, o);
    else
        respond_with_blobs(detach_blobs_request(o), o->arrival ? &o->arrival->blobs : &o->blobs);
}

static void on_blobs_request_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct offer *o = ctx;
    (void) err;
    timer_stop(&o->timer);
    o->blobs_request = NULL;
}

static void on_peer_requests_blobs(struct agent_images_peer *g, struct bus_stream *s) {
    static const struct bus_stream_ops ops = {.data = agent_images__reject_stream_data,
                                              .closed = on_blobs_request_closed};
    struct offer *o = container_of(g, struct offer, guest);
    if (o->blobs_request) {
        bus_fail(s, EBUSY, "the previous request is still open");
        return;
    }

    o->blobs_request = s;
    bus_stream_accept(s, &ops, o);
    respond_once_blobs_are_known(o);
}

static int look_up_image(struct images_call *call) {
    struct offer *o = container_of(call, struct offer, call);
    char found[IMAGE_DIGEST_MAX];
    int r = image_resolve(call->owner->store, o->digest, found, &call->err);
    if (r == 0) r = image_export_list_blobs(call->owner->store, o->digest, &o->blobs, &call->err);
    o->missing = r == -ENOENT;
    return o->missing ? 0 : r;
}

static void register_offer(struct images_call *call) {
    struct offer *o = container_of(call, struct offer, call);
    struct agent_images *a = call->owner;
    Orlop__ImageOffered m = ORLOP__IMAGE_OFFERED__INIT;
    m.port = (uint32_t) bus_listener_port(a->listener);
    o->arrival = o->missing ? incoming_find(&a->arrivals, o->digest) : NULL;
    if (o->arrival) o->arrival->refs++;

    if (o->missing && !o->arrival) {
        bus_fail(call->stream, ENOENT, "no such image: %s", o->digest);
    } else if (!agent_images__has_send_slot(a, o->guest.node)) {
        bus_fail(call->stream, EBUSY, "this node is already sending %d images",
                 AGENT_IMAGES_SENDINGS_MAX);
    } else {
        list_add_tail(&a->offers, &o->guest.link);
        if (bus_send_pb(call->stream, &m.base) < 0) bus_fail(call->stream, ENOMEM, "out of memory");
    }
}

static void offer_free(struct images_call *call) {
    struct offer *o = container_of(call, struct offer, call);
    struct bus_stream *waiting = detach_blobs_request(o);
    if (waiting) bus_fail(waiting, ECANCELED, "the scheduler has withdrawn this transfer");
    list_del(&o->guest.link);
    incoming_unref(o->arrival);
    mem_free(o);
}

void agent_images__offer_to_peer(struct agent_images *a, struct bus_stream *s,
                                 const Orlop__ImageOffer *m) {
    static const struct images_call_ops ops = {look_up_image, register_offer, offer_free};
    struct agent_images_peer guest = {.takes = on_peer_requests_image,
                                      .lists_blobs = on_peer_requests_blobs};
    struct err err = {0};
    int r = listen_for_peers(a, &err);
    if (r == 0) r = init_peer(&guest, m->node, &m->ticket, &err);
    if (r == 0 && strlen(m->digest) >= IMAGE_DIGEST_MAX)
        r = err_say(&err, -EBADMSG,
                    "the scheduler's request to send data to another node is malformed");
    struct offer *o = r < 0 ? NULL : mem_zalloc(sizeof *o);
    if (!o) {
        bus_fail(s, r < 0 ? r : -ENOMEM, "%s", r < 0 ? err.text : "out of memory");
        return;
    }
    snprintf(o->digest, sizeof o->digest, "%s", m->digest);
    o->guest = guest;
    agent_images__start_call(&o->call, &ops, a, s);
}
